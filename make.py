"""Sets up the project in .venv, and runs its demo or its tests. It needs only Python, so it works without make.

    py make.py demo    installs the package, and runs one round with 455 peers
    py make.py test    installs the test tools too, and runs the quick tests; further arguments go to pytest

The Makefile calls this file for these and for its other steps that every system needs: install, package, lint and
types. `testing COMMAND...` runs a command with the settings of the tests. The variable VENV names another environment.
"""

# An old Python must be able to run this file, so that it can say what to do.

import csv
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import textwrap
import time
from pathlib import Path

OLDEST = (3, 14)
PYTHONS = ("3.14", "3.15")  # for which the tested versions have wheels; .ci/wheels checks that
VENV = Path(os.environ.get("VENV") or ".venv")
BIN = VENV / ("Scripts" if sys.platform == "win32" else "bin")
TESTED_VERSIONS = Path("tests/versions.txt")
REQUIREMENTS = (Path("pyproject.toml"), TESTED_VERSIONS)
TEST_SETTINGS = {
    "OPENBLAS_NUM_THREADS": "1",  # because idle threads spin
    "OMP_NUM_THREADS": "1",
    "PYTHONDONTWRITEBYTECODE": "",  # bytecode is saved, because the tests start Python hundreds of times
    "PYTHONUTF8": "1",  # the tests read and write text without naming its encoding, which Windows would choose
}
# Each worker must first collect all tests, so more than four would save little.
WORKERS = ("-n", "logical", "--maxprocesses", "4", "--dist", "loadfile", "--no-loadscope-reorder")
QUICK_TESTS = ("-q", "-rfE", "-m", "not medium and not slow", "--durations", "3", "--last-failed-no-failures=none")
ABOUT_QUICK_TESTS = """\
The quick tests take about two minutes on two cores, and a first
installation one more. They include every premise of the proofs, a round of
processes and a deployed round. They leave out:
  make check        style, types, and more tests of the files that you changed
  make test-slow    the tests that take longer, and the commands of the manual"""
# Each of these installations includes those before it. A file of this name in BIN shows when it was made.
INSTALLATIONS = {".package": ".", ".tests": ".[test]", ".installed": ".[all]"}
# The ways in which pip names a package that has no wheel, the most certain first. Older releases call it a conflict.
NO_WHEEL = (
    r"No matching distribution found for ([\w.-]+)",
    r"no matching distributions available for your environment:\s+([\w.-]+)",
    r"The user requested \(constraint\) ([\w.-]+)",
    r"The conflict is caused by:\s+\S+ \S+ depends on ([\w.-]+)",
)
NO_INDEX = r"Retrying \(Retry\(total=0|Could not fetch URL"  # pip then finds no wheel either
ABOUT_PYTHON = """\
import sys
sys.path = [folder for folder in sys.path if folder]  # the working directory would always have the package
import importlib.util, json
package = importlib.util.find_spec("p2p_labeldp")
base = getattr(sys, "_base_executable", None)
print(json.dumps({"version": sys.version_info[:2], "base": base, "package": package and package.origin}))
"""
# An installed command names its Python by an absolute path: after #!, also inside a launcher of Windows, or after exec.
FOLDER_OF_PYTHON = rb"""(?:#!|'exec' )["']?((?:/|[A-Za-z]:\\)[^\n"']*)[/\\]python[\w.]*["'\s]"""
# What venv and this file put into an environment, apart from the project's requirements and the stamps.
OWN_PACKAGES = ("p2p-labeldp", "pip", "setuptools", "absl-py", "dp-accounting")
# From Python 3.15 on, systems such as Fedora have the compiled packages in a real folder lib64.
PLACES_OF_PACKAGES = ("lib/python*/site-packages", "lib64/python*/site-packages", "Lib/site-packages")
FILES_OF_VENV = (
    r"pyvenv\.cfg|\.gitignore|(bin|Scripts)/(python[\w.]*|[Aa]ctivate(\.\w+)?|deactivate\.bat)"
    r"|bin/\U0001d70bthon"  # Python 3.14 also spells its name with the letter pi
)
SECONDS_BETWEEN_LINES = 10  # of progress in a log; a terminal has one line, which changes every second


