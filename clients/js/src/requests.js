/**
 * Encodes requests (docs/internals/protocol/wire.md). A payload is built once; each attempt frames
 * it.
 */
const { badArgument, errorOf, failure } = require('./errors.js');

/** @import { Bytes } from '../apex_kv.js' */

const MAGIC = 0xa9ecbd10;
const HEADER_BYTES = 16;
const SESSION_BYTES = 24;
const ABSENT = 0xffff_ffff;
const KEY_BYTES_MAX = 64 * 1024;
const VALUE_BYTES_MAX = 512 * 1024 * 1024;
/** The longest string, and the rest of its request. The node checks all lower limits. */
const PAYLOAD_BYTES_MAX = VALUE_BYTES_MAX + 16 * 1024 * 1024 - 64;

const COMMAND = {
  GET: 0x01,
  PUT: 0x02,
  DEL: 0x03,
  PING: 0x04,
  METRICS: 0x05,
  HELLO: 0x20,
  OPEN_SESSION: 0x21,
  CLOSE_SESSION: 0x22,
  COMPARE_AND_SWAP: 0x23,
  INCREMENT: 0x24,
  APPEND: 0x25,
  TRANSACTION: 0x26,
  READ: 0x27,
  CALL: 0x28,
  READ_CALL: 0x29,
  AUTH: 0x2a,
};
const FLAG = { SESSION: 1, STALE: 2, REDIRECT: 4 };
/** The upper four bits of the flags are the database. */
const DATABASE_SHIFT = 4;

/**
 * @typedef {object} Request
 * @property {number} command
 * @property {Buffer} payload
 * @property {boolean} isWrite
 * @property {Bytes | null} key selects the lane
 *
 * @typedef {object} Frame one attempt of a request
 * @property {number} command
 * @property {number} flags
 * @property {number} seq
 * @property {Buffer} payload
 * @property {number} session these three count only with the flag SESSION
 * @property {number} sequence
 * @property {number} floor
 */

const EMPTY = Buffer.alloc(0);

/** @param {string} name @param {Bytes} bytes */
function lengthOf(name, bytes) {
  if (typeof bytes === 'string') {
    // UTF-8 would turn every lone surrogate into U+FFFD, and so two keys into one.
    if (bytes.isWellFormed()) return Buffer.byteLength(bytes);
    throw badArgument(`the ${name} has a lone surrogate; pass well-formed text, or bytes`);
  }
  if (bytes instanceof Uint8Array) return bytes.length;
  const type = bytes === null ? 'null' : typeof bytes;
  throw badArgument(`the ${name} must be a string or a Uint8Array, not ${type}`);
}

/** @param {Bytes} key */
function keyLength(key) {
  const length = lengthOf('key', key);
  if (length <= KEY_BYTES_MAX) return length;
  throw errorOf(failure('KEY_TOO_LARGE', `the key has ${length} bytes; the limit is 64 KiB`));
}

/** For a key that is used later, when the caller may have reused its bytes. @param {Bytes} key */
function copyKey(key) {
  keyLength(key);
  return Buffer.from(key);
}

/** @param {Bytes} value */
function valueLength(value) {
  const length = lengthOf('value', value);
  if (length <= VALUE_BYTES_MAX) return length;
  throw errorOf(failure('VALUE_TOO_LARGE', `the value has ${length} bytes; the limit is 512 MiB`));
}

/** @param {number} length of a transaction's payload */
function checkPayload(length) {
  if (length <= PAYLOAD_BYTES_MAX) return length;
  const message = `the transaction has ${length} bytes; the limit is 528 MiB`;
  throw errorOf(failure('TRANSACTION_TOO_LARGE', message));
}

/** Returns the position after the string. @param {Buffer} to @param {number} at @param {Bytes} bytes */
function putString(to, at, bytes) {
  let length = bytes.length;
  if (typeof bytes === 'string') length = to.write(bytes, at + 4);
  else to.set(bytes, at + 4);
  return to.writeUInt32BE(length, at) + length;
}

