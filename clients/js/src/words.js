/**
 * Encodes commands as words (docs/internals/protocol/commands.md), and decodes their replies from
 * RESP3.
 */
const { constants, isUtf8 } = require('node:buffer');
const { ApexError, badArgument, errorOf, failure } = require('./errors.js');
const { checkDatabase, checkInteger, checkNames } = require('./options.js');
const { COMMAND, checkPayload, keyLength, putString, valueLength } = require('./requests.js');

/** @import * as Api from '../apex_kv.js' */
/** @import { Request } from './requests.js' */

const PROTOCOL = 3;
/** The `txt:` before a verbatim string. */
const FORMAT_BYTES = 4;

/** Error replies that the calls on ranges and leases report with a code of their own. */
const OWN_CODES = new Map([
  ['NOINDEX', 'NO_INDEX'],
  ['BUILDING', 'INDEX_BUILDING'],
  ['NOLEASE', 'LEASE_LOST'],
  ['WRONGTYPE', 'WRONG_TYPE'],
]);

/** @param {readonly Api.Word[]} words @returns {Api.Bytes[]} */
function bytesOf(words) {
  if (!Array.isArray(words) || words.length === 0) {
    throw badArgument("a command is a list of words, such as ['GET', 'key']");
  }
  return words.map((word) =>
    typeof word === 'number' || typeof word === 'bigint' ? String(word) : word,
  );
}

/**
 * Only the node knows which commands write. So all count as writes, unless the call is stale.
 * @param {readonly (readonly Api.Word[])[]} given
 * @param {{ conditions: readonly Api.RevisionCondition[], db: number, isStale: boolean }} how
 * @returns {Request}
 */
function encodeWords(given, { conditions, db, isStale }) {
  if (!Array.isArray(given) || given.length === 0 || !Array.isArray(conditions)) {
    throw badArgument('callAll takes a list of at least one command, and a list of conditions');
  }
  const commands = given.map(bytesOf);
  let length = 12 + 8 * commands.length;
  for (const condition of conditions) {
    checkNames(condition, ['key', 'is', 'revision', 'db']);
    length += 16 + keyLength(condition.key);
  }
  for (const words of commands) for (const word of words) length += 4 + valueLength(word);
  const payload = Buffer.allocUnsafe(checkPayload(length));
  let at = payload.writeUInt32BE(commands.length, payload.writeUInt32BE(conditions.length));
  at = putString(payload, at, '');
  for (const { key, revision, db: own = db } of conditions) {
    payload.set([checkDatabase(own), 0, 0, 0], at);
    at = payload.writeBigUInt64BE(BigInt(checkInteger('revision', revision)), at + 4);
    at = putString(payload, at, key);
  }
  for (const words of commands) {
    payload.set([db, PROTOCOL, 0, 0], at);
    at = payload.writeUInt32BE(words.length, at + 4);
    for (const word of words) at = putString(payload, at, word);
  }
  return { command: COMMAND.CALL, payload, isWrite: !isStale, key: commands[0]?.[1] ?? null };
}

/** Its methods throw a RangeError if the bytes are not RESP3. */
class RespReader {
  #at = 0;
  #bytes;
  #isRaw;
  /** False once a string was not UTF-8. */
  isText = true;

  /** @param {Buffer} bytes @param {boolean} isRaw */
  constructor(bytes, isRaw) {
    this.#bytes = bytes;
    this.#isRaw = isRaw;
  }

