// A peer that was written from docs/reference/protocol.md alone. It takes part in one round against a malicious learner.
//
//     node peer.mjs EXAMPLE.json LEARNER_ID@HOST:PORT PORT MAX_EPSILON [CONTACT_ID@HOST:PORT]
//
// If PORT is "none", it starts no server, and needs a round with mail.
// It tests the page and is not for real labels: it keeps no ledger, and its server has no limits and no check for replays.
import crypto from "node:crypto";
import fs from "node:fs";
import http from "node:http";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { checkRoster, isCertificate } from "./roster.mjs";
import * as wire from "./wire.mjs";

const { EMPTY, Float, hex, pack, sha256, unpack } = wire;
const address = (text) => (([id, host, port]) => ({ id: Buffer.from(id, "hex"), host, port }))(text.split(/[@:]/));
const [exampleFile, learnerAddress, portText, maxEpsilon, ...contacts] = process.argv.slice(2);
const [example, learner] = [JSON.parse(fs.readFileSync(exampleFile)), address(learnerAddress)];
const NOWHERE = "not-listening.invalid";
const [host, port] = portText === "none" ? [NOWHERE, 2] : ["127.0.0.1", Number(portText)];
const [key, sealing, hasPort] = [wire.signingKey(), wire.sealingKey(), (party) => party.host !== NOWHERE];
const listens = hasPort({ host });
const peer = { id: key.id, state: crypto.randomBytes(8), learner: learner.id, records: new Map(), maxEpsilon: +maxEpsilon };
const toldBy = new Set();
let opened, calledBack, offered, round;
const now = () => performance.now() / 1000 - opened;

function end(outcome, status) {
  console.log(outcome);
  process.exit(status);
}

// Returns the reply, or ["failed", cause].
function send(to, message) {
  const [body, authority] = [pack(message), `${to.host}:${to.port}`];
  const headers = { "user-agent": "p2p-labeldp/2", ...wire.signedFields(key, wire.ofRequest(authority), body, to.id) };
  const options = { method: "POST", headers, agent: false, signal: AbortSignal.timeout(20_000) };
  return new Promise((resolve, reject) => http.request(`http://${authority}/p2p/v1`, options, resolve).on("error", reject).end(body))
    .then(async (response) => {
      const reply = await buffer(response);
      if (response.headers["p2p-detail"]) console.error(`${message[0]}: ${response.headers["p2p-detail"]}`);
      if (response.statusCode !== 200) throw new Error(`${response.statusCode} ${reply}`);
      if (!wire.verifyFields(response.headers, wire.ofResponse(headers), reply, key.id).equals(to.id)) throw new Error("signer");
      return unpack(reply);
    })
    .catch((error) => ["failed", error.message]);
}

// Repeats a request until its reply is final.
async function insist(to, message, goOn = () => true) {
  for (;;) {
    const reply = await send(to, message());
    if (!(reply[0] === "failed" || (reply[0] === "no" && reply[2])) || !goOn()) return reply;
    await sleep(250);
  }
}

function learn(envelopes = []) {
  for (const envelope of envelopes) {
    const { signer: id, content } = wire.verify("peer", envelope);
    const [roundId, cluster, host, port, sealingKey, sequence, , ordinal] = content;
    const known = peer.records.get(hex(id));
    const mergeable = host === NOWHERE && port === 2;
    if (cluster !== peer.cluster && !(peer.mergeable && mergeable)) continue;
    if (!roundId.equals(peer.roundId) || known?.sequence >= sequence) continue;
    peer.records.set(hex(id), { id, cluster, host, port, sealingKey, sequence, ordinal, envelope, since: known?.since ?? now() });
  }
}

const envelopes = () => [...peer.records.values()].map((record) => record.envelope);
const idOf = (envelope, salt) => wire.gossipId(wire.recordName(envelope), salt);
const among = (ids, id) => ids.some((other) => other.equals(id));

