"""The page matches the run, warns exactly when it must, and reveals no label and no label request."""

import dataclasses
import math
import re
from html.parser import HTMLParser
from itertools import pairwise

import numpy as np
import pytest
from support.results.example_runs import IDS, PRIVATE, changed, cluster, kept, round_events, view

from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.events import Accepted, Opened, Rejected, Signed
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.reports import chances, explanations, result_warnings
from p2p_labeldp.reports.html import figures, page
from p2p_labeldp.reports.html.markup import STYLE
from p2p_labeldp.results import masked_rounds
from p2p_labeldp.results.result import Accuracy, ReportedLabel
from p2p_labeldp.results.risk_figures import RiskFigures, RiskGroup
from p2p_labeldp.results.saved_run import add_up
from p2p_labeldp.results.verdict import ClassHits, Usefulness, Verdict
from tests.support.exact_counts import exact_verdict

MASKED = MaskedCounts.calibrated(num_classes=2, epsilon=1.0, tolerated_loss=0.05, colluding_share=0.05)
WITH_BASELINES = Accuracy(private=0.9, non_private=0.95, majority=0.6, held_out=50)
VOID = {"meta", "link", "br", "img", "input"}
SHAPES = {"line", "rect", "circle", "polyline", "svg", "text"}


class Page(HTMLParser):
    """Parses a page and fails if an element is not closed."""

    def __init__(self, text):
        super().__init__()
        self.tags, self.attributes, self.open, self.headings = [], [], [], []
        self.feed(text)
        self.close()
        assert self.open == []

    def handle_starttag(self, tag, attrs):
        self.tags.append(tag)
        self.attributes += [(tag, name, value) for name, value in attrs]
        if re.fullmatch("h[1-6]", tag):
            self.headings.append(int(tag[1]))
        if tag not in VOID:
            self.open.append(tag)

    def handle_startendtag(self, tag, attrs):
        self.handle_starttag(tag, attrs)
        if tag not in VOID:
            self.open.pop()

    def handle_endtag(self, tag):
        assert self.open.pop() == tag

    def values(self, name):
        return [value for _, attribute, value in self.attributes if attribute == name]


def reaches_out(text):
    """Returns everything that a browser would load or run."""
    found = Page(text)
    references = [value for name in ("src", "href", "data", "action", "srcset") for value in found.values(name)]
    fetched = [value for value in references if value != "data:," and not value.startswith("#")]
    handlers = [name for _, name, _ in found.attributes if name.startswith("on")]
    return (
        fetched + handlers + [tag for tag in found.tags if tag == "script"] + re.findall(r"url\(|@import|https?:", text)
    )


def rendered(run):
    return page.render([run], [""])


@pytest.mark.slow
def test_the_page_is_complete_and_loads_no_other_files():
    text = rendered(kept())
    assert reaches_out(text) == []
    for control in ('<img src="x.png">', "<script></script>", '<p onclick="x"></p>', "<style>@import</style>"):
        assert reaches_out(text.replace("<main>", f"<main>{control}"))
    with pytest.raises((AssertionError, IndexError)):
        Page(text.replace("</figure>", "", 1))


@pytest.mark.medium
def test_the_timeline_names_its_clock_and_no_table_contradicts_it():
    text = rendered(kept(changed(clock="simulated", bytes=900, seconds={"join": 6.6, "total": 9.5})))
    assert "simulated seconds since the round opened" in text
    assert re.findall(r"econds: (\w+)</th><td>([\d.]+)", text) == [("total", "9.5")]
    assert "simulated seconds" not in rendered(kept(changed(clock="real", bytes=900)))


def test_the_cells_that_a_narrow_screen_stacks_name_their_columns():
    table = rendered(kept()).partition('class="table stacked"')[2].partition("</table>")[0]
    assert "Who can learn what" in table
    assert set(re.findall(r'<td(?: data-head="([^"]*)")?', table)) == {"What it sees and can learn", "ε at most", "δ"}