def program(name):
    """Returns the path of a program in the environment."""
    return BIN / (f"{name}.exe" if sys.platform == "win32" else name)


def run(*command, settings=None):
    """Runs a command, and exits with its status if it fails."""
    words = [str(word) for word in command]
    print(subprocess.list2cmdline(words), flush=True)
    # The words come from this file or from the Makefile, and no shell reads them.
    done = subprocess.run(words, env={**os.environ, **(settings or {})}, check=False)  # noqa: S603  our own commands
    if done.returncode:
        sys.exit(done.returncode if done.returncode > 0 else 128 - done.returncode)


def suitable_python():
    """Returns this Python or, if it is too old, a newer one of the search path. Apple's is too old, for example."""
    if sys.version_info >= OLDEST:
        return sys.executable
    for name in (f"python{version}" for version in reversed(PYTHONS)):
        if shutil.which(name):
            return shutil.which(name)
    remedy = "Install a newer one from https://www.python.org/downloads/"
    if sys.platform == "darwin":
        remedy += " or with `brew install python@3.14`"
    versions = (".".join(map(str, version[:2])) for version in (OLDEST, sys.version_info))
    problem = "p2p_labeldp needs Python {} or newer, but this is Python {}.".format(*versions)
    return sys.exit(f"{problem} {remedy}, and run this command again in a new terminal.")


def is_current(stamp):
    """Whether the file ``stamp`` shows that an installation was made after the last change of the requirements."""
    return stamp.exists() and all(stamp.stat().st_mtime >= file.stat().st_mtime for file in REQUIREMENTS)


def ask_environment(code):
    """Returns what the environment's Python prints for this code. That is nothing if it fails, or does not exist."""
    words = [str(program("python")), "-c", code]
    settings = {**os.environ, "PYTHONPATH": ""}  # only what is installed counts
    try:
        output = subprocess.check_output(words, env=settings, stderr=subprocess.DEVNULL)  # noqa: S603  our code
    except (OSError, subprocess.CalledProcessError):
        return ""
    return output.decode(errors="replace").strip().rpartition("\n")[2]


def has_module(name):
    return ask_environment(f"import importlib.util; print(bool(importlib.util.find_spec({name!r})))") == "True"


def step_of_pip(output):
    """Returns a few words on what pip is doing, given its output so far."""
    unpacked = re.search(r"^Installing collected packages: (.*)", output, re.M)
    if unpacked:
        return f"unpacking {len(unpacked[1].split(','))} packages"
    fetched = re.findall(r"^Collecting ([\w.-]+)", output, re.M)
    return f"fetching package {len(fetched)}, {fetched[-1]}" if fetched else "preparing"


def show_progress(process, log):
    """Says how far pip is, until it has ended."""
    at_terminal = sys.stdout.isatty()
    width = shutil.get_terminal_size().columns - 1
    began = time.monotonic()
    while process.poll() is None:
        try:
            process.wait(timeout=1 if at_terminal else SECONDS_BETWEEN_LINES)
        except subprocess.TimeoutExpired:
            line = f"  {time.monotonic() - began:.0f} s: {step_of_pip(log.read_text(errors='replace'))}"
            print(f"\r{line[:width]:{width}}" if at_terminal else f"{line}\n", end="", flush=True)
    if at_terminal:
        print(f"\r{'':{width}}\r", end="", flush=True)


def run_pip(*arguments):
    """Runs pip with a line of progress in place of its output, and returns its status and that output."""
    words = [program("python"), "-m", "pip", "--no-input", *arguments]
    with tempfile.TemporaryDirectory() as folder:
        log = Path(folder, "pip.log")
        with log.open("wb") as file:
            process = subprocess.Popen(words, stdout=file, stderr=file)  # noqa: S603  our own command
        show_progress(process, log)
        return process.returncode, log.read_text(errors="replace")