  all() {
    const replies = [];
    while (this.#at < this.#bytes.length) replies.push(this.#reply());
    return replies;
  }

  /** @returns {Api.Reply | Api.RawReply} */
  #reply() {
    const type = this.#bytes.toString('latin1', this.#at, ++this.#at);
    const line = this.#take(this.#bytes.indexOf('\r\n', this.#at) - this.#at).toString();
    switch (type) {
      case '+':
        return line;
      case '-':
        return errorOf(failure('COMMAND_FAILED', line));
      case '_':
        return null;
      case '#':
        return line === 't';
      case ':':
      case '(':
        return this.#isRaw || !Number.isSafeInteger(Number(line)) ? BigInt(line) : Number(line);
      case ',':
        return Number(line.replace('inf', 'Infinity'));
      case '$':
        return this.#bulk(this.#take(Number(line)));
      case '=':
        return this.#take(Number(line)).toString('utf8', FORMAT_BYTES);
      default:
        return /** @type {Api.Reply} */ (this.#aggregate(type, Number(line)));
    }
  }

  /** @param {string} type @param {number} length */
  #aggregate(type, length) {
    if (type === '%') return new Map(Array.from({ length }, () => [this.#reply(), this.#reply()]));
    if (type !== '*' && type !== '~') throw new RangeError(`a reply has the unknown type ${type}`);
    const items = Array.from({ length }, () => this.#reply());
    return type === '~' ? new Set(items) : items;
  }

  /** @param {Buffer} bytes */
  #bulk(bytes) {
    // A view would keep the whole chunk of replies in memory.
    if (this.#isRaw) return Buffer.from(bytes);
    this.isText &&= isUtf8(bytes);
    return bytes.toString();
  }

  /** Also skips the line's end. @param {number} length */
  #take(length) {
    const start = this.#at;
    this.#at += length + 2;
    if (length >= 0 && this.#at <= this.#bytes.length) {
      return this.#bytes.subarray(start, start + length);
    }
    throw new RangeError('a reply ends too early');
  }
}

/**
 * The replies of `count` commands. A call that the node refused as a whole has one error reply.
 * @param {Api.Result} result @param {number} count @param {boolean} isRaw
 */
function decodeReplies({ value, revision }, count, isRaw) {
  const outcome = revision === 0 ? 'not-applied' : 'applied';
  const reader = new RespReader(value, isRaw);
  /** @type {(Api.Reply | Api.RawReply)[]} */
  let replies = [];
  let cause;
  try {
    replies = reader.all();
  } catch (error) {
    cause = error;
  }
  if (!reader.isText) {
    throw errorOf(failure('NOT_TEXT', 'the reply is not UTF-8; pass { raw: true }', outcome));
  }
  if (replies.length === count) return replies;
  if (replies.length === 1 && replies[0] instanceof Error) throw replies[0];
  const code = revision === 0 ? 'MALFORMED' : 'APPLIED_RESULT_DROPPED';
  const message = 'the result cannot be read; upgrade this client';
  throw errorOf(failure(code, message, outcome), { cause });
}

/**
 * Throws an error reply. A script may have written before it failed.
 * @param {Api.Result} result @param {boolean} isRaw
 */
function decodeReply(result, isRaw) {
  const [reply] = decodeReplies(result, 1, isRaw);
  if (!(reply instanceof ApexError)) return reply;
  throw result.revision === 0 ? reply : errorOf(failure(reply.code, reply.detail, 'applied'));
}

/** @param {unknown} error */
function withOwnCode(error) {
  if (!(error instanceof ApexError) || error.code !== 'COMMAND_FAILED') return error;
  const [word = '', ...rest] = error.detail.split(' ');
  const code = OWN_CODES.get(word);
  return code === undefined ? error : errorOf(failure(code, rest.join(' ')));
}

/** The fields of a raw reply that is a map. @param {Api.RawReply} reply @returns {Record<string, Api.RawReply>} */
function fieldsOf(reply) {
  if (reply instanceof Map) return Object.fromEntries(reply);
  throw errorOf(failure('MALFORMED', 'the result cannot be read; upgrade this client'));
}

/** @param {Buffer} bytes */
function textOf(bytes) {
  if (bytes.length > constants.MAX_STRING_LENGTH) {
    const limit = `a JavaScript string has at most ${constants.MAX_STRING_LENGTH} characters`;
    throw errorOf(failure('NOT_TEXT', `${limit}; use getBytes`));
  }
  const text = bytes.toString();
  if (!text.includes('\ufffd') || isUtf8(bytes)) return text;
  throw errorOf(failure('NOT_TEXT', 'the bytes are not UTF-8; use getBytes or scanBytes'));
}

module.exports = { encodeWords, decodeReplies, decodeReply, fieldsOf, textOf, withOwnCode };
