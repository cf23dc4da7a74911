/* Draws phases, numbers and clusters from the cells. */
const PHASES = [
  ["starting", "Start", "peers start and listen"],
  ["join", "Join", "peers find the others of their cluster by gossip"],
  ["exchange", "Exchange", "each peer requests the changed label of one member, encrypted"],
  ["closing", "Closing", "peers settle which members count"],
  ["report", "Report", "each peer sends its report"],
  ["training", "Training", "a model is trained on the reports, and the guarantee is calculated"],
  ["over", "Done", ""],
];
const STEPS = [
  ["started", "started"], ["joined", "joined the round"], ["committed", "accepted their roster"],
  ["asked", "requested a label"], ["pooled", "have their pool"],
  ["reported", "sent their report"], ["accepted", "report accepted"],
];
const SEEN_BY_LEARNER = [["known", "joined"], ["listed", "in a roster"], ["accepted", "report accepted"]];

/* The step, the column and the row of the time axis that a masked sum lacks. They are shown once there is a roster. */
const ABOUT_POOLS = new Set(["pooled", "pool", "pools"]);
const exists = (name) => !ABOUT_POOLS.has(name) || cells.get("has_pools");

let behind = null; // this page's clock minus the real seconds since the round opened; null before that
let ownTime = null; // the latest time on the round's own clock, which can be simulated
let announced = "";

/* -- phases and the clock -- */

function since() { return behind === null ? null : clock() - behind; }
function running() { return PHASES.slice(1, 5).some(([name]) => name === cells.get("phase").name); }

/* When each phase began and ended, as [name, title, begin, end]. While the round runs, its latest phase lasts until now. */
function spans() {
  const known = cells.get("spans");
  const found = PHASES.filter(([name]) => name in known).map(([name, title]) => [name, title, ...known[name]]);
  const last = found.at(-1);
  if (last && running()) last[3] = Math.max(last[3], since() ?? 0);
  return found;
}

/* The clock passes a phase even if no cluster gets that far. A masked sum has no event of its closing, so an event of a
   later phase counts too. */
function happened(name) {
  if (name === "starting" || name === "over") return true;
  if (name === "training") return cells.get("result").has_model;
  return PHASES.slice(PHASES.findIndex(([one]) => one === name)).some(([one]) => one in cells.get("spans"));
}

function drawPhases() {
  const phase = cells.get("phase");
  const list = byId("phases");
  const current = phase.name === "broken off" ? -1 : PHASES.findIndex(([name]) => name === phase.name);
  if (!list.children.length) {
    for (const [, title] of PHASES) {
      const bar = make("div", { class: "bar", "aria-hidden": "true" });
      list.append(make("li", {}, bar, make("b", {}, title), make("span")));
    }
  }
  PHASES.forEach(([name, title, about], number) => {
    const item = list.children[number];
    const span = cells.get("spans")[name];
    const passed = number < current || phase.name === "over";
    const done = passed && happened(name);
    item.className = done ? "done" : "";
    if (number === current) item.setAttribute("aria-current", "step");
    else item.removeAttribute("aria-current");
    if (span) item.lastChild.textContent = number === current ? `from ${seconds(span[0])}` : fromTo(span[0], span[1]);
    else item.lastChild.textContent = passed && !done ? "did not happen" : "";
    item.title = about;
    if (number !== current) item.firstChild.style.width = "";
  });
  const [, title, about] = PHASES[current] || [];
  let text = `${title}: ${about}.`;
  if (phase.name === "over") text = "The round is over. The result is below the phases.";
  if (current < 0) text = "The command ended before the round was over.";
  announce(text);
}

function announce(text) {
  if (text !== announced) {
    announced = text;
    say("announce", text);
  }
}