def install_wheels(*arguments):
    """Installs without a compiler. Returns None, or the name of a package that has no wheel. Other errors exit."""
    status, output = run_pip("install", "--only-binary", ":all:", *arguments)
    if status == 0:
        return None
    lacking = [name for pattern in NO_WHEEL for name in re.findall(pattern, output)]
    is_offline = re.search(NO_INDEX, output)
    if lacking and not is_offline:
        return lacking[0]
    print(*output.splitlines()[-15:], sep="\n", file=sys.stderr)
    if is_offline:
        sys.exit("pip cannot reach its package index. Check your network and proxy, and try again.")
    return sys.exit("The installation did not finish. The last lines of pip are above.")


def without_wheel(package, python):
    """Returns the message for a package of which no suitable release has a wheel for this version of Python."""
    problem = f"pip finds no suitable wheel of {package} for Python {python} on this computer, and nothing is compiled."
    working = (
        f"Python {' and '.join(PYTHONS)} work on Linux with glibc 2.34 or later, on macOS 14 or later with"
        " Apple silicon, and on Windows for x86-64."
    )
    other = [version for version in PYTHONS if version != python][-1]
    start = f"py -{other}" if sys.platform == "win32" else f"python{other}"
    remedy = f"To use another Python, delete the folder {VENV}, and type:"
    if python in PYTHONS:
        remedy = f"On these systems, check whether `pip config list` shows a mirror or a constraint. {remedy}"
    return f"{wrapped(problem, working, remedy)}\n  {start} make.py {subprocess.list2cmdline(sys.argv[1:])}"


def wrapped(*sentences):
    return textwrap.fill(" ".join(sentences), 79, break_on_hyphens=False, break_long_words=False)


def install_project(wanted):
    """Installs the tested versions or, if one of them has no wheel for this Python, the newest that have wheels."""
    python = ask_environment("import sysconfig; print(sysconfig.get_python_version())")
    print(f"Installing p2p_labeldp{wanted[1:]} into {VENV}, for Python {python}.", flush=True)
    began = time.monotonic()
    lacking = install_wheels("--constraint", TESTED_VERSIONS, "--editable", wanted)
    if lacking:
        problem = f"The tested version of {lacking} has no wheel for Python {python} on this computer."
        print(wrapped(problem, "Taking the newest releases that have wheels, which we have not tested."), flush=True)
        lacking = install_wheels("--editable", wanted)
    if not lacking and not has_module("dp_accounting"):
        # It works without its one dependency that lacks wheels, as p2p_labeldp/accounting/library.py explains.
        pins = re.findall(r"^(?:absl-py|dp-accounting)==\S+", TESTED_VERSIONS.read_text(), re.M)
        lacking = install_wheels("--no-deps", *pins)
    if lacking:
        sys.exit(without_wheel(lacking, python))
    print(f"Installed in {time.monotonic() - began:.0f} s.", flush=True)


def stamps():
    """Returns the installations that this file has made in the environment, the largest one last."""
    return [name for name in INSTALLATIONS if (BIN / name).exists()]


def venv_setting(pattern):
    """Returns the value of the key in pyvenv.cfg that matches the pattern. That is nothing if there is none."""
    file = VENV / "pyvenv.cfg"
    found = re.search(rf"^(?:{pattern}) = (.*)", file.read_text("utf-8", "replace"), re.M) if file.is_file() else None
    return found[1] if found else ""


def is_same(one, other):
    return os.path.exists(one) and os.path.samefile(one, other)


def about_python():
    """Returns what ``ABOUT_PYTHON`` prints in the environment, or None if its Python does not start."""
    return json.loads(ask_environment(ABOUT_PYTHON) or "null")