async function gossip(partner) {
  const salt = crypto.randomBytes(8).readBigUInt64BE() >> 1n;
  const have = wire.cat(...envelopes().map((envelope) => idOf(envelope, salt)));
  const [tag, records, wanted] = await send(partner, ["digest", peer.roundId, 0, peer.cluster, have, [], salt, [host, port]]);
  if (tag !== "offer") return;
  learn(records);
  if (peer.records.has(hex(partner.id))) toldBy.add(hex(partner.id));
  const missing = envelopes().filter((envelope) => among(wire.split(wanted, 3), idOf(envelope, salt)));
  if (missing.length) await send(partner, ["push", peer.roundId, 0, missing]);
}

const callKey = (member, purpose, sender, recipient, nonce) =>
  wire.callKey(sealing, member.sealingKey, purpose, [peer.roundId, round.digest, sender, recipient, nonce]);
const sealed = (content, purpose, id) => wire.seal(peer.manifest.round_key, content, purpose, [peer.roundId, round.digest, id]);

// Both return the nonce and the ciphertext, which are the last fields of a direct message, and together a letter.
function encrypted(member, purpose, content, nonce = crypto.randomBytes(16)) {
  return [nonce, wire.encrypt(callKey(member, purpose, key.id, member.id, nonce), content)];
}

function answerTo(member, nonce, wanted) {
  const [flag] = wire.decrypt(callKey(member, "call", member.id, key.id, nonce), wanted);
  return encrypted(member, "answer", sealed(Buffer.of((flag & 1) * round.flipped), "answer", member.id));
}

const handlers = {
  push(sender, roundId, topic, records) {
    calledBack ||= sender.equals(learner.id);
    learn(records);
    return ["done"];
  },
  digest(sender, roundId, topic, cluster, have, records, salt = 0, at = null, root = EMPTY) {
    if (cluster !== peer.cluster)
      return ["offer", sender.equals(learner.id) ? envelopes().slice(0, 1) : [], EMPTY, [], false, peer.cluster];
    learn(records);
    if (root.length) return ["offer", [], EMPTY, [], !root.equals(wire.gossipRoot(envelopes().map(wire.recordName), salt))];
    const [theirs, ours] = [wire.split(have, 3), envelopes().map((envelope) => idOf(envelope, salt))];
    return ["offer", envelopes().filter((_, i) => !among(theirs, ours[i])), wire.cat(...theirs.filter((id) => !among(ours, id)))];
  },
  "roster?": () => (round ? ["roster", offered] : ["no", "no_roster", true]),
  roster(sender, roster, proofs, timetable, records) {
    if (!sender.equals(learner.id)) return ["no", "refused"];
    if (!round) accept(roster, records, { early: true });
    if (!round) return ["no", "not_yet", true];
    return roster.equals(offered) ? ["done"] : ["no", "second_roster"];
  },
  call(sender, roster, nonce, wanted) {
    if (!round) return ["no", "not_ready", true];
    if (!roster.equals(round.digest)) return ["no", "roster_mismatch"];
    const member = round.members.find(({ id }) => id.equals(sender));
    if (!member) return ["no", "not_in_roster"];
    return ["called", ...answerTo(member, nonce, wanted)];
  },
};

async function serve(request, response) {
  try {
    const body = await buffer(request);
    const sender = wire.verifyFields(request.headers, wire.ofRequest(request.headers.host), body, key.id);
    const [tag, ...fields] = unpack(body);
    const handler = Object.hasOwn(handlers, tag) ? handlers[tag] : () => ["no", "not_for_a_peer"];
    const reply = pack(peer.manifest ? handler(sender, ...fields) : ["no", "not_ready", true]);
    response.writeHead(200, wire.signedFields(key, wire.ofResponse(request.headers), reply, sender)).end(reply);
  } catch (error) {
    console.error(`refused a request: ${error.message}`);
    response.writeHead(400, { "content-type": "text/plain" }).end("malformed");
  }
}