function drawClock() {
  const phase = cells.get("phase");
  const number = PHASES.findIndex(([name]) => name === phase.name);
  const now = since();
  const about = number < 0 ? "" : PHASES[number][2];
  if (number >= 1 && number <= 4 && now !== null) {
    const simulated = cells.get("round").simulated;
    const [own, end] = [simulated ? ownTime : now, phase.ends[number - 1]];
    byId("phases").children[number].firstChild.style.width = `${(100 * Math.min(own / end, 1)).toFixed(1)}%`;
    let limit = "The learner waits for the last reports.";
    if (own < end && simulated) limit = `The peers' simulated clock is at ${seconds(own)}, and this phase ends by ${seconds(end)} on it.`;
    else if (own < end) limit = `This phase ends in at most ${seconds(end - own)}.`;
    say("clock", `${PHASES[number][1]}: ${about}. The round opened ${seconds(now)} ago. ${limit}`);
  } else if (phase.name === "broken off") say("clock", "The command ended before the round was over.");
  else if (phase.name === "over") say("clock", epilogue());
  else say("clock", `${PHASES[number][1]}: ${about}.`);
}

function epilogue() {
  const duration = cells.get("result")?.duration;
  const lastReport = duration ? ` Its last report came after ${duration}.` : "";
  const phases = cells.get("round").simulated ? " The phases above are in the computer's time." : "";
  return `The round is over.${lastReport}${phases} This page no longer changes.`;
}

/* -- numbers -- */

function drawRound() {
  const round = cells.get("round");
  say("title", round.title);
  document.title = `${round.title}: p2p-labeldp`;
  const clusters = `${whole(round.clusters)} cluster${round.clusters === 1 ? "" : "s"}`;
  const processes = round.processes ? ` in ${whole(round.processes)} process${round.processes === 1 ? "" : "es"}` : "";
  let about = "";
  if (round.kind === "learner") about = `This is the learner of a round with remote peers.${joinedSentence()}`;
  else if (round.peers) about = `${whole(round.peers)} peers in ${clusters},${processes} on this computer.`;
  if (round.kind === "study") about += " This run has a known seed, so its labels are not private.";
  say("about", about);
  byId("asks").hidden = !round.graph;
  byId("unshown").hidden = round.graph || (round.kind === "study" && !round.peers);
  say("why-unshown", {
    learner: "The learner does not know them. They would reveal whose label a report has.",
    private: "They are not shown, because they would reveal whose label a report has.",
    study: "There are too many peers to draw.",
  }[round.kind]);
}

/* The number of peers that have joined a deployed learner. */
function joinedCount() { return cells.get("joined")?.count ?? cells.get("known") ?? 0; }

function joinedSentence() {
  const joined = cells.get("joined");
  if (!joined) return "";
  return joined.expected ? ` ${whole(joined.count)} of ${whole(joined.expected)} joined.` : ` ${whole(joined.count)} joined.`;
}

function expected() {
  return cells.get("round").peers || cells.get("steps").listed || Math.max(cells.get("joined")?.expected ?? 0, joinedCount());
}

function drawSteps() {
  const known = joinedCount();
  const steps = { ...cells.get("steps"), known };
  const round = cells.get("round");
  const list = byId("steps");
  const shown = round.kind === "learner" ? SEEN_BY_LEARNER
    : STEPS.filter(([name]) => exists(name) && (name !== "asked" || round.kind === "study"));
  const all = expected();
  if (list.children.length !== shown.length) {
    list.replaceChildren(...shown.map(() => make("li", {}, make("span"),
      make("div", { class: "track", "aria-hidden": "true" }, make("div")), make("span", { class: "count" }))));
  }
  shown.forEach(([name, title], number) => {
    const [label, track, count] = list.children[number].children;
    label.textContent = title;
    track.firstChild.style.width = all ? `${(100 * Math.min(steps[name] / all, 1)).toFixed(1)}%` : "0";
    count.textContent = all ? `${whole(steps[name])} of ${whole(all)}` : whole(steps[name]);
  });
}

function drawOutcomes() {
  const outcomes = Object.entries(cells.get("outcomes"));
  const reasons = Object.entries(cells.get("reasons"));
  const place = byId("outcomes");
  if (!outcomes.length) return void place.replaceChildren(make("p", {}, "None yet."));
  const item = ([name, count]) =>
    make("li", { class: name }, `${whole(count)} ${name.replaceAll("_", " ")}`);
  const parts = [make("ul", { "aria-label": "Outcomes" }, ...outcomes.map(item))];
  const resultHasReasons = cells.get("result")?.has_bad_network;
  if (reasons.length && !resultHasReasons) {
    parts.push(make("h3", {}, "Why not reported"), make("ul", { "aria-label": "Reasons" }, ...reasons.map(item)));
  }
  place.replaceChildren(...parts);
}

