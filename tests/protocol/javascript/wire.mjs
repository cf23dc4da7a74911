// The bytes of docs/reference/protocol.md: MessagePack, keys, envelopes, sealed data, gossip ids and signed HTTP.
import crypto from "node:crypto";

export const cat = (...parts) => Buffer.concat(parts.map((part) => Buffer.from(part)));
export const sha256 = (...parts) => crypto.createHash("sha256").update(cat(...parts)).digest();
export const hex = (bytes) => bytes.toString("hex");
export const EMPTY = Buffer.alloc(0);
export const hmac = (key, ...parts) => crypto.createHmac("sha256", key).update(cat(...parts)).digest();
const bigEndian = (value, size) => Buffer.from(value.toString(16).padStart(2 * size, "0"), "hex");
export const prefixed = (parts) => cat(...parts.flatMap((part) => [bigEndian(Buffer.byteLength(part), 4), part]));

// JavaScript has one type of number, so a float is marked.
export class Float {
  constructor(value) {
    this.value = value;
  }
}

export function pack(value) {
  const head = (n, ...codes) => {
    const index = [8, 16, 32, 64].findIndex((bits, i) => codes[i] && n < 2 ** bits);
    return cat([codes[index]], bigEndian(n, 2 ** index));
  };
  if (value === null) return cat([0xc0]);
  if (typeof value === "boolean") return cat([value ? 0xc3 : 0xc2]);
  if (value instanceof Float) return cat([0xcb], Buffer.from(Float64Array.of(value.value).buffer).swap64());
  if (Buffer.isBuffer(value)) return cat(head(value.length, 0xc4, 0xc5, 0xc6), value);
  if (Array.isArray(value))
    return cat(value.length < 16 ? [0x90 + value.length] : head(value.length, 0, 0xdc, 0xdd), ...value.map(pack));
  if (typeof value !== "string") return value < 128 ? cat([Number(value)]) : head(value, 0xcc, 0xcd, 0xce, 0xcf);
  const size = Buffer.byteLength(value);
  return cat(size < 32 ? [0xa0 + size] : head(size, 0xd9, 0xda, 0xdb), value);
}

export function unpack(data) {
  let at = 0;
  const take = (n) => {
    if (at + n > data.length) throw new Error("the data ends too early");
    return data.subarray(at, (at += n));
  };
  const uint = (size) => take(size).readUIntBE(0, size);
  const list = (n) => Array.from({ length: n }, next);
  const map = (n) => Object.fromEntries(Array.from({ length: n }, () => [next(), next()]));
  function next() {
    const code = uint(1);
    if (code < 0x80) return code;
    if (code < 0x90) return map(code - 0x80);
    if (code < 0xa0) return list(code - 0x90);
    if (code < 0xc0) return take(code - 0xa0).toString();
    if (code === 0xc0) return null;
    if (code === 0xc2 || code === 0xc3) return code === 0xc3;
    if (code >= 0xc4 && code <= 0xc6) return take(uint(2 ** (code - 0xc4)));
    if (code === 0xcb) return take(8).readDoubleBE();
    if (code >= 0xcc && code <= 0xce) return uint(2 ** (code - 0xcc));
    if (code === 0xcf) return take(8).readBigUInt64BE();
    if (code >= 0xd9 && code <= 0xdb) return take(uint(2 ** (code - 0xd9))).toString();
    if (code === 0xdc || code === 0xdd) return list(uint(2 ** (code - 0xdb)));
    if (code === 0xde || code === 0xdf) return map(uint(2 ** (code - 0xdd)));
    throw new Error(`no field has the MessagePack type ${code}`);
  }
  return next();
}

// Node.js takes raw keys only inside DER. The curves differ in one byte of it.
const [ED25519, X25519] = ["70", "6e"];
const der = (prefix, raw, type) => ({ key: cat(Buffer.from(prefix, "hex"), raw), format: "der", type });
const publicKey = (curve, raw) => crypto.createPublicKey(der(`302a300506032b65${curve}032100`, raw, "spki"));

function keyPair(curve, secret) {
  const own = crypto.createPrivateKey(der(`302e020100300506032b65${curve}04220420`, secret, "pkcs8"));
  const raw = crypto.createPublicKey(own).export({ format: "der", type: "spki" }).subarray(-32);
  return { private: own, public: raw, id: sha256(raw) };
}
export const signingKey = (secret = crypto.randomBytes(32)) => keyPair(ED25519, secret);
export const sealingKey = (secret = crypto.randomBytes(32)) => keyPair(X25519, secret);
const shared = (own, other) => crypto.diffieHellman({ privateKey: own.private, publicKey: publicKey(X25519, other) });

const covered = (kind, content) => cat("p2p-labeldp envelope", [kind.length], kind, content);

export function sign(key, kind, value) {
  const content = pack(value);
  return cat([1], key.public, crypto.sign(null, covered(kind, content), key.private), content);
}

export function verify(kind, envelope) {
  const [key, signature, content] = [envelope.subarray(1, 33), envelope.subarray(33, 97), envelope.subarray(97)];
  if (envelope[0] !== 1 || !crypto.verify(null, covered(kind, content), publicKey(ED25519, key), signature))
    throw new Error(`the signature of a ${kind} does not verify`);
  return { signer: sha256(key), content: unpack(content) };
}

export const info = (purpose, parts) => cat("p2p-labeldp box", prefixed([purpose, ...parts]));