// Accepts the roster, or ends the peer. Does neither while it must wait for gossip.
function accept(roster, records, { early }) {
  const limit = Math.min(now(), peer.manifest.deadlines.join) - peer.manifest.gossip_period / 2;
  peer.mustList = [...peer.records.values()].filter(({ since }) => since <= limit).map(({ id }) => hex(id));
  learn(records);
  const ids = wire.split(wire.verify("roster", roster).content.members, 32).map(hex);
  if (!ids.every((id) => peer.records.has(id))) return;
  const others = ids.filter((id) => hasPort(peer.records.get(id))).length - 1;
  if (early && toldBy.size < Math.min(2, others === ids.length - 1 ? others : others >> 1)) return;
  try {
    round = { ...checkRoster(roster, peer), digest: sha256(roster) };
  } catch (error) {
    end(`refused: ${error.message}`, 3);
  }
  if (peer.limit - now() < 7 * (peer.manifest.mail ?? 0)) end("refused: the round ends too soon", 3);
  const label = peer.manifest.classes.indexOf(example.label);
  round.flipped = crypto.randomInt(2 ** 47) < round.f * 2 ** 47 ? 1 - label : label;
  round.selected = crypto.randomInt(round.s);
  offered = roster;
}

async function join() {
  const [tag, signed, elapsed] = await insist(learner, () => ["manifest?", host, port, peer.state, true]);
  if (tag !== "manifest") end(`no manifest: ${signed}`, 3);
  opened = performance.now() / 1000 - elapsed;
  const { signer, content: manifest } = wire.verify("manifest", signed);
  const { classes, clustering, deadlines } = manifest;
  if (!signer.equals(learner.id) || manifest.study || manifest.masking || classes.length !== 2 || !classes.includes(example.label))
    end("refused: the manifest", 3);
  if (!listens && !manifest.mail) end("refused: the round needs a port", 3);
  if (clustering.mean.length !== example.features.length) end("refused: the number of features", 3);
  const point = example.features.map((value, i) => (value - clustering.mean[i]) / clustering.scale[i]);
  const distances = clustering.centroids.map((centroid) => centroid.reduce((sum, c, i) => sum + (c - point[i]) ** 2, 0));
  const nearest = clustering.centroids[distances.indexOf(Math.min(...distances))];
  const equal = clustering.cluster_of_centroid.filter((_, c) => clustering.centroids[c].every((value, i) => value === nearest[i]));
  const copies = [...new Set(equal)];
  const cluster = copies[Number(BigInt(`0x${peer.id.toString("hex")}`) % BigInt(copies.length))];
  Object.assign(peer, { manifest, cluster, mergeable: !listens, roundId: sha256(signed) });
  if (now() > deadlines.join - 2 * manifest.gossip_period) end("late", 3);
  const patience = manifest.nonce.subarray(0, 8).toString() === "patience" ? manifest.nonce.readUInt32BE(8) : 0;
  peer.limit = deadlines.report + 5 + (manifest.mail ? patience : 0);
  setInterval(() => now() > peer.limit && end("the round has ended", 3), 1000);

  for (; listens && !calledBack; await sleep(250)) await send(learner, ["call me", host, port]);
  const record = wire.sign(key, "peer", [peer.roundId, cluster, host, port, sealing.public, 0, new Float(deadlines.report), 0]);
  learn([record]);
  if (!listens) return joinByMail(record);
  if (manifest.quorum) await insist(learner, () => ["push", peer.roundId, 0, [record]]);
  while (!round) {
    const partners = [...contacts.map(address), ...peer.records.values()].filter(({ id }) => !id.equals(key.id));
    if (partners.length) await gossip(partners[crypto.randomInt(partners.length)]);
    if (now() >= deadlines.join) {
      const [tag, roster, , , records] = await insist(learner, () => ["roster?", peer.roundId, cluster]);
      if (tag !== "roster") end(`no roster: ${roster}`, 3);
      if (!round) accept(roster, records, { early: false });
    }
    if (!round) await sleep(1000 * Math.min(manifest.gossip_period, 0.5));
  }
}

