// Checks docs/reference/protocol-vectors.json, whose path is the argument. Prints the names of the parts that it has checked.
import assert from "node:assert/strict";
import fs from "node:fs";
import { checkRoster, isCertificate, meets, poolDelta, smallestPool } from "./roster.mjs";
import * as wire from "./wire.mjs";

const { Float, hex, sha256 } = wire;
const inBytes = (_, value) => (typeof value === "string" && /^([0-9a-f]{2})+$/.test(value) ? Buffer.from(value, "hex") : value);
const vectors = JSON.parse(fs.readFileSync(process.argv[2]), inBytes);
const { keys, round } = vectors;
const same = assert.deepEqual;
const signing = (name) => wire.signingKey(keys[name].signing_private);
const sealing = (name) => wire.sealingKey(keys[name].sealing_private);
const [where, ids] = [[round.round_id, round.roster_digest], round.members.map((name) => hex(keys[name].id))];

const checks = {
  keys(all) {
    for (const [name, key] of Object.entries(all)) {
      same(wire.hmac(key.key_file, wire.prefixed(["p2p-labeldp coin", "identity"])), key.identity);
      const derived = ["ed25519", "x25519"].map((curve) => wire.hmac(key.identity, "p2p-labeldp key ", curve, [1]));
      same(derived, [key.signing_private, key.sealing_private]);
      same([signing(name).public, signing(name).id, sealing(name).public], [key.signing_public, key.id, key.sealing_public]);
    }
  },
  round() {
    same([sha256(round.manifest), sha256(round.roster)], where);
    same(wire.verify("manifest", round.manifest).content.round_key, keys.round.sealing_public);
  },
  envelopes(all) {
    for (const { signer, fields, envelope } of all) {
      same(wire.sign(signing(signer), "peer", fields.with(6, new Float(fields[6]))), envelope);
      same(wire.verify("peer", envelope), { signer: keys[signer].id, content: fields });
      assert.throws(() => wire.verify("roster", envelope));
    }
  },
  sealed(all) {
    for (const { purpose, peer, content, info, ephemeral_private, sealed } of all) {
      const parts = [...where, keys[peer].id];
      same(wire.info(purpose, parts), info);
      same(wire.seal(keys.round.sealing_public, content, purpose, parts, wire.sealingKey(ephemeral_private)), sealed);
    }
    same(wire.pack([[new Float(0.5), new Float(-2)], all[0].sealed]), all[1].content);
  },
  calls(all) {
    for (const { purpose, sender, recipient, nonce, content, key, message } of all) {
      const parts = [...where, keys[sender].id, keys[recipient].id, nonce];
      same(wire.callKey(sealing(sender), keys[recipient].sealing_public, purpose, parts), key);
      const start = purpose === "call" ? ["call", round.roster_digest] : ["called"];
      same(wire.pack([...start, nonce, wire.encrypt(key, content)]), message);
    }
  },
  letters({ calls, answers, delivered, post, mail, malformed }) {
    const place = (name) => round.members.indexOf(name);
    const letter = ({ nonce, key, content }) => wire.cat(nonce, wire.encrypt(key, content));
    const [toBob, toCarol, fromBob] = vectors.calls.map(letter);
    const [written, received] = [new Map([[place("bob"), toBob], [place("carol"), toCarol]]), new Map([[place("bob"), fromBob]])];
    same([wire.packLetters(written), wire.packLetters(new Map([[place("alice"), fromBob]]))], [calls, answers]);
    same(wire.unpackLetters(delivered, ids.length, 112), received);
    same(wire.pack(["post", round.roster_digest, wire.bitmap([place("alice")], ids.length), wire.EMPTY, calls, wire.EMPTY]), post);
    same(wire.unpack(mail), ["mail", 0, wire.EMPTY, [], wire.EMPTY, delivered, true]);
    for (const { about, calls } of malformed) assert.throws(() => wire.unpackLetters(calls, ids.length, 33), Error, about);
  },
  endorsements({ places, pool, envelopes, certificates }) {
    same(wire.bitmap(places, ids.length), pool);
    for (const [name, envelope] of Object.entries(envelopes))
      same(wire.sign(signing(name), "pool", [round.roster_digest, sha256(pool)]), envelope);
    for (const { signers, valid } of certificates)
      same(isCertificate(signers.map((name) => envelopes[name]), ids, round.roster_digest, pool), valid);
  },
  gossip({ names, exchanges }) {
    same(vectors.envelopes.map(({ envelope }) => wire.recordName(envelope)), names);
    for (const { salt, have, root } of exchanges) {
      same(wire.cat(...names.map((name) => wire.gossipId(name, salt.readBigUInt64BE()))), have);
      same(wire.gossipRoot(names, salt.readBigUInt64BE()), root);
    }
  },
  receipt({ reporter, envelope }) {
    same(wire.sign(signing("learner"), "receipt", [...where, keys[reporter].id, sha256(vectors.sealed[1].sealed)]), envelope);
  },
  smallest_pools: (all) => all.forEach(({ s, tolerated_loss, h }) => same(smallestPool(s, tolerated_loss), h)),
  deltas: (all) => all.forEach(({ s, f, epsilon, n, x, y, d }) => assert(Math.abs(poolDelta(s, f, epsilon, n, x, y) / d - 1) < 1e-9)),
  guarantees: (all) => all.forEach(({ s, h, f, epsilon, passes }) => same(meets(s, h, f, epsilon), passes)),
  rosters({ peer, state, max_epsilon, cases }) {
    const records = vectors.envelopes.map(({ signer }) => [hex(keys[signer].id), { id: keys[signer].id, cluster: 0, ordinal: 0 }]);
    const manifest = wire.verify("manifest", round.manifest).content;
    const known = { id: keys[peer].id, state, cluster: 0, learner: keys.learner.id, roundId: round.round_id, manifest };
    Object.assign(known, { maxEpsilon: max_epsilon, records: new Map(records), mustList: ids });
    for (const { about, envelope, breaks_rule } of cases) {
      if (breaks_rule === null) checkRoster(envelope, known);
      else assert.throws(() => checkRoster(envelope, known), { message: `the roster breaks rule ${breaks_rule}` }, about);
    }
  },
};

for (const [name, check] of Object.entries(checks)) check(vectors[name]);
console.log(Object.keys(checks).join(" "));
