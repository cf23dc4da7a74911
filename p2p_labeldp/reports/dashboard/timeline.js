/* The time axis: a bar for each phase as it happened, and below them what happened when. */

const BINS = 96;  // as in board.py

/* Returns the smallest of 1, 2, 5, 10, 20, ... times a power of ten that is at least this large. */
function roundUp(number) {
  const power = 10 ** Math.floor(Math.log10(number));
  return power * [1, 2, 5, 10].find((factor) => factor * power >= number * (1 - 1e-9));
}

function drawTime() {
  const phases = spans();
  if (!phases.length) return void byId("time").replaceChildren(make("p", {}, "The round has not opened yet."));
  const learner = cells.get("round").kind === "learner";
  const rows = [["met", "members found by gossip", (share) => `${Number((100 * share).toFixed(1))} %`],
    ["gossip", learner ? "bytes of the learner's gossip" : "bytes of gossip", bytes],
    ["pools", "peers that got their pool", whole], ["reports", "reports accepted", whole]]
    .filter(([name]) => exists(name) && !(learner && ["met", "pools"].includes(name)));
  const times = under("time/").map(([milliseconds, cell]) => [milliseconds / 1000, cell]);
  const total = 1.02 * Math.max(...phases.map(([, , , end]) => end), times.at(-1)?.[0] ?? 0, .1);
  const edge = Math.max(byId("time").clientWidth, 240);
  const [left, line, height, gap] = [74, 22, 56, 34];
  const width = edge - left - 12;
  const top = phases.length * line;
  const bottom = top + rows.length * (height + gap);
  const x = (at) => left + width * at / total;
  const picture = draw("svg", { width: edge, height: bottom + 44, role: "img" });
  const label = (text, across, down, anchor) =>
    picture.append(draw("text", { class: "soft", x: across, y: down, "text-anchor": anchor }, text));

  const step = roundUp(total / Math.max(width / 80, 2));
  for (let tick = 0; tick * step <= total; tick += 1) {
    picture.append(draw("line", { class: "grid", x1: x(tick * step), x2: x(tick * step), y1: 0, y2: bottom + 5 }));
    label(String(Number((tick * step).toPrecision(6))), x(tick * step), bottom + 20, "middle");
  }
  label("the computer's seconds since the round opened", edge < 600 ? edge / 2 : left + width / 2, bottom + 38, "middle");

  const said = phases.map(([, title, begin, end], number) => {
    label(title, left - 8, number * line + 14, "end");
    picture.append(draw("rect", { class: "span", x: x(begin), y: number * line + 3, width: Math.max(x(end) - x(begin), 2), height: 14 }));
    return `${title} from ${fromTo(begin, end)}`;
  });
  rows.forEach(([name, title, unit], number) => {
    const base = top + (number + 1) * (height + gap);
    const share = name === "met";
    const values = share ? shares(times, total, phases[0][3]) : sums(times, total, name);
    const most = share ? 1 : roundUp(Math.max(...values, 1));
    const sum = share ? cells.get("convergence") || 0 : values.reduce((all, value) => all + value, 0);
    said.push(`${title}: ${unit(sum)}`);
    const each = share || edge < 600 ? "" : `, in columns of ${Number((total / BINS).toPrecision(2))} s`;
    picture.append(draw("text", { x: edge < 600 ? 0 : left + 6, y: base - height - 10 }, `${said.at(-1)}${each}`));
    picture.append(draw("path", { class: "axis", fill: "none", d: `M${left - 4} ${base - height}h4V${base + .5}h${width}` }));
    label(unit(most), left - 8, base - height + 9, "end");
    label("0", left - 8, base + 3, "end");
    values.forEach((value, bin) => {
      if (!value) return;
      const tall = Math.max(height * value / most, 1.5);
      picture.append(draw("rect", { class: name, x: x(bin * total / BINS) + .5, y: base - tall,
        width: Math.max(width / BINS - 1, 1), height: tall }));
    });
  });
  picture.setAttribute("aria-label", `${said.join("; ")}.`);
  byId("time").replaceChildren(picture);
}

const binOf = (at, total) => Math.min(Math.floor(at / total * BINS), BINS - 1);

function sums(times, total, name) {
  const values = Array(BINS).fill(0);
  for (const [at, cell] of times) values[binOf(at, total)] += cell[name] || 0;
  return values;
}

/* A share is constant between two changes. It is drawn until its last change or the end of the join phase.
   The cells count records. All are divided by the number that the peers need now, so that later joins cause no dip. */
function shares(times, total, until) {
  const changes = times.filter(([, cell]) => "met" in cell);
  const values = Array(binOf(Math.max(until, changes.at(-1)?.[0] ?? 0), total) + 1).fill(0);
  const shareOfOne = (cells.get("convergence") || 0) / (changes.at(-1)?.[1].met || 1);
  for (const [at, cell] of changes) values.fill(cell.met * shareOfOne, binOf(at, total));
  return values;
}