async function joinByMail(record) {
  const [confirmed, reason] = await insist(learner, () => ["push", peer.roundId, 0, [record]]);
  if (confirmed !== "done") end(`not joined: ${reason}`, 3);
  const [tag, roster, , , records] = await insist(learner, () => ["roster?", peer.roundId, peer.cluster]);
  if (tag !== "roster") end(`no roster: ${roster}`, 3);
  accept(roster, records, { early: false });
  if (!round) end("refused: the roster breaks rule 3", 3);
}

async function exchange() {
  const { members, s, h, place, selected, digest } = round;
  const boxes = new Map([[place, sealed(Buffer.of(round.flipped), "answer", key.id)]]);
  const others = [...members.keys()].filter((i) => i !== place);
  const byLetter = others.filter((i) => peer.manifest.mail && !(listens && hasPort(members[i])));
  const callTo = (i) => encrypted(members[i], "call", Buffer.of(+(i === selected)));
  let [pool, endorsement, answers] = [null, EMPTY, new Map()];
  let calls = new Map(byLetter.map((i) => [i, wire.cat(...callTo(i))]));

  function takeAnswer(i, nonce, box) {
    if (box.length !== 65 || pool || boxes.has(i)) return;
    try {
      boxes.set(i, wire.decrypt(callKey(members[i], "answer", members[i].id, key.id, nonce), box));
    } catch {} // a reply that does not decrypt is no answer
  }

  function takeLetters(called = EMPTY, answered = EMPTY, hasCalls = false) {
    const lettersIn = (data, longest) => [...wire.unpackLetters(data, s, longest)].filter(([i]) => byLetter.includes(i));
    const parts = (letter) => [letter.subarray(0, 16), letter.subarray(16)];
    [calls, answers] = [hasCalls ? new Map() : calls, new Map()];
    for (const [i, letter] of lettersIn(called, 33)) {
      try {
        answers.set(i, wire.cat(...answerTo(members[i], ...parts(letter))));
      } catch {} // a call that does not decrypt gets no answer
    }
    for (const [i, letter] of lettersIn(answered, 112)) takeAnswer(i, ...parts(letter));
  }

  others.filter((i) => !byLetter.includes(i)).forEach(async (i) => {
    const [tag, nonce, box] = await insist(members[i], () => ["call", digest, ...callTo(i)], () => !pool);
    if (tag === "called") takeAnswer(i, nonce, box);
  });
  for (;;) {
    const fields = [digest, wire.bitmap(boxes.keys(), s), endorsement];
    const poll = byLetter.length ? ["post", ...fields, wire.packLetters(calls), wire.packLetters(answers)] : ["pool?", ...fields];
    const [tag, pause, fixed = EMPTY, endorsements = [], ...letters] = await insist(learner, () => poll);
    if (tag !== "pool" && tag !== "mail") end(`no pool: ${pause}`, 3);
    if (tag === "mail") takeLetters(...letters); // before the pool, after which no answer counts
    if (!pool && fixed.length) [pool, endorsement] = [fixed, wire.sign(key, "pool", [digest, sha256(fixed)])];
    if (pool && isCertificate(endorsements, members.map(({ id }) => hex(id)), digest, pool)) break;
    await sleep(1000 * Math.max(pause, 0.25));
  }
  const places = members.map((_, i) => i).filter((i) => pool[i >> 3] & (1 << (i & 7)));
  const reports = places.length >= h && places.every((i) => boxes.has(i)) && places.includes(place) && places.includes(selected);
  const report = reports ? sealed(pack([example.features.map((x) => new Float(x)), boxes.get(selected)]), "report", key.id) : EMPTY;
  const [tag, receipt] = await insist(learner, () => ["report", peer.roundId, digest, report]);
  if (tag !== "receipt") end(tag === "done" ? "abstained" : `no receipt: ${receipt}`, 3);
  const { signer, content } = wire.verify("receipt", receipt);
  const valid = signer.equals(learner.id) && pack(content).equals(pack([peer.roundId, digest, key.id, sha256(report)]));
  end(valid ? "reported" : "no receipt: it is not for this report", valid ? 0 : 3);
}

if (listens) http.createServer(serve).listen(port, host);
await join();
await exchange();