def misfit(python, commands):
    """Returns why the environment does not fit this folder, or None. ``commands`` must start its own Python."""
    if python is None:
        return "its Python does not start"
    version = "{}.{}".format(*python["version"])
    if tuple(python["version"]) < OLDEST:
        return "it has Python {}, and p2p_labeldp needs {}.{} or newer".format(version, *OLDEST)
    made_for = ".".join(venv_setting("version|version_info").split(".")[:2])
    has_lost_packages = stamps() and not python["package"]
    if has_lost_packages and made_for not in ("", version):
        return f"it was made for Python {made_for}, but now starts Python {version}"
    for command in filter(Path.is_file, map(program, commands)):
        found = re.search(FOLDER_OF_PYTHON, command.read_bytes())
        if found and not is_same(os.fsdecode(found[1]), BIN):
            return f"it was moved or copied from {os.path.dirname(os.fsdecode(found[1]))}"
    folder = Path(python["package"]).parents[1] if python["package"] else Path()
    if stamps() and (folder / "make.py").exists() and not is_same(folder, "."):
        return f"it runs the code in {folder}"
    return None


def canonical(package):
    return re.sub(r"[-_.]+", "-", package).lower()


def requirements(packages, extra):
    """Returns the names of all packages that the project needs with this extra, given their folders of metadata."""
    found = set()
    waiting = [("p2p-labeldp", extra), *((name, "") for name in OWN_PACKAGES)]
    while waiting:
        name, extra = waiting.pop()
        if (name, extra) in found or name not in packages:
            continue
        found.add((name, extra))
        metadata = (packages[name] / "METADATA").read_text("utf-8", "replace")
        for needed, extras, condition in re.findall(r"^Requires-Dist: ([\w.-]+) ?(?:\[(.*?)\])?(.*)", metadata, re.M):
            if extra in (re.findall(r"extra == ['\"](.*?)['\"]", condition) or [extra]):
                waiting += [(canonical(needed), one.strip()) for one in extras.split(",")]
    return {name for name, _ in found}


def users_addition():
    """Returns a package or file in the environment that no installation of this file has put there, or None."""
    folders = [folder for place in PLACES_OF_PACKAGES for folder in VENV.glob(f"{place}/*.dist-info")]
    packages = sorted((canonical(folder.name.partition("-")[0]), folder) for folder in folders)
    required = requirements(dict(packages), extra=INSTALLATIONS[stamps()[-1]].strip(".[]"))
    known = {os.path.normpath(BIN / name) for name in INSTALLATIONS}
    if (VENV / "lib").is_dir() and is_same(VENV / "lib64", VENV / "lib"):  # the link that venv makes up to Python 3.14
        known.add(os.path.normpath(VENV / "lib64"))
    for name, folder in packages:
        was_asked_for = (folder / "REQUESTED").exists() and name not in OWN_PACKAGES
        if name not in required or was_asked_for:
            return f"the package {name}"
        with (folder / "RECORD").open(encoding="utf-8", newline="") as record:
            known.update(os.path.normpath(folder.parent / row[0]) for row in csv.reader(record) if row)
    for parent, children, files in os.walk(VENV):
        children[:] = [name for name in children if name != "__pycache__"]
        links = [name for name in children if Path(parent, name).is_symlink()]
        for file in (Path(parent, name) for name in files + links):
            is_of_venv = re.fullmatch(FILES_OF_VENV, file.relative_to(VENV).as_posix())
            if os.path.normpath(file) not in known and not is_of_venv:
                return str(file)
    return None


def reason_to_keep():
    """Returns why the environment is the user's, or None if this file can make all of it again.

    No release has marked the environments that it made, so they are known by their content. That also notices what a
    user has added since.
    """
    if VENV.is_symlink() or not is_same(VENV.resolve().parent, "."):
        return "other projects may use it"
    if not stamps() or not re.search(r" -m venv (--clear )?[^-]", venv_setting("command")):
        return "make.py has not made it"
    try:
        addition = users_addition()
    except OSError:
        return "make.py cannot tell what is in it"
    return addition and f"it has {addition}, which make.py has not installed"


def refuse(problem, reason):
    remedy = f"Rename or delete {VENV}, and run this command again. Or name another environment in the variable VENV."
    sys.exit(wrapped(f"{VENV} cannot be used: {problem}.", f"It is left as it is, because {reason}.", remedy))


