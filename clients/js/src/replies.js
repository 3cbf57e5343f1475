/** Cuts a stream into replies and decodes them (docs/internals/protocol/wire.md). */
const { HEADER_BYTES, MAGIC } = require('./requests.js');

/** @import { Metrics, Outcome, Status } from '../apex_kv.js' */
/** @import { Failure } from './errors.js' */

/**
 * @typedef {{ kind: 'result', seq: number, status: Status, revision: number, staleMs: number,
 *   value: Buffer }} Result
 * @typedef {Result
 *   | { kind: 'failure', seq: number } & Failure
 *   | { kind: 'redirect', seq: number, address: string }
 *   | { kind: 'metrics', seq: number, metrics: Metrics }
 *   | { kind: 'welcome', seq: number, features: number, groups: number, rules: string }
 *   | { kind: 'pong', seq: number }} Reply
 */

/** @type {readonly Status[]} */
const STATUSES = ['OK', 'VALUE', 'NOT_FOUND', 'CONDITION_FAILED'];
/** @type {readonly Outcome[]} */
const OUTCOMES = ['not-applied', 'unknown', 'applied'];
const PAYLOAD_BYTES_MAX = 528 * 1024 * 1024;
const STALE_UNKNOWN = 0xffff_ffff;
const EMPTY = Buffer.alloc(0);

/** Reads the fields of a payload. It throws a RangeError at the end. */
class Reader {
  /** @param {Buffer} bytes */
  constructor(bytes, at = 0, end = bytes.length) {
    this.bytes = bytes;
    this.at = at;
    this.end = end;
  }

  /** Returns the position of the skipped bytes. @param {number} length */
  skip(length) {
    if (this.at + length > this.end) throw new RangeError('a reply ends too early');
    this.at += length;
    return this.at - length;
  }

  u32() {
    return this.bytes.readUInt32BE(this.skip(4));
  }

  u64() {
    return this.u32() * 2 ** 32 + this.u32();
  }

  /** A view, not a copy. */
  string() {
    const length = this.u32();
    return length === 0 ? EMPTY : this.bytes.subarray(this.skip(length), this.at);
  }
}

class ReplyParser {
  /** @type {Buffer[]} */
  #chunks = [];
  #length = 0;
  /** The chunks are joined only when this many bytes have arrived. */
  #needed = HEADER_BYTES;

  /**
   * Appends the complete replies to `replies`. Throws a RangeError if the bytes are not replies.
   * @param {Buffer} chunk @param {Reply[]} replies
   */
  receive(chunk, replies) {
    this.#chunks.push(chunk);
    this.#length += chunk.length;
    if (this.#length < this.#needed) return;
    const bytes = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks);
    let at = 0;
    for (; ; at += this.#needed) {
      this.#needed = HEADER_BYTES;
      if (bytes.length - at < HEADER_BYTES) break;
      const length = bytes.readUInt32BE(at + 8);
      if (bytes.readUInt32BE(at) !== MAGIC || length > PAYLOAD_BYTES_MAX) {
        throw new RangeError('the server does not speak this protocol');
      }
      this.#needed += length;
      if (bytes.length - at < this.#needed) break;
      const reader = new Reader(bytes, at + HEADER_BYTES, at + this.#needed);
      replies.push(decode(bytes.readUInt8(at + 4), bytes.readUInt32BE(at + 12), reader));
    }
    this.#length = bytes.length - at;
    this.#chunks = this.#length === 0 ? [] : [bytes.subarray(at)];
  }
}

/**
 * The client asks for typed replies. It gets a plain ERROR only before the node closes.
 * @param {number} command @param {number} seq @param {Reader} reader @returns {Reply}
 */
function decode(command, seq, reader) {
  switch (command) {
    case 0x31:
      return decodeResult(seq, reader);
    case 0x32: {
      const outcome = OUTCOMES[reader.u32() >>> 24] ?? 'unknown';
      const retryAfterMs = reader.u32();
      const code = reader.string().toString();
      const message = reader.string().toString();
      return { kind: 'failure', seq, code, message, outcome, retryAfterMs };
    }
    case 0x13: {
      const [code = '', ...words] = reader.string().toString().split(' ');
      const message = words.join(' ');
      return { kind: 'failure', seq, code, message, outcome: 'unknown', retryAfterMs: 0 };
    }
    case 0x14:
      return { kind: 'redirect', seq, address: reader.string().toString() };
    case 0x15:
      return { kind: 'pong', seq };
    case 0x16: {
      const counts = { ops_get: reader.u64(), ops_put: reader.u64() };
      const metrics = { ...counts, p99_get_us: reader.u64(), p99_put_us: reader.u64() };
      return { kind: 'metrics', seq, metrics };
    }
    case 0x30: {
      const groups = (reader.u32() >>> 16) & 0xff;
      const features = reader.u32();
      reader.skip(12);
      reader.string();
      if (reader.at === reader.end) return { kind: 'welcome', seq, features, groups, rules: '' };
      // With spread prefixes, the number of groups is in the second lowest byte.
      const word = reader.u32();
      return {
        kind: 'welcome',
        seq,
        features,
        groups: (word | (word >>> 8)) & 0xff,
        rules: `${reader.string()}`,
      };
    }
    default:
      throw new RangeError(`the server sent the unknown reply ${command}`);
  }
}

/** @param {number} seq @param {Reader} reader @returns {Result} */
function decodeResult(seq, reader) {
  const status = STATUSES[reader.u32() >>> 24];
  if (status === undefined) throw new RangeError('the server sent an unknown status');
  const age = reader.u32();
  const staleMs = age === STALE_UNKNOWN ? Number.POSITIVE_INFINITY : age;
  return { kind: 'result', seq, status, staleMs, revision: reader.u64(), value: reader.string() };
}

exports.Reader = Reader;
exports.ReplyParser = ReplyParser;
