// "The roster check" of docs/reference/protocol.md for two classes and a malicious learner, and the check of a certificate.
import { hex, sha256, split, verify } from "./wire.mjs";

// The distribution of the sum of `start` and Bin(n, q).
function plusBinomial(n, q, start = [1]) {
  let pmf = start;
  for (let i = 0; i < n; i++) pmf = [...pmf, 0].map((p, t, last) => p * (1 - q) + (last[t - 1] ?? 0) * q);
  return pmf;
}

export function poolDelta(s, f, epsilon, n, x, y) {
  const [p, a, b] = [x + y + 1, 1 - f - Math.exp(epsilon) * f, Math.exp(epsilon) * (1 - f) - f];
  const ones = plusBinomial(x, 1 - f, plusBinomial(y, f));
  let [delta, counts] = [0, Array(p + 1).fill([1])]; // counts[j][t] is B(t; r, j/p)
  for (const [r, weight] of plusBinomial(n, p / s).entries()) {
    for (let t = 0; t <= r; t++)
      delta += weight * Math.max(0, ones.reduce((sum, w, j) => sum + w * (a * counts[j][t] - b * counts[j + 1][t]), 0));
    counts = counts.map((pmf, j) => plusBinomial(1, j / p, pmf));
  }
  return delta;
}

export function meets(s, h, f, epsilon, [x0, x1, y0, y1] = [0, s - 1, 0, s - 1]) {
  [x0, y0] = [Math.max(x0, h - 1 - y1), Math.max(y0, h - 1 - x1)];
  [x1, y1] = [Math.min(x1, s - 1 - y0), Math.min(y1, s - 1 - x0)];
  if (x0 > x1 || y0 > y1) return true;
  if (poolDelta(s, f, epsilon, Math.min(s, x1 + y1 + 1), x0, y0) <= 1 / s ** 2) return true;
  if (x0 === x1 && y0 === y1) return false;
  const [x, y] = [(x0 + x1) >> 1, (y0 + y1) >> 1];
  const halves = x1 - x0 >= y1 - y0 ? [[x0, x, y0, y1], [x + 1, x1, y0, y1]] : [[x0, x1, y0, y], [x0, x1, y + 1, y1]];
  return halves.every((half) => meets(s, h, f, epsilon, half));
}

export function smallestPool(s, toleratedLoss) {
  const [digits, exponent] = toleratedLoss.toExponential().replace(".", "").split("e");
  const unit = 10n ** BigInt(digits.length - 1 - Number(exponent));
  return Number(((unit - BigInt(digits)) * BigInt(s) + unit - 1n) / unit);
}

// Returns the roster, or throws with the number of the rule that it breaks.
// `peer` has: id, state, cluster, mergeable, learner, roundId, manifest, maxEpsilon, records (by id in hex) and mustList (ids).
export function checkRoster(envelope, peer) {
  const need = (rule, holds) => {
    if (!holds) throw new Error(`the roster breaks rule ${rule}`);
  };
  const { signer, content: roster } = verify("roster", envelope);
  const { manifest } = peer;
  const merged = peer.mergeable && roster.cluster > Math.max(...manifest.clustering.cluster_of_centroid);
  need(1, signer.equals(peer.learner) && roster.round_id.equals(peer.roundId) && (merged || roster.cluster === peer.cluster));
  const ids = split(roster.members, 32).map(hex);
  const [s, place, f, h] = [ids.length, ids.indexOf(hex(peer.id)), roster.flip_probability, roster.holding_minimum];
  need(2, place >= 0 && new Set(ids).size === s && peer.mustList.every((id) => ids.includes(id)));
  const members = ids.map((id) => peer.records.get(id));
  need(3, members.every((member) => member && (merged || member.cluster === peer.cluster)));
  need(3, members.slice(1).every((next, i) => (next.ordinal - members[i].ordinal || next.id.compare(members[i].id)) > 0));
  need(7, roster.adversary === "malicious");
  need(4, roster.states?.length === 8 * s && split(roster.states, 8)[place].equals(peer.state) && s <= 4095);
  need(5, s >= manifest.minimum_size && roster.delta === 1 / s ** 2 && h === smallestPool(s, manifest.tolerated_loss));
  need(6, f >= 0 && f <= 0.5);
  need(6, manifest.target_epsilon === null ? f === manifest.flip_probability : meets(s, h, f, manifest.target_epsilon));
  need(7, meets(s, h, f, peer.maxEpsilon));
  return { members, s, place, f, h };
}

// `ids` are those of the roster in hex, and `digest` is its SHA-256.
export function isCertificate(endorsements, ids, digest, pool) {
  const signers = endorsements.map((envelope) => {
    try {
      const { signer, content } = verify("pool", envelope);
      return content[0].equals(digest) && content[1].equals(sha256(pool)) ? hex(signer) : null;
    } catch {
      return null;
    }
  });
  return signers.length > ids.length / 2 && signers.every((id) => ids.includes(id)) && new Set(signers).size === signers.length;
}
