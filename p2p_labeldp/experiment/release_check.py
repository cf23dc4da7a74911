"""The check of every prepared round of labels, before a label is released. ``config.protection`` has its rule."""

from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import early_warnings, repeat_check
from p2p_labeldp.experiment.preparation import PreparedRun


def check(prepared: PreparedRun, simulated: Resolved | None = None) -> list[str]:
    """Refuses a round that protects less than its settings say, and returns the warnings of weak privacy.

    ``simulated`` has the settings of a local run, and is None for real parties.
    """
    data, reading = prepared.config.data, prepared.reading
    for column in reading.columns if reading else ():
        if column.name in data.leave_out and column.name not in data.keep:
            problem = f"{column.name!r} given, but the features were fixed with it"
            raise ConfigurationError(f"{problem}; leave it out where the table is read", field="data.leave_out")
        if column.name == data.label and column.name not in data.keep and simulated and simulated.is_private:
            problem = f"{column.name!r} given, but the table has it as a feature, so its true values would be published"
            raise ConfigurationError(f"{problem}; leave it out where the table is read", field="data.label")
    if simulated is None:
        return early_warnings.of_real_round(prepared)
    repeat_check.check_seed(simulated)
    repeat_check.before_round(simulated, prepared)
    already_said = early_warnings.KNOWN_SEED if simulated.has_saved_seed else ""
    return [warning for warning in early_warnings.of_simulation(prepared) if warning != already_said]