def test_every_figure_has_content_a_title_and_a_description():
    result = changed(accuracy=WITH_BASELINES, clusters=[cluster(size=size) for size in (100, 101, 102)])
    text = page.render([kept(result)] * 3, [""] * 3)
    figures = re.findall(r'<svg id="([^"]+)" role="img" aria-labelledby="(\S+) (\S+)"[^>]*>(.*?)</figure>', text)
    tables = re.findall(r'<table id="([^"]+)" class="rows" aria-label="[^"]+">(.*?)</table>', text, re.DOTALL)
    runs = ("r1", "r2", "r3")
    assert {one[0] for one in figures} == {f"{run}-{name}" for run in runs for name in ("sizes", "by-size", "profile")}
    assert set(dict(tables)) == {"compared", *(f"{run}-{name}" for run in runs for name in ("timeline", "accuracy"))}
    ids = Page(text).values("id")
    assert len(ids) == len(set(ids))
    for _, title, description, body in figures:
        assert f'<title id="{title}">' in body
        assert f'<desc id="{description}">' in body
    for *_, body in [*figures, *tables]:
        assert any(f"<{shape} class=" in body for shape in ("rect", "circle", "polyline"))
        assert not re.search(r'="(nan|inf|-inf)|[" ,]nan', body)


def test_one_or_two_numbers_get_a_sentence_and_no_chart():
    run = kept(mechanism={"kind": "uniform_rr", "tolerated_loss": 0.05})
    run = dataclasses.replace(run, happened=dataclasses.replace(run.happened, phases=run.happened.phases[:2]))
    text = page.render([run, run], ["", ""])
    assert re.findall(r'<(?:svg|table) id="([^"]+)"', text) == ["r1-profile", "r2-profile"]
    for words in ("this model 0.900", "has 100 members", "epsilon is 0.300", "join from 0.0 to 5.0 s"):
        assert words in text


@pytest.mark.parametrize("count", [1, 2, 3])
def test_calibration_is_drawn_from_three_groups_on(count):
    groups = [RiskGroup(rows=25, cases=5, risk=0.3)] * count
    text = figures.calibration(RiskFigures(case="<a>", threshold=0.5, auc=None, groups=groups), key="r1")
    assert ("<svg" in text) == (count > 2)
    assert "predicted 30 %, observed 20.0 %" in text
    assert "<a>" not in text


def test_no_title_repeats_the_one_before_and_every_table_has_a_name():
    text = page.render([kept(), kept(name="two")], ["", ""])
    titles = re.findall(r"<(?:h\d|caption|summary)>([^<]+)", text)
    assert [(one, other) for one, other in pairwise(titles) if one in other or other in one] == []
    assert not re.search("<table>(?!<caption>)", text)


def test_headings_never_skip_a_level():
    for runs in ([kept()], [kept(), kept(name="two")]):
        levels = Page(page.render(runs, [""] * len(runs))).headings
        assert levels[0] == 1
        assert levels.count(1) == 1
        assert all(after - before <= 1 for before, after in pairwise(levels))


def beginning(run):
    """Returns the page up to its warnings."""
    return rendered(run).partition("<main>")[2].partition("<h2>Warnings</h2>")[0]


def test_the_page_begins_with_the_verdict_both_epsilons_and_one_figure():
    hits = [ClassHits(label="<a>", rows=30, found=28), ClassHits(label="b", rows=20, found=17)]
    verdict = Verdict(
        usefulness=Usefulness.USEFUL,
        sentence="useful at this epsilon: better than '<a>'",
        classes=hits,
        commonest="<a>",
        interval=(0.8, 0.95),
        advice=[],
    )
    views = [view("learner", 0.3, 1e-4), view("learner+all", 1.5), view("mates", 0.0)]
    text = beginning(kept(changed(verdict=verdict, views=views, accuracy=WITH_BASELINES)))
    assert "The model is useful at this epsilon:</strong> better than &#39;&lt;a&gt;" in text
    assert "The protection is strong against the learner alone, if it follows the protocol" in text
    assert "(epsilon 0.300 at delta 1.00e" in text
    assert "It is weaker if the learner cheats" in text
    assert chances.about_local(1.5) in text
    assert "(local epsilon 1.500 at delta 0)." in text
    assert text.count("<figure>") == 1
    assert "most frequent label 0.600" in text
    assert "unprotected" not in text


def test_the_summary_of_a_seeded_run_says_that_it_is_not_private_before_any_epsilon():
    text = beginning(kept(changed(seed=7)))
    assert text.index('class="unprotected"') < text.index("are not private") < text.index("would be strong")
    assert text.index("would be strong") < text.index("0.300")
    assert " is strong" not in text


