"""The beginning of the ``run`` command that has the data and the settings of another command."""

from p2p_labeldp.cli.options import data_source
from p2p_labeldp.cli.output.next_commands import as_argument
from p2p_labeldp.config import Config, conflicts
from p2p_labeldp.config.changes import ConfigChange, as_options, parsed
from p2p_labeldp.config.column_lists import LEAVE_OUT
from p2p_labeldp.config.origins import default_of
from p2p_labeldp.config.scopes import SCOPES
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data.user_tables.ready_command import reading_options


def of_data(source: data_source.Subject, table: data_source.TableOptions) -> list[str]:
    """Returns the words that name the configuration, or the table and how it is read."""
    name = as_argument(source.title)
    if not source.own:
        return ["run", name]
    named = [name] if source.title.lower().endswith(data_source.TABLES) else ["--csv", name]
    return ["run", *named, "--label", str(table.label), *reading_options(table.choices())]


def settings(source: data_source.Subject, config: Config, *, engine: str, without: tuple[str, ...]) -> list[str]:
    """Returns the user's settings that have an effect on a run of ``config``.

    Those whose key begins with ``without`` are left out. A value of their file that the run would refuse is taken back.
    """
    use = Use("run", engine=engine)
    used = []
    for setting in _for_private_run(source):
        key, value, *_ = parsed(setting)
        takes_back = value is None and source.resolved.source.get(key) is not None  # a value of their file
        if not key.startswith(without) and (takes_back or SCOPES[key].includes(config, use)):
            used.append(setting)
    for key, scope in SCOPES.items():
        is_in_file = source.resolved.source.get(key) not in (None, default_of(key))
        if is_in_file and use in scope.refused and not scope.includes(config, use):
            used.append(f"{key}=none")
    return as_options(used)


def _for_private_run(source: data_source.Subject) -> list[str]:
    """Returns the typed settings, with what a private run needs besides, because it is stricter than a trial.

    It must be told to replace the keys of a file that they displace. And it leaves out the columns that were hidden.
    """
    resolved = source.resolved
    if not source.has_table:
        return list(source.changes)
    changes = [*source.changes, *(replacement.override for _, replacement in conflicts.displaced(resolved))]
    if not resolved.trial_only:
        return changes
    left_out = ConfigChange(LEAVE_OUT, [*resolved.config.data.leave_out, *resolved.trial_only])
    return [*(change for change in changes if parsed(change).key != LEAVE_OUT), left_out.override]