def create_environment(python):
    """Runs venv. If that fails, it leaves nothing that a later run could take for an environment of the user."""
    is_new = not os.path.lexists(VENV)
    try:
        run(python, "-m", "venv", VENV)
    except SystemExit:
        if is_new:
            shutil.rmtree(VENV, ignore_errors=True)
        raise


def add_pip():
    """Uses the environment's own Python, because venv of another one would mix the two."""
    if not has_module("ensurepip"):
        problem = f"{VENV} has no pip, and its Python has no module ensurepip to add it."
        sys.exit(wrapped(problem, "Install pip there, as with `uv pip install pip`, and run this command again."))
    run(program("python"), "-m", "ensurepip", "--default-pip")


def install_as(stamp):
    install_project(INSTALLATIONS[stamp])
    (BIN / stamp).touch()
    if hasattr(os, "sync"):
        os.sync()  # peers with deadlines must not wait until a new environment is on disk


def renew(problem, python, stamp):
    """Replaces an environment of this file, with the same Python if that still works. A failure brings it back."""
    reason = reason_to_keep()
    if reason:
        refuse(problem, reason)
    has_good_python = python is not None and python["base"] and tuple(python["version"]) >= OLDEST
    base = python["base"] if has_good_python else suitable_python()
    old = VENV.with_name(f"{VENV.name}-old-{os.getpid()}")
    try:
        VENV.rename(old)
    except OSError as error:  # Windows renames no folder from which a program is running
        refuse(problem, f"it cannot be renamed ({error.strerror})")
    print(wrapped(f"Making {VENV} again, because {problem}."), flush=True)
    try:
        create_environment(base)
        install_as(stamp)
    except BaseException:
        shutil.rmtree(VENV, ignore_errors=True)
        old.rename(VENV)
        raise
    shutil.rmtree(old, ignore_errors=True)


def set_up(needed):
    """Makes the installation ``needed``, or keeps a larger one current if the environment already has it."""
    largest = max([needed, *stamps()], key=list(INSTALLATIONS).index)
    is_broken_link = VENV.is_symlink() and not VENV.exists()
    if not (is_broken_link or (VENV / "pyvenv.cfg").exists() or os.path.lexists(program("python"))):
        create_environment(suitable_python())
    python = about_python()  # the only process that an environment which fits costs
    problem = misfit(python, ["p2p-labeldp"] if needed == ".package" else ["p2p-labeldp", "pytest"])
    if problem:
        renew(problem, python, largest)
        return
    has_this_code = python["package"] and is_same(Path(python["package"]).parents[1], ".")
    if has_this_code and is_current(BIN / largest):
        return
    if not has_module("pip"):
        add_pip()
    install_as(largest)


def install():
    set_up(".installed")


def package():
    set_up(".package")


def demo():
    package()
    run(program("p2p-labeldp"), "run")


def lint():
    install()
    run(program("ruff"), "check", ".")
    run(program("ruff"), "format", "--check", ".")
    run(program("lint-imports"), settings=TEST_SETTINGS)  # it prints characters that only UTF-8 has


def types():
    install()
    run(program("mypy"))
    run(program("mypy"), "examples")


def testing(*command):
    run(*command, settings=TEST_SETTINGS)


def test(*arguments):
    if not arguments:
        print(ABOUT_QUICK_TESTS, flush=True)
    set_up(".tests")
    testing(program("pytest"), *QUICK_TESTS, *WORKERS, *arguments)


def main(name="", *arguments):
    steps = {step.__name__: step for step in (demo, test, install, package, lint, types, testing)}
    arguments_fit = name == "test" or bool(arguments) == (name == "testing")
    if name not in steps or not arguments_fit:
        print(__doc__, file=sys.stderr)
        sys.exit(2)
    os.chdir(Path(__file__).resolve().parent)
    signal.signal(signal.SIGINT, lambda *_: None)  # the running command gets Ctrl-C too, and its status ends this one
    steps[name](*arguments)


if __name__ == "__main__":
    main(*sys.argv[1:])