def test_without_held_out_rows_the_summary_says_so_and_has_no_chart():
    run = kept(changed(accuracy=Accuracy(private=None, non_private=None, majority=None, held_out=0)))
    assert "no rows were held out" in beginning(run)
    assert "<svg" not in beginning(run)
    assert rendered(run).count('id="r1-by-size"') == 1


def test_the_comparison_keeps_a_malicious_member_apart_from_one_that_follows_the_protocol():
    masked = masked_rounds.views(MASKED, [MASKED.group(20)])
    exchanged = [view("learner", 0.3), view("learner+1", 0.4), view("mates", 0.0)]
    text = page.render([kept(changed(views=masked)), kept(changed(views=exchanged))], ["", ""])
    assert "ε, learner and 1 malicious member</th><td>1.000 at δ 0</td><td>-</td>" in text
    assert "ε, learner and 1 member that follows the protocol</th><td>-</td><td>0.400" in text


def test_a_run_without_problems_has_no_warning():
    assert result_warnings.due(PRIVATE) == []
    assert 'class="warning"' not in rendered(kept())


SMALL = result_warnings.SMALL_CLUSTER
DUE = {
    "study": ({"seed": 7}, {"seed": None}),
    "delta": (
        {"views": [view("learner", 0.3, 1 / 200)], "clusters": [cluster(flip_probability=None)]},
        {"views": [view("learner", 0.3, 1 / 201)], "clusters": [cluster(flip_probability=None)]},
    ),
    "small-clusters": (
        {"clusters": [cluster(), cluster(size=SMALL - 1)]},
        {"clusters": [cluster(), cluster(size=SMALL)]},
    ),
    "coalitions": (
        {"views": [view("learner", 0.3, 1e-4), view("learner+all", 0.4)]},
        {"views": [view("learner", 0.3), view("learner+all", 0.3)]},
    ),
    "large-epsilon": ({"views": [view("learner", 3.1, 1e-4)]}, {"views": [view("learner", 3.0, 1e-4)]}),
    "no-privacy": ({"views": [view("learner", math.inf)]}, {}),
    "no-guarantee": ({"views": [], "clusters": []}, {}),
    "large-local": (
        {"views": [view("learner", 3.0), view("learner+all", 3.1)]},
        {"views": [view("learner", 3.0), view("learner+all", 3.0)]},
    ),
    "curator": ({"views": [view("learner", 0.3), view("curator", math.inf)]}, {}),
    "incomplete": ({"complete": False}, {}),
    "unverified": ({"unverified": True}, {}),
}


@pytest.mark.medium
@pytest.mark.parametrize("code", DUE)
def test_each_warning_appears_exactly_under_its_condition(code):
    due, not_due = DUE[code]
    codes = {"large-local": ["coalitions", "large-local"]}.get(code, [code])
    assert [one.code for one in result_warnings.due(changed(**due))] == codes
    assert result_warnings.due(changed(**not_due)) == []
    assert f'data-code="{code}"' in rendered(kept(changed(**due)))
    assert f'data-code="{code}"' not in rendered(kept(changed(**not_due)))


@pytest.mark.parametrize("count", [1, 2, 3])
def test_three_sizes_get_a_chart_and_larger_clusters_are_advised_if_several_remain(count):
    text = rendered(kept(changed(clusters=[cluster(size=SMALL - 1 - n) for n in range(count)]), happened=[]))
    assert ("Sizes of the clusters" in text) == (count > 2)
    assert ("Use larger clusters" in text) == (count > 2)


def test_the_page_of_a_deployment_does_not_depend_on_labels_or_label_requests():
    one = rendered(kept(happened=round_events(IDS, [0] * 6)))
    other = rendered(kept(happened=round_events(IDS[::-1], [1] * 6)))
    assert one == other
    fewer = [event for event in round_events(IDS, [0] * 6) if not isinstance(event, Rejected)]
    assert rendered(kept(happened=fewer)) != one  # the control: other events change the page
    reports = [ReportedLabel(peer=IDS[0], cluster=0, label=1)]
    assert rendered(kept(changed(reports=reports), happened=round_events(IDS, [0] * 6))) == one


