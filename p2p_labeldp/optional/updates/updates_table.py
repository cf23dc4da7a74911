"""The answer of private updates, in the same three sections as that of a round of labels."""

import math
from collections.abc import Iterable, Iterator

from p2p_labeldp.optional.updates import updates_summary
from p2p_labeldp.optional.updates.guarantees import compared_rows
from p2p_labeldp.optional.updates.result import Central, FederatedResult
from p2p_labeldp.optional.updates.shared_result import CENTRAL_ADVERSARY, LOCAL_ADVERSARY, SharedResult
from p2p_labeldp.reports.terminal import layout, privacy_section, result_table
from p2p_labeldp.reports.terminal.layout import Bullets, Part, TextSection
from p2p_labeldp.results import epsilon_scale
from p2p_labeldp.results.statement import Engine
from p2p_labeldp.user_io.remedies import Reader
from p2p_labeldp.user_io.wording import counted

_HEADING = "features and label are protected against"
_ABOUT_LOCAL = f"The last row is the local epsilon, against {LOCAL_ADVERSARY}."


def of_shared(result: SharedResult, *, verbose: bool = False, reader: Reader = str) -> list[TextSection]:
    """Returns the answer for a user's table or a real run. The ``reader`` chooses the words of its advice."""
    local = result.local
    rows = _rows(result.central, local.epsilon, result.peers)
    conditions = [
        _about_central(result.central),
        _ABOUT_LOCAL,
        *([_about_reports(local.reports, local.epsilon_report)] if verbose else []),
        updates_summary.unprotected(result),
    ]
    privacy = [
        _first_line(result.seed),
        *privacy_section.rated_table(rows, result.notes, _HEADING),
        " ".join(conditions),
    ]
    privacy += [
        layout.warning(f"{text}.") for code, text in updates_summary.warnings(result).items() if code != "seeded"
    ]
    where = "" if result.engine is Engine.DEPLOYMENT else f", in a simulation on the {result.engine.value} engine"
    return [
        TextSection("Rounds", [f"{result.peers:,} peers sent updates in {counted(result.rounds, 'round')}{where}."]),
        TextSection("Model", list(_shared_model(result, reader, verbose=verbose))),
        TextSection(privacy_section.TITLE, privacy),
    ]


def of_seeded(done: FederatedResult, *, title: str, verbose: bool = False, timed: bool = True) -> list[TextSection]:
    """Returns the answer for a seeded run on a built-in data set. ``title`` names the data and the engine."""
    cohort = sum(done.cohorts) / max(1, done.rounds)
    rounds = f"Simulated {title}: {done.peers:,} peers, {counted(done.rounds, 'round')} of about {cohort:.1f}"
    rounds += "" if done.complete else ", ended early"
    if verbose and done.messages is not None:
        rounds += f"; {done.messages:,} messages" + ("" if done.bytes is None else f", {done.bytes / 1e6:,.1f} MB")
    accuracy = done.accuracy
    model = [
        f"The accuracy on held-out rows is {accuracy.private:.3f}, and {accuracy.non_private:.3f} without privacy."
        f" Always predicting the most frequent class gets {accuracy.majority:.3f}."
    ]
    if verbose:
        model.append(_about_model(done.model, done.dimension, done.parameters_digest))
    return [
        TextSection("Rounds", [f"{rounds}; {done.seconds:.1f} s." if timed else f"{rounds}."]),
        TextSection("Model", model),
        TextSection(privacy_section.TITLE, _seeded_privacy(done, verbose=verbose)),
    ]


def of_plan(central: Central, local_epsilon: float, notes: Iterable[str], *, peers: int) -> list[Part]:
    """Returns the guarantees of a run that has not begun. ``notes`` are those on its unprotected rows."""
    rows = _rows(central, local_epsilon, peers)
    needs_learner = "" if math.isinf(central.epsilon) else " It needs the learner's noise, which no peer can check."
    conditions = f"{_about_central(central)}{needs_learner} {_ABOUT_LOCAL}"
    return [*privacy_section.rated_table(rows, notes, f"as planned, {_HEADING}"), conditions]


def _shared_model(result: SharedResult, reader: Reader, *, verbose: bool) -> Iterator[Part]:
    verdict = result.verdict
    if verdict is None:
        yield updates_summary.usefulness(result)
    elif verbose:
        yield result_table.rated(verdict)
        yield layout.listing(updates_summary.figures(result))
    else:
        yield result_table.rated(verdict, f"The accuracy is {result.accuracy:.3f}.")
    if verdict is not None and verdict.advice:
        yield from (result_table.ADVICE, Bullets(list(map(reader, verdict.advice))))
    if verbose:
        yield _about_model(result.model, result.dimension, result.parameters_digest)


def _seeded_privacy(done: FederatedResult, *, verbose: bool) -> list[Part]:
    central = done.central
    if done.masks is None:
        assert done.local is not None
        local = done.local
        rows = _rows(central, local.epsilon, done.peers)
        sentences = [_about_central(central), _ABOUT_LOCAL]
        if verbose:
            sentences.append(_about_reports(local.participations, local.epsilon_report))
            sentences.append("It has no budget." if local.budget is None else f"Its budget is {local.budget:g}.")
    else:
        with_all = "the learner and any number of malicious peers"
        rows = [
            _central_row(f"the learner and {counted(done.masks.colluders, 'malicious peer')}", central, done.peers),
            privacy_section.row(with_all, done.masks.epsilon_with_all, central.delta, people=done.peers),
        ]
        sentences = [_about_central(central, is_masked=True), "The last row is the local epsilon."]
    if verbose:
        sentences.append(f"The noise has a sigma of {central.sigma:.4g}.")
    sentences.append("The held-out rows are not protected.")
    parts: list[Part] = [_first_line(done.seed), *privacy_section.rated_table(rows, (), _HEADING), " ".join(sentences)]
    if central.reduced:
        needed = f"epsilon {central.target_epsilon:g} takes a sigma of {central.honest_sigma:.4g}"
        parts.append(layout.warning(f"the noise is reduced to {central.sigma:.4g}; {needed}."))
    return parts


def _first_line(seed: int | None) -> Part:
    return privacy_section.SMALLER_IS_BETTER.format("row") if seed is None else privacy_section.seeded(seed)


def _rows(central: Central, local_epsilon: float, peers: int) -> list[tuple[str, ...]]:
    """Returns the central and the local guarantee of updates without masks."""
    against_learner = privacy_section.row("the learner", local_epsilon, 0.0)
    return [_central_row("anyone who sees only the models", central, peers), against_learner]


def _central_row(adversary: str, central: Central, peers: int) -> tuple[str, ...]:
    """The scale is explained by a row that is changed, so that epsilon is rated."""
    rated = central.epsilon_changed_row or central.epsilon
    rating = "" if math.isinf(rated) else epsilon_scale.rating(rated, central.delta, people=peers)
    return privacy_section.row(adversary, central.epsilon, central.delta, rating)


def _about_central(central: Central, *, is_masked: bool = False) -> str:
    if math.isinf(central.epsilon):
        return "Without noise, there is no central epsilon."
    against = "" if is_masked else f", against {CENTRAL_ADVERSARY}"
    return f"The first row is the central epsilon{against}; {compared_rows(central.epsilon_changed_row)}."


def _about_reports(reports: int, epsilon: float) -> str:
    each = "" if reports == 1 else " each"
    return f"A peer sends at most {counted(reports, 'report')} with epsilon {epsilon:g}{each}."


def _about_model(model: str, dimension: int, digest: str) -> str:
    return f"The model is {model.replace('_', ' ')} with {dimension} parameters, digest {digest[:16]}."
