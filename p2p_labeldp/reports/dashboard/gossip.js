/* How gossip spreads: the network after each gossip period, as a circle on which each cluster has an arc. */

const MOST_FRAMES = 8;
const [INNER, BAR] = [76, 22];  // radius of the circle, and length of a peer's bar

function drawGossip() {
  const periods = new Map(under("gossip/"));
  const clusterOf = new Map([...periods.values()].flatMap((period) => Object.entries(period.joined)));
  byId("spread").hidden = !clusterOf.size;
  if (!clusterOf.size) return;
  const sizes = new Map();
  for (const cluster of clusterOf.values()) sizes.set(cluster, (sizes.get(cluster) || 0) + 1);
  const angles = anglesOf(clusterOf, sizes.size);
  const [first, last] = [Math.min(...periods.keys()), Math.max(...periods.keys())];
  const count = Math.min(last - first + 1, MOST_FRAMES);
  const shown = new Set(Array.from({ length: count }, (_, number) => first + Math.round(number * (last - first) / Math.max(count - 1, 1))));
  const known = new Map();
  const frames = [];
  for (let number = first; number <= last; number += 1) {
    const period = periods.get(number) || { joined: {}, known: {}, exchanged: [] };
    for (const peer of Object.keys(period.joined)) if (!known.has(peer)) known.set(peer, 1);
    for (const [peer, records] of Object.entries(period.known)) known.set(peer, records);
    const shareOf = (peer) => Math.min((known.get(peer) || 0) / sizes.get(clusterOf.get(peer)), 1);
    if (shown.has(number)) frames.push(frame(number + 1, angles, shareOf, period.exchanged, clusterOf));
  }
  byId("frames").replaceChildren(...frames);
  const seeded = cells.get("round").kind === "study";
  say("spread-about", "Each peer is a bar on the circle, beside the other members of its cluster. The bar grows as the peer"
    + " learns of them. " + (seeded ? "The lines join the peers that exchanged records in this period."
    : "Who exchanged records with whom is shown only in a run with a seed.") + " Periods count from the opening of the round.");
  const looks = [["some", "knows a part of its cluster"], ["all", "knows its whole cluster"],
    ...(seeded ? [["across", "exchange between clusters"], ["inside", "exchange within a cluster"]] : [])];
  byId("spread-legend").replaceChildren(...looks.map(([look, text], number) => make("li", {},
    legend(draw("path", { class: `spread ${look}`, d: "M2 9H26", "stroke-width": number < 2 ? 8 : 2 })), text)));
}

/* Places the peers on the circle by cluster and number, with a gap between two clusters. */
function anglesOf(clusterOf, clusters) {
  const peers = [...clusterOf].sort((a, b) => a[1] - b[1] || a[0] - b[0]);
  const gap = Math.min(.08, 1.5 / clusters);
  let gaps = 0;
  return new Map(peers.map(([peer, cluster], number) => {
    if (number && cluster !== peers[number - 1][1]) gaps += 1;
    return [peer, (2 * Math.PI - gap * clusters) * (number + .5) / peers.length + gap * (gaps + .5) - Math.PI / 2];
  }));
}

function frame(period, angles, shareOf, exchanged, clusterOf) {
  const at = (peer, radius) => [Math.cos, Math.sin].map((side) => (radius * side(angles.get(peer))).toFixed(1)).join(" ");
  const paths = { across: "", inside: "", rest: "", some: "", all: "" };
  for (const [one, other] of exchanged.map((pair) => pair.map(String))) {
    if (!angles.has(one) || !angles.has(other)) continue;
    const bend = .4 + .5 * Math.abs(Math.sin((angles.get(one) - angles.get(other)) / 2));
    const within = INNER * (1 - bend) + 10;
    paths[clusterOf.get(one) === clusterOf.get(other) ? "inside" : "across"] +=
      `M${at(one, INNER - 2)}C${at(one, within)} ${at(other, within)} ${at(other, INNER - 2)}`;
  }
  let knowing = 0;
  for (const peer of angles.keys()) {
    const share = shareOf(peer);
    knowing += share === 1 ? 1 : 0;
    paths.rest += `M${at(peer, INNER)}L${at(peer, INNER + BAR)}`;
    if (share) paths[share === 1 ? "all" : "some"] += `M${at(peer, INNER)}L${at(peer, INNER + BAR * share)}`;
  }
  const bar = Math.min(4.4 * INNER / angles.size + .3, 8);
  const thread = Math.min(Math.max(6 / Math.sqrt(angles.size), .15), 1) / 1.5;
  const text = `${whole(knowing)} of ${whole(angles.size)} know their cluster`;
  return make("figure", {}, draw("svg", { viewBox: "-100 -100 200 200", "aria-hidden": "true" },
    ...Object.entries(paths).map(([look, d]) =>
      draw("path", { class: `spread ${look}`, d, "stroke-width": look === "across" || look === "inside" ? thread : bar }))),
  make("figcaption", {}, make("b", {}, `period ${period}`), text));
}