def test_the_page_of_a_deployment_names_no_peer():
    text = rendered(kept())
    assert not [peer for peer in IDS if peer in text]
    assert IDS[0] in rendered(kept(name=IDS[0]))


def test_the_page_states_the_epsilon_and_the_interval_of_noisy_figures():
    noisy = Accuracy(private=0.9, non_private=None, majority=None, held_out=114, epsilon=0.5, interval=(0.701, 0.999))
    text = rendered(kept(changed(accuracy=noisy)))
    assert "<strong>epsilon 0.500</strong>" in text
    assert "0.900 (0.701" in text
    assert "were not protected" not in text


def test_the_page_says_that_exact_figures_do_not_protect_held_out_labels():
    assert "These labels were not protected" in rendered(kept())
    nobody = changed(accuracy=Accuracy(private=None, non_private=None, majority=None))
    assert "These labels were not protected" not in rendered(kept(nobody))


def test_phases_match_the_events():
    phases = [(phase.name, phase.begin, phase.end) for phase in add_up(round_events(IDS, [0] * 6)).phases]
    assert phases == [
        ("join", 0.0, 5.0),
        ("exchange", 5.0, 8.0),
        ("closing", 8.0, 9.0),
        ("reports", 9.0, 10.0),
    ]


def test_a_deployed_learner_has_fewer_phases():
    seen = [event for event in round_events(IDS, [0] * 6) if isinstance(event, Opened | Signed | Accepted)]
    assert [phase.name for phase in add_up(seen).phases] == ["join", "exchange and closing", "reports"]
    assert add_up([Accepted(peer=0, cluster=0, label=1)]).phases == []  # the population engine


def test_names_are_escaped():
    text = rendered(kept(name="<b>&", data={"name": "<i>"}))
    assert "&lt;b&gt;&amp;" in text
    assert "<b>" not in text
    assert "<i>" not in text
    assert "<by>" not in text


def test_a_users_table_has_its_file_name_and_notes_on_the_page():
    table = {"name": None, "csv": "/home/zaphod/people.csv", "label": "outcome"}
    text = rendered(kept(changed(notes=["'id' left out: every row has another <value>"]), data=table))
    assert "<td>people.csv, labels: outcome</td>" in text
    assert "<li>&#39;id&#39; left out: every row has another &lt;value&gt;</li>" in text
    assert "zaphod" not in text
    assert ">None<" not in text
    assert "How the table was read" not in rendered(kept())
    assert "zaphod" in rendered(kept(name="zaphod"))


def test_the_comparison_names_trusted_parties():
    def sections(kind, exchange="resample"):
        return {"mechanism": {"kind": kind, "tolerated_loss": 0.05}, "exchange": {"kind": exchange}}

    runs = [kept(), kept(**sections("cluster_rr")), kept(**sections("resampling", "permute"))]
    text = page.render(runs, [""] * 3)
    row = re.search(r'<th scope="row">Trusted with true labels</th>(.*?)</tr>', text)[1]
    assert re.findall("<td>(.*?)</td>", row) == ["nobody", "a curator", "nobody; a shuffler has the changed labels"]


def test_a_missing_number_of_held_out_rows_gives_no_interval():
    text = rendered(kept(changed(accuracy=Accuracy(private=0.9, non_private=None, majority=None))))
    assert "an unknown number of held-out rows" in text
    assert "The ranges are" not in text
    assert "The ranges are" in rendered(kept())


def test_the_page_and_the_terminal_have_the_same_interval():
    labels, space = np.arange(114) % 2, LabelSpace(classes=("a", "b"))
    verdict = exact_verdict(labels ^ (np.arange(114) < 3), labels, label_space=space, flip=0.0)
    assert figures.interval(111 / 114, 114) == verdict.interval == pytest.approx((0.9254, 0.9910), abs=1e-4)


