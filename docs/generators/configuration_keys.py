"""The page with all keys of a configuration, from the fields of ``p2p_labeldp.config``.

The default and the allowed values of a key are those of its field, and the meaning is the docstring below the field.
Where the key applies comes from ``config/scopes.py``.
"""

import json
import re
from collections.abc import Iterator
from pathlib import Path

import msgspec

from generators import docstrings
from p2p_labeldp.common_settings import SETTINGS
from p2p_labeldp.config import Config, Section, uses
from p2p_labeldp.config.fields import AllowedValues, OneOf, Real, Whole, fields
from p2p_labeldp.config.scopes import SCOPES, Scope

INTRODUCTION = """\
<!-- `make generated` writes this page. Edit the docstrings in p2p_labeldp/config/ instead. -->
# Configuration

This page is for looking up a setting. It lists every key with its default, its meaning and its allowed values.
"The paper" is [Label differential privacy via clustering](https://arxiv.org/abs/2110.02159). In the section
`[updates]`, it means [Bhowmick et al.](https://arxiv.org/abs/1812.00984) instead. The [glossary](../glossary.md)
defines the terms.

A configuration is [a TOML file](../guide/simulate.md#keep-the-settings-in-a-file) with the sections below, of which
only `[data]` is required. A command takes the path of such a file, a saved run, or the name of a built-in
configuration; `p2p-labeldp configs` lists these names. An unknown key is an error, so that a misspelt privacy setting
cannot go unnoticed. If its meaning or spelling is close to a key that the command reads, the error offers that key.
A key of `[data]` also takes its value as the option of its name does, as in `classes = "no,yes"`.

The seed and the [engine](../guide/simulate.md#choose-an-engine) are not keys. You choose them with the options `--seed`
and `--engine`.

To change one key on the command line, add `--set SECTION.KEY=VALUE`, for example `--set data.test_share=0.3`. The value
`none` restores the key's default. The one exception is `mechanism.kind`, where `none` is the name of a mechanism.
Numbers and truth values can be spelt as scripts write them, such as `.50`, `050`, `1e3` or `True`. A key for a text
keeps its text, so `data.label=007` names the column `007`.

The column "applies to" says in which commands a key has an effect, with the engines in brackets if it needs certain
ones. It means rounds of labels unless it says otherwise, and in the section `[updates]` it means private updates.
"Both pipelines" means all commands that take a configuration, for rounds of labels and for private updates.
`manifest create` and Python's `open_round` count as `learner`, and `simulate` and `sweep` as `run`.
If you give a key that has no effect, in a file, with `--set` or from Python, a warning or an error names it and says
what to use instead. The built-in configurations serve several commands, so their own keys get no warning.

A dash in the column "default" means that the key has no fixed default. The last column says what happens if you leave
such a key unset, and names any exceptions to a default.

## Common settings

These settings have one name in every command in which their key has an effect. Python's functions have an argument of
the same name, such as `cluster_size`. An option or argument replaces the value in a file.

{common}
In `learner`, `manifest create` and `open_round`, the number of peers is the number that the learner waits for
(`exchange.quorum`). In `measure` and `audit`, it is the number of real peers in one round. In `release_labels`, the
argument `peers` is no number, but has the ids of the labels' owners.

If you give a function a common setting that has no effect in it, the error says what to write instead.
`flip_probability`, `message_loss` and `random_state` are other names of the arguments `flip`, `loss` and `seed`.

The argument `settings` sets any other key. Its sections can be nested, as they come from a TOML or YAML file. So
`settings={{"data": {{"leave_out": ["name"]}}}}` means the same as `settings={{"data.leave_out": ["name"]}}`. That key
leaves out columns of a data frame as well as those of a file.

## If two values meet

Every command and function has one order: **the defaults, then the file or saved run, then what you type**. A default
argument never replaces a value of the file. Two cases are errors:

- **Two typed values for one setting**, such as `--epsilon 1` beside `--epsilon 2`, beside `--set` for its key, or
  beside `--flip`. Only [a peer's limit](operations.md#limits-in-the-printed-command) may be followed by a stricter one.
- **In a private release, a typed value that would displace another key of your file.** A release is private if it has
  your own data and no seed. Flips and ε displace each other, as do the number of clusters, their size and
  `data.groups`, and `data.name` and a table. A size also displaces a larger minimum. To replace that key, type it too,
  as in `--flip 0.1 --set mechanism.target_epsilon=none`.

The bundled configurations are written for public data. So a private release refuses their flip probability, and their
minimum size below 20, unless you type that value yourself.

## Hidden columns

The features of a round of labels are public, so a column that the settings no longer name would be published. Lists of
left-out columns therefore add up, and a private release has two further rules:

- **A column stays hidden if the file leaves it out, or has it as its label.** `--keep` brings it back. In Python, name
  it in `data.keep`; if the file leaves it out, also set `data.leave_out` to `[]`, which returns no other column. An
  array has no names, so you must remove such a column yourself.
- **A repeat hides what its saved run had and did not publish**, even with a seed, and even if the program had left it
  out. A learner may not know its peers' other columns. So if your table has all public columns of a real round, the
  repeat leaves out all others. Otherwise, a column that the saved run never had is used.

All other runs warn of a column that is no longer hidden. A seeded run saves its name, so that a private repeat hides
it.

## Keys of the other pipeline

- **Private updates keep to what you gave for labels.** Without an ε of their own, they take a smaller
  `mechanism.target_epsilon`, and refuse a flip probability. `policy.epsilon` and `policy.local_epsilon` lower the ε of
  a report and the budget, except in `deploy`, whose peers enforce these limits. If you gave those values too, and they
  exceed a limit, that is an error. So is an `updates.sigma` that is too small for a given central ε.
- **A round of labels publishes the features**, so a private one refuses keys of `[updates]`, unless they stand in a
  file that also has a key of `[mechanism]`, `[clusters]` or `[learner]`. It then warns. A single cluster does not count
  as such a key.
"""


