name: CI

on:
  push:
    branches: [main]
  pull_request:
  # These two run the tests at their full depth: every week, and by hand before a release.
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  linux:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    env:
      TEST_DEPTH: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 'full' || 'usual' }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0  # the history shows which pages of the manual have changed
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
          cache: pip
          cache-dependency-path: tests/versions.txt
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run

  # The two commands of the README, the medium tests, and then every command of the package once.
  other-systems:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
        python-version: ["3.14", "3.x"]  # the oldest and the newest
        include:
          - { os: macos-latest, make: make, python: .venv/bin/python }
          - { os: windows-latest, make: python make.py, python: .venv\Scripts\python }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python-version }}
          cache: pip
          cache-dependency-path: tests/versions.txt
      - run: ${{ matrix.make }} demo
      - run: ${{ matrix.make }} test
      - run: python make.py test -m "medium and not slow"
      - run: ${{ matrix.python }} -m pytest tests/systems/tour.py tests/runtime/processes/test_spawned_processes.py
