"""Code that several tests share. A test imports from here and never from another test, so each can be read alone.

exact/       reference values that share no code with the package
formulas/    published bounds and other formulas that the package is compared with
inputs/      tables, messages and events, both valid and damaged
rounds/      rounds to run, or to drive step by step
network/     ports, clocks, certificates, raw HTTP and lossy networks
commands/    ways to run the commands
settings/    calls of every entry point that stop before their work
results/     saved runs, and a browser for their pages
manual/      the blocks and links of the manual, and a shell for its commands
bugs/        planted bugs, which show that a check can fail
suites/      tests that several implementations must pass
soak/        programs that run many rounds with faults

``depth.py`` gives a sweep its two depths. ``public_names.py`` lists the public interface, for the tests in
``compatibility/``. ``quick_tests.py`` finds the tests of a file, for ``make check``. ``few_dots.py`` and
``file_times.py`` show the progress and the times of a run. ``seeded_system.py`` seeds private runs.
``instructions.py`` records the bytecode that a function executes. ``record_release.py`` writes the files that a
release stores, for ``compatibility/``.

Fixtures are in the ``conftest.py`` files, where pytest finds them without an import.
"""