def test_the_explained_bound_is_at_least_what_randomized_response_reaches():
    # A test that says "yes" if the flipped label is 1 has f false positives and 1 - f true positives.
    epsilon, f = math.log(4), 0.2
    assert chances.right_alarms(epsilon, 0.0, f) == pytest.approx(1 - f)
    assert chances.right_alarms(0.99 * epsilon, 0.0, f) < 1 - f
    assert chances.right_alarms(0.0, 0.0, 0.05) == pytest.approx(0.05)
    assert chances.right_alarms(math.inf, 0.0, 0.05) == 1.0
    assert "at most 14 times in 100" in explanations.promise(view("learner", 1.0, 1 / 625))  # 5 e + 0.16 = 13.75
    assert explanations.one_in(1 / 625) == "1\N{NO-BREAK SPACE}in\N{NO-BREAK SPACE}625"


@pytest.mark.slow
def test_a_run_with_more_than_two_classes_has_all_figures_and_mentions_the_upper_bound():
    one = cluster(size=60, flip_probability=0.05, epsilon=3.6, delta=1 / 3600, local_epsilon=math.log(0.95 * 2 / 0.05))
    text = rendered(kept(changed(clusters=[one]), happened=[]))
    assert "proven upper bound" in text
    assert "same flip probability, other sizes" in text
    assert text.count('<polyline class="learner"') >= 2  # the curve, and its sample in the legend
    assert "proven upper bound" not in rendered(kept())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mechanism", "exchange", "one"),
    [
        ("resampling", "permute", cluster()),
        ("resampling", "resample", cluster(flip_probability=0.02, local_epsilon=math.log(98))),
        ("resampling", "resample", cluster(size=400)),
        ("resampling", "resample", cluster(flip_probability=0.0, epsilon=math.inf, local_epsilon=math.inf)),
        ("cluster_rr", "resample", cluster(flip_probability=None, delta=0.0, local_epsilon=math.inf)),
        ("none", "resample", cluster(flip_probability=0.0, epsilon=math.inf, delta=0.0, local_epsilon=math.inf)),
    ],
)
def test_every_mechanism_has_a_page(mechanism, exchange, one):
    sections = {"mechanism": {"kind": mechanism, "tolerated_loss": 0.05}, "exchange": {"kind": exchange}}
    text = rendered(kept(changed(clusters=[one]), happened=[], **sections))
    Page(text)
    assert "nan" not in re.sub(r"[a-z]nan|nan[a-z]", "", text)
    assert ('id="r1-profile"' in text) == math.isfinite(one.epsilon)


def luminance(colour):
    channels = [int(colour[at : at + 2], 16) / 255 for at in (1, 3, 5)]
    linear = [c / 12.92 if c <= 0.04045 else ((c + 0.055) / 1.055) ** 2.4 for c in channels]
    return 0.2126 * linear[0] + 0.7152 * linear[1] + 0.0722 * linear[2]


def contrast(one, other):
    low, high = sorted((luminance(one), luminance(other)))
    return (high + 0.05) / (low + 0.05)


def test_colours_have_enough_contrast_in_light_and_dark_mode():
    blocks = re.findall(r":root \{(.*?)\}", STYLE, re.DOTALL)
    assert len(blocks) == 2
    light, dark = (dict(re.findall(r"--(\w+): (#\w{6})", block)) for block in blocks)
    for colours in (light, dark):
        assert contrast(colours["ink"], colours["paper"]) >= 7
        assert contrast(colours["soft"], colours["paper"]) >= 7
        assert contrast(colours["ink"], colours["note"]) >= 7
        assert all(contrast(colours[mark], colours["paper"]) >= 3 for mark in ("learner", "local", "other", "measured"))
    assert contrast("#000000", "#ffffff") == pytest.approx(21)
    assert contrast("#777777", "#888888") < 3


@pytest.mark.parametrize(
    ("seconds", "settings", "said"),
    [
        ({"prepare": 0.1, "total": 1.0}, {}, "This run was a simulation.</strong> One computer held every true label"),
        (
            {"total": 1.0},
            {"data": {"name": "iris", "peers": 60}, "policy": {"enrolment_key": "ab" * 32}},
            "The result does not show who started them.",
        ),
        ({"total": 1.0}, {}, "The result does not show who started them."),
    ],
)
def test_the_summary_says_who_held_the_true_labels(seconds, settings, said):
    run = kept(changed(seconds=seconds))
    html = rendered(dataclasses.replace(run, config={**run.config, **settings}))
    assert said in html.partition("Warnings")[0]
    assert ("simulation" in html) == ("prepare" in seconds)
