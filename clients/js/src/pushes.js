/** The bytes of a subscriber's connection, which speaks RESP3. */
const { failure } = require('./errors.js');

/** @import { Bytes } from '../apex_kv.js' */
/** @typedef {{ type: string, strings: Buffer[] }} Value `strings` has the leaves, at any depth */

/** The leaf of a null. Only its identity tells it from an empty string. */
const NULL = Buffer.alloc(0);
const VALUE_BYTES_MAX = 528 * 1024 * 1024;
/** @type {[RegExp, string][]} */
const CODES = [
  [/^NOAUTH/, 'AUTH_REQUIRED'],
  [/^WRONGPASS/, 'AUTH_FAILED'],
  [/^NOPERM/, 'FORBIDDEN'],
  [/^DENIED/, 'PROTECTED_MODE'],
  [/^TLS_REQUIRED/, 'TLS_REQUIRED'],
  [/^TLS_FAILED/, 'TLS_FAILED'],
  [/FEATURE_LEVEL_TOO_LOW|^ERR unknown command/, 'FEATURE_LEVEL_TOO_LOW'],
];

/** @param {readonly Bytes[]} words */
function encodeCommand(words) {
  const parts = words.flatMap((word) => [`$${Buffer.byteLength(word)}\r\n`, word, '\r\n']);
  return Buffer.concat([`*${words.length}\r\n`, ...parts].map((part) => Buffer.from(part)));
}

/** @param {string} address @param {string} text of an error reply */
function refusalOf(address, text) {
  const code = CODES.find(([pattern]) => pattern.test(text))?.[1];
  return code === undefined ? failure('UNAVAILABLE', text) : failure(code, `${address}: ${text}`);
}

class PushParser {
  /** @type {Buffer[]} */
  #chunks = [];
  #length = 0;
  /** The chunks are joined only when this many bytes have arrived. */
  #needed = 0;

  /** Yields the complete values. Throws a RangeError if the bytes are not RESP. @param {Buffer} chunk */
  *receive(chunk) {
    this.#chunks.push(chunk);
    this.#length += chunk.length;
    if (this.#length < this.#needed) return;
    let bytes = Buffer.concat(this.#chunks);
    for (let value = read(bytes); ; value = read(bytes)) {
      this.#needed = value.end;
      if (value.end > VALUE_BYTES_MAX) throw new RangeError('a reply is too large');
      if (value.end > bytes.length) break;
      bytes = bytes.subarray(value.end);
      yield value;
    }
    this.#chunks = [bytes];
    this.#length = bytes.length;
  }
}

/** The first value. It is incomplete if it ends beyond the bytes. @param {Buffer} bytes */
function read(bytes) {
  const value = {
    type: bytes.toString('latin1', 0, 1),
    strings: /** @type {Buffer[]} */ ([]),
    end: 0,
  };
  for (let left = 1; left > 0; left--) {
    const lineEnd = bytes.indexOf('\r\n', value.end);
    if (lineEnd < 0) return { ...value, end: Math.max(value.end, bytes.length + 1) };
    const type = bytes.toString('latin1', value.end, value.end + 1);
    const line = bytes.subarray(value.end + 1, lineEnd);
    value.end = lineEnd + 2;
    if ('+-:_,#('.includes(type)) value.strings.push(type === '_' ? NULL : line);
    else if (!'$=*>~%'.includes(type) || !/^\d+$/.test(`${line}`)) {
      throw new RangeError('the server does not speak RESP3');
    } else if (type === '$' || type === '=') {
      value.strings.push(bytes.subarray(value.end, value.end + Number(line)));
      value.end += Number(line) + 2;
    } else left += Number(line) * (type === '%' ? 2 : 1);
  }
  return value;
}

/** The leaves of one whole value; none if it is not RESP. @param {Buffer} bytes */
function leavesOf(bytes) {
  try {
    return read(bytes).strings;
  } catch {
    return [];
  }
}

module.exports = { NULL, PushParser, encodeCommand, leavesOf, refusalOf };