/** @param {Buffer} to @param {number} at @param {number} value from 0 to 2^53 − 1 */
function putU64(to, at, value) {
  to.writeUInt32BE(Math.floor(value / 2 ** 32), at);
  return to.writeUInt32BE(value >>> 0, at + 4);
}

/** @param {number} command */
function isCall(command) {
  return command === COMMAND.CALL || command === COMMAND.READ_CALL;
}

/** @param {number} command @returns {Request} */
function bare(command) {
  return { command, payload: EMPTY, isWrite: false, key: null };
}

/** @param {number} command @param {Bytes} key @returns {Request} */
function withKey(command, key) {
  const payload = Buffer.allocUnsafe(4 + keyLength(key));
  putString(payload, 0, key);
  return { command, payload, isWrite: command !== COMMAND.GET, key };
}

/** @param {number} command @param {Bytes} key @param {Bytes} value @returns {Request} */
function withValue(command, key, value) {
  const payload = Buffer.allocUnsafe(8 + keyLength(key) + valueLength(value));
  putString(payload, putString(payload, 0, key), value);
  return { command, payload, isWrite: true, key };
}

/** @param {Bytes} key @param {Bytes | null} expected @param {Bytes} value @returns {Request} */
function swap(key, expected, value) {
  const expectedBytes = expected === null ? 0 : valueLength(expected);
  const payload = Buffer.allocUnsafe(12 + keyLength(key) + expectedBytes + valueLength(value));
  let at = putString(payload, 0, key);
  at = expected === null ? payload.writeUInt32BE(ABSENT, at) : putString(payload, at, expected);
  putString(payload, at, value);
  return { command: COMMAND.COMPARE_AND_SWAP, payload, isWrite: true, key };
}

/** @param {number} features @param {string} name @returns {Request} */
function hello(features, name) {
  const payload = Buffer.alloc(12 + Buffer.byteLength(name));
  payload.set([0, 2, 2, 0]);
  putString(payload, payload.writeUInt32BE(features, 4), name);
  return { ...bare(COMMAND.HELLO), payload };
}

/** @param {{ user: string, password: Buffer }} login @returns {Request} */
function auth({ user, password }) {
  const payload = Buffer.alloc(8 + Buffer.byteLength(user) + password.length);
  putString(payload, putString(payload, 0, user), password);
  return { ...bare(COMMAND.AUTH), payload };
}

/** @param {Frame} frame */
function frameLength({ flags, payload }) {
  return HEADER_BYTES + (flags & FLAG.SESSION ? SESSION_BYTES : 0) + payload.length;
}

/** @param {readonly Frame[]} frames @param {number} [omitted] the length of the last payload, to leave it out */
function encodeFrames(frames, omitted = 0) {
  let length = -omitted;
  for (const frame of frames) length += frameLength(frame);
  const to = Buffer.allocUnsafe(length);
  let at = 0;
  for (const frame of frames) {
    to.writeUInt32BE(MAGIC, at);
    to.writeUInt32BE(frame.command * 2 ** 24 + frame.flags * 2 ** 16, at + 4);
    to.writeUInt32BE(frameLength(frame) - HEADER_BYTES, at + 8);
    at = to.writeUInt32BE(frame.seq, at + 12);
    if (frame.flags & FLAG.SESSION) {
      at = putU64(to, putU64(to, putU64(to, at, frame.session), frame.sequence), frame.floor);
    }
    if (at < length) to.set(frame.payload, at);
    at += frame.payload.length;
  }
  return to;
}

module.exports = {
  MAGIC,
  HEADER_BYTES,
  COMMAND,
  FLAG,
  DATABASE_SHIFT,
  checkPayload,
  copyKey,
  keyLength,
  valueLength,
  putString,
  isCall,
  bare,
  withKey,
  withValue,
  swap,
  hello,
  auth,
  encodeFrames,
};