export function encrypt(key, content, nonce = Buffer.alloc(12)) {
  const cipher = crypto.createCipheriv("chacha20-poly1305", key, nonce, { authTagLength: 16 });
  return cat(cipher.update(content), cipher.final(), cipher.getAuthTag());
}

export function decrypt(key, data) {
  const cipher = crypto.createDecipheriv("chacha20-poly1305", key, Buffer.alloc(12), { authTagLength: 16 });
  cipher.setAuthTag(data.subarray(-16));
  return cat(cipher.update(data.subarray(0, -16)), cipher.final());
}

// HPKE (RFC 9180) in base mode. No output is longer than one block of HKDF.
export function seal(recipient, content, purpose, parts, ephemeral = sealingKey()) {
  const [kem, hpke] = [cat("HPKE-v1KEM", [0, 0x20]), cat("HPKE-v1HPKE", [0, 0x20, 0, 1, 0, 3])];
  const expand = (suite, key, label, context, n) => hmac(key, [0, n], suite, label, context, [1]).subarray(0, n);
  const extracted = hmac(EMPTY, kem, "eae_prk", shared(ephemeral, recipient));
  const secret = hmac(expand(kem, extracted, "shared_secret", cat(ephemeral.public, recipient), 32), hpke, "secret");
  const context = cat([0], hmac(EMPTY, hpke, "psk_id_hash"), hmac(EMPTY, hpke, "info_hash", info(purpose, parts)));
  const [key, nonce] = [expand(hpke, secret, "key", context, 32), expand(hpke, secret, "base_nonce", context, 12)];
  return cat(ephemeral.public, encrypt(key, content, nonce));
}

export const callKey = (own, other, purpose, parts) =>
  crypto.createHash("shake256", { outputLength: 32 }).update(cat(shared(own, other), info(purpose, parts))).digest();

export const recordName = (envelope) => sha256(envelope).subarray(0, 16);
export const gossipId = (name, salt) =>
  bigEndian(BigInt.asUintN(64, name.readBigUInt64BE() * (2n * BigInt(salt) + 1n)) >> 40n, 3);
export const gossipRoot = (names, salt) => sha256(bigEndian(salt, 8), ...[...names].sort(Buffer.compare)).subarray(0, 8);

export const split = (bytes, size) =>
  Array.from({ length: bytes.length / size }, (_, i) => bytes.subarray(i * size, (i + 1) * size));

export function bitmap(places, size) {
  const bytes = Buffer.alloc(Math.ceil(size / 8));
  for (const place of places) bytes[place >> 3] |= 1 << (place & 7);
  return bytes;
}

// Letters are a Map from the place of the other member to the nonce and the ciphertext.
export const packLetters = (letters) =>
  cat(...[...letters].sort(([a], [b]) => a - b).flatMap(([place, letter]) => [bigEndian(place, 2), [letter.length], letter]));

export function unpackLetters(data, size, longest) {
  const letters = new Map();
  for (let at = 0, last = -1; at < data.length; ) {
    const [place, length] = [data.readUInt16BE(at), data.readUInt8(at + 2)];
    const letter = data.subarray(at + 3, (at += 3 + length));
    if (at > data.length || place <= last || place >= size || length < 33 || length > longest) throw new Error("malformed letters");
    letters.set((last = place), letter);
  }
  return letters;
}

// Signed HTTP. `derived` has the components that are no header fields: those of a request, or those of a response.
const TYPE = "application/vnd.p2p-labeldp";
export const ofRequest = (host) => ({ before: { "@method": "POST", "@authority": host, "@path": "/p2p/v1" } });
export const ofResponse = (request) => ({ before: { "@status": "200" }, request: request.signature.slice(5) });

function signatureBase(derived, body, recipient, parameters) {
  const digest = `sha-256=:${sha256(body).toString("base64")}:`;
  const fields = { "content-digest": digest, "content-type": TYPE, "p2p-recipient": hex(recipient) };
  const lines = Object.entries({ ...derived.before, ...fields }).map(([name, value]) => [`"${name}"`, value]);
  if (derived.request) lines.push(['"signature";req;key="sig1"', derived.request]);
  const input = `(${lines.map(([name]) => name).join(" ")})${parameters}`;
  const base = [...lines, ['"@signature-params"', input]].map((line) => line.join(": ")).join("\n");
  return { fields, input, base: Buffer.from(base) };
}

export function signedFields(key, derived, body, recipient, now = Date.now() / 1000, nonce = crypto.randomBytes(16)) {
  const created = Math.floor(now);
  const once = derived.request ? "" : `;expires=${created + 60};nonce="${hex(nonce)}"`;
  const parameters = `;created=${created}${once};keyid="${hex(key.public)}";alg="ed25519";tag="p2p-labeldp"`;
  const { fields, input, base } = signatureBase(derived, body, recipient, parameters);
  const signature = `sig1=:${crypto.sign(null, base, key.private).toString("base64")}:`;
  return { ...fields, "signature-input": `sig1=${input}`, signature, "content-length": body.length };
}

// Returns the id of the signer.
export function verifyFields(fields, derived, body, recipient) {
  const [, parameters, keyid] = fields["signature-input"].match(/\)(;.*keyid="([0-9a-f]{64})".*)$/);
  const [key, signature] = [Buffer.from(keyid, "hex"), Buffer.from(fields.signature.slice(6, -1), "base64")];
  if (!crypto.verify(null, signatureBase(derived, body, recipient, parameters).base, publicKey(ED25519, key), signature))
    throw new Error("the HTTP signature does not verify");
  return sha256(key);
}