function drawResources() {
  const traffic = cells.get("traffic");
  const usage = cells.get("resources");
  const learner = cells.get("round").kind === "learner";
  const over = cells.has("result");
  const rows = [];
  if (usage && usage.cpu_seconds === undefined) {
    rows.push(["CPU time and memory", "unknown on this system"]);
  } else if (usage) {
    if (!learner && !over) rows.push(["All processes of the command", whole(usage.processes)]);
    if (usage.busy !== undefined && !over) rows.push(["Busy cores", `${usage.busy.toFixed(2)} of ${usage.cores}`]);
    rows.push(["CPU time", seconds(usage.cpu_seconds)]);
    if (usage.memory_most && !over) rows.push(["Memory now", bytes(usage.memory_bytes || 0)]);
    if (usage.memory_most) rows.push(["Memory at most", bytes(usage.memory_most)]);
  }
  rows.push([learner ? "Requests of the learner" : "Requests", whole(traffic.requests)],
    ["Bytes of their bodies", bytes(traffic.bytes)], ["Messages refused", whole(traffic.refused)]);
  if (traffic.unanswered) rows.push(["Requests without a reply", whole(traffic.unanswered)]);
  if (over) rows.push(["Signed messages in all", whole(traffic.messages)]);
  byId("resources").replaceChildren(...rows.flatMap(([name, value]) => [make("dt", {}, name), make("dd", {}, value)]));
}

function drawResult() {
  const result = cells.get("result");
  byId("result").hidden = !result;
  if (!result) return;
  byId("answer").replaceChildren(built(result.summary));
  byId("details").replaceChildren(built(result.details));
}

/* Makes the elements of a tree from text_sections.py. Its strings become text, and never markup. */
function built(tree) {
  if (typeof tree === "string") return tree;
  const [tag, attributes, ...children] = tree;
  return make(tag, attributes, ...children.map(built));
}

/* -- clusters -- */

function drawClusters() {
  const learner = cells.get("round").kind === "learner";
  const seeded = cells.get("round").kind === "study";
  const rows = under("cluster/");
  const columns = [["cluster", (row, id) => String(id)]];
  const count = (name) => (row) => whole(row[name] || 0);
  if (!learner) {
    columns.push(["joined", count("joined")], ["records known in time", (row) => row.gathered === undefined ? "–"
      : row.least === row.most ? whole(row.least) : `${whole(row.least)} to ${whole(row.most)}`]);
  }
  columns.push(["roster", (row) => row.size === undefined ? "–" : whole(row.size)],
    ["label changed", (row) => row.flip === undefined ? "–" : `${(100 * row.flip).toPrecision(3)} %`]);
  if (seeded) columns.push(["asked", count("asked")]);
  if (exists("pool")) columns.push(["pool", (row) => row.pool === undefined ? "–" : whole(row.pool)]);
  columns.push(["needed", (row) => row.needed === undefined ? "–" : whole(row.needed)], ["reports", count("accepted")]);
  const head = make("tr", {}, ...columns.map(([name]) => make("th", { scope: "col", class: "number" }, name)));
  const body = rows.map(([id, row]) => make("tr", {}, ...columns.map(([, value], number) =>
    make(number ? "td" : "th", number ? { class: "number" } : { scope: "row", class: "number" }, value(row, id)))));
  byId("clusters").replaceChildren(rows.length
    ? make("table", {}, make("thead", {}, head), make("tbody", {}, ...body)) : make("p", {}, "None yet."));
  const gathered = rows.reduce((sum, [, row]) => sum + (row.gathered || 0), 0);
  const knowing = rows.reduce((sum, [, row]) => sum + (row.whole || 0), 0);
  const signed = rows.some(([, row]) => row.size !== undefined);
  byId("convergence").hidden = learner;
  say("convergence", gathered && signed
    ? `When the rosters were signed, ${whole(knowing)} of ${whole(gathered)} peers had a record of every member.`
    : `Peers have ${(100 * (cells.get("convergence") || 0)).toFixed(1)} % of the records of their clusters.`);
}
