PYTHON ?= sh .ci/python
VENV ?= .venv
BIN := $(VENV)/bin
UV := .venv-uv/bin/uv
WINE_SECONDS ?= $(if $(filter-out @.ci/windows-tests,$(TESTS)),3600,900)
BASE ?= p2p-labeldp-base
# make.py has the steps that Windows needs too, because it has no make.
STEP := env VENV=$(VENV) $(PYTHON) make.py
TESTING := $(STEP) testing
# Many slow tests wait for deadlines, so they get more workers than there are cores. Each worker collects all tests.
# The last option keeps TESTS=--last-failed from running all tests if it knows of no failed one.
WORKERS := -n 5 --dist loadfile --no-loadscope-reorder --last-failed-no-failures=none
# tests/file_times.txt has the times of all slow tests at the usual depth, so no other run can be compared with it.
GROWTH := $(if $(TESTS)$(filter full,$(TEST_DEPTH)),,--growth)

.PHONY: help install package versions demo docs generated check test test-slow test-all test-windows coverage uv lint types types-elsewhere soak soak-sites soak-containers soak-kubernetes clean

help:  ## what can be made
	@grep -E '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed 's/:.*## /\t/'

install:  ## a virtual environment in .venv with the package and all tools
	@$(STEP) install

package:
	@$(STEP) package

versions:  ## writes the newest releases into tests/versions.txt; run `TEST_DEPTH=full .ci/run` before you commit it
	.ci/versions

# uv fills the further environments of the checks. It downloads each release once, and links its files into all of them.
uv: $(UV)
$(UV):
	$(PYTHON) -m venv .venv-uv
	.venv-uv/bin/pip install --quiet uv

demo:  ## installs only the package, and runs one round with 455 peers
	@$(STEP) demo

docs: install  ## builds the manual and the API reference as one site, build/site/index.html; a broken link is an error
	$(BIN)/sphinx-build --quiet --fail-on-warning --fresh-env --conf-dir docs --doctree-dir build/doctrees . build/site

generated: install  ## writes the pages of docs/reference that list commands, keys and names, the pictures of states, and the transcripts of rounds
	PYTHONPATH=docs $(BIN)/python -m generators
	PYTHONPATH=tests $(BIN)/python -m support.rounds.transcribed_rounds

lint: install  ## style, and who may import whom
	@$(STEP) lint

types: install  ## mypy, strict
	@$(STEP) types

types-elsewhere: install  ## mypy as on macOS and on Windows; a quarter of an hour the first time
	$(BIN)/mypy --platform darwin --cache-dir .mypy_cache/darwin
	$(BIN)/mypy --platform win32 --cache-dir .mypy_cache/win32

check: lint types  ## for contributors: style, types, and the quick and medium tests of what changed since main; under two minutes, once mypy has its cache
	$(TESTING) $(BIN)/pytest -q -n 2 -m 'not slow' tests/compatibility/test_public_interface.py $$($(BIN)/python tests/changed.py)

test:  ## the quick tests of every folder; two minutes; TESTS=--last-failed repeats those that failed
	@$(STEP) test $(TESTS)

test-slow: install  ## the medium and slow tests, and the times of the slowest; TEST_DEPTH=full runs whole sweeps; TESTS=... selects tests
	$(TESTING) $(BIN)/pytest -q $(WORKERS) -m 'medium or slow' --durations 15 $(GROWTH) $(TESTS)

test-all: lint types test  ## style, types, make test, and then make test-slow
	@$(MAKE) --no-print-directory test-slow

# A test that hangs ends only its worker, and a run that hangs is ended as a whole. No process of Wine is left.
test-windows:  ## sockets, state files and rounds on a Windows Python under Wine; .ci/wine says what it needs; TESTS=... selects tests
	.ci/wine install
	timeout --kill-after 10 $(WINE_SECONDS) $(TESTING) .ci/wine python -m pytest -q -o cache_dir=.pytest_cache/wine --timeout 300 \
		-n 2 --dist loadfile $(or $(TESTS),@.ci/windows-tests) < /dev/null; status=$$?; .ci/wine stop; exit $$status

coverage: install  ## lines and branches that the tests miss: build/coverage/index.html; TESTS=... selects tests
	$(BIN)/coverage erase
	$(TESTING) $(BIN)/coverage run -m pytest $(or $(TESTS),$(WORKERS)); status=$$?; \
		$(BIN)/coverage combine --quiet && $(BIN)/coverage report && $(BIN)/coverage html && exit $$status

soak: install  ## kills real peers and learners 200 times in rounds with fixed deadlines, and 200 times with a grace period; about 15 minutes
	PYTHONPATH=tests $(BIN)/python -m support.soak.killing --kills 200
	PYTHONPATH=tests $(BIN)/python -m support.soak.killing --kills 200 --patient --pace 1.5

soak-sites: install  ## 100 studies of twenty sites in network namespaces, with random faults; needs root and hours
	OPENBLAS_NUM_THREADS=1 PYTHONPATH=tests $(BIN)/python -m support.soak.twenty_sites --studies 100 --faults 2 --least 15 --phase 6

soak-containers: install  ## kills, pauses, disconnects and restarts containers during rounds; SOAK=--help lists its cases; needs Docker, and root to make a base and for the cases with Ctrl-C; about an hour
	[ "$(BASE)" != p2p-labeldp-base ] || docker image inspect $(BASE) > /dev/null 2>&1 || configs/deploy/make-base $(BASE)
	PYTHON=$(BIN)/python configs/deploy/build-image $(BASE)
	PYTHONPATH=tests $(BIN)/python -m support.soak.containers $(SOAK)

soak-kubernetes: install  ## drains, cuts off and loses nodes and ends pods during rounds, on three nodes of its own; SOAK=--help lists its cases; needs root and says what else; over an hour
	PYTHONPATH=tests $(BIN)/python -m support.soak.kubernetes $(SOAK)

clean:  ## remove what make made
	rm -rf $(VENV) .venv-ci .venv-uv build dist .coverage* .pytest_cache .mypy_cache .ruff_cache .import_linter_cache