def page() -> str:
    """Returns the page as Markdown."""
    rows = ((", ".join(f"`{option}`" for option in one.options), f"`{one.key}`") for one in SETTINGS)
    introduction = INTRODUCTION.format(common=docstrings.table(["option", "key"], rows))
    return "\n".join([introduction, *map(_with_links, _sections(Config))])


def _with_links(text: str) -> str:
    """Turns each path of a page of the manual into a link, whose text is the title of that page."""

    def link(found: re.Match[str]) -> str:
        lines = (Path(__file__).parents[1] / found[1]).read_text(encoding="utf-8").splitlines()
        title = next(line[2:] for line in lines if line.startswith("# "))
        return f"[{title}](../{found[1]}{found[2] or ''})"

    return re.sub(r"docs/([\w/-]+\.md)(#[\w-]+)?", link, text)


def _sections(parent: type[Section]) -> Iterator[str]:
    """Yields a heading, a description and a table for each section below ``parent``."""
    for field in fields(parent).values():
        if section := field.section:
            yield f"## `[{section.PATH}]`\n\n{docstrings.markdown(section.__doc__)}\n"
            yield docstrings.table(["key", "default", "applies to", "meaning"], _rows(section))
            yield from _sections(section)


def _rows(section: type[Section]) -> Iterator[tuple[str, str, str, str]]:
    meanings = docstrings.of_attributes(section)
    for field in msgspec.structs.fields(section):
        rule = fields(section)[field.name].rule
        if rule is None:  # a section of its own
            continue
        meaning = meanings[field.name]
        if allowed := _allowed(rule, meaning):
            meaning += f"\n\nAllowed: {allowed}."
        default = "—" if field.default is None else f"`{json.dumps(field.default)}`"
        key = f"{section.PATH}.{field.name}"
        usual = "private updates: " if section.PATH == "updates" else "rounds of labels: "
        yield f"`{key}`", default, _applies_to(SCOPES[key]).removeprefix(usual), meaning


def _applies_to(scope: Scope) -> str:
    """Returns the commands in which a key has an effect, and what else it needs there."""
    everywhere = scope.uses == frozenset(uses.ALL) - uses.of("audit")
    lines = ["both pipelines"] if everywhere else uses.described(scope.uses).split("; ")
    for need in scope.needs:
        among, others = scope.uses & need.among, scope.uses - need.among
        if others == uses.of("compare"):
            lines.append(f"only with {need.text}, except in `compare`")
        else:
            names = uses.commands_of(among)
            if {use.command for use in among if use.engine is None} & {use.command for use in others}:
                names += " of labels"
            lines.append(f"in {names}: " * bool(others) + f"only with {need.text}")
    return "<br>".join(lines)


def _allowed(rule: AllowedValues, meaning: str) -> str:
    """Returns the allowed numbers or words. It is empty for other rules, and if ``meaning`` names all the words."""
    if isinstance(rule, OneOf) and not all(f"`{word}`" in meaning for word in rule.words):
        return ", ".join(f"`{json.dumps(word)}`" for word in rule.words)
    if isinstance(rule, Whole):
        unlimited = rule.at_most == Whole(at_least=0).at_most
        return f"whole numbers from {rule.at_least:,}" + (" up" if unlimited else f" to {rule.at_most:,}")
    return rule.text().removeprefix("a number ") if isinstance(rule, Real) else ""
