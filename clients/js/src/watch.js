/**
 * The feed of a watch (docs/internals/protocol/watch.md). Each connection goes on from the last
 * cursor.
 */
const { badArgument, failure } = require('./errors.js');
const { checkNames } = require('./options.js');
const { NULL } = require('./pushes.js');
const { copyKey } = require('./requests.js');

/** @import * as Api from '../apex_kv.js' */
/** @import { Failure } from './errors.js' */
/** @import { Queue } from './queue.js' */
/** @import { Feed } from './subscriber.js' */
/**
 * Only a mirror gets a `synced`. It follows every write that was acknowledged before `asOf`.
 * @typedef {Api.Update | Api.Gap | { kind: 'synced', asOf: number }} WatchItem
 */

const ID = 'w';
const CURSOR = /^([0-9a-f]{8}:)?\d{1,16}(,\d{1,16})*$/;
const EVENT_LEAVES = 5;
/** A node that has just started has a short history, so one refusal of the cursor decides nothing. */
const REFUSALS_MAX = 3;
const REPORTED = ['FORBIDDEN', 'FEATURE_LEVEL_TOO_LOW', 'WATCH_DISABLED'];
const UNREADABLE = failure('UNAVAILABLE', 'the node sent a push that cannot be read');

/** @implements {Feed<WatchItem>} */
class WatchFeed {
  /** @type {Api.Operation} */
  operation = 'watch';
  noun = 'watch';
  hasProgress = true;
  isLive = false;
  #select;
  #watch;
  /** Empty: from now. */
  #cursor;
  /** Changes that wait for a cursor. @type {Api.Change[]} */
  #held = [];
  #refusals = 0;
  #gap = '';
  /** When the unanswered SYNC was sent. @type {number | null} */
  #askedAt = null;

  /** @param {Api.WatchTarget} target @param {number} db */
  constructor(target, db) {
    checkNames(target, ['key', 'prefix', 'after', 'values']);
    const { key, prefix, after = '', values } = target;
    const name = key ?? prefix;
    if (name === undefined || (key !== undefined && prefix !== undefined)) {
      throw badArgument('watch takes either a key or a prefix');
    }
    this.#cursor = String(after);
    if (after !== '' && !CURSOR.test(this.#cursor)) throw badArgument(`"${after}" is not a cursor`);
    this.#select = db === 0 ? [] : [['SELECT', `${db}`]];
    this.#watch = ['CHANGES', 'WATCH', ID, key === undefined ? 'PREFIX' : 'KEY', copyKey(name)];
    if (values === false) this.#watch.push('NOVALUES');
  }

  begin() {
    [this.isLive, this.#held, this.#askedAt] = [false, [], null];
    const after = this.#cursor === '' ? [] : ['AFTER', this.#cursor];
    return [...this.#select, [...this.#watch, ...after]];
  }

  /** The command that asks for a `synced`, unless one is on its way. */
  sync() {
    if (this.#askedAt !== null) return null;
    this.#askedAt = performance.now();
    return ['CHANGES', 'SYNC', ID];
  }

  /** @param {Buffer[]} strings @param {Queue<WatchItem>} items @returns {Failure | null} */
  pushed(strings, items) {
    const [word, , kind, first = '', second = ''] = strings.slice(0, 5).map(String);
    if (word !== 'watch' || first === '') return UNREADABLE;
    if (kind === 'end') return this.#ended(first, second);
    if (kind === 'start') {
      if (this.#gap !== '') items.push({ kind: 'gap', reason: this.#gap });
      [this.isLive, this.#cursor, this.#refusals, this.#gap] = [true, first, 0, ''];
    } else if (!this.isLive) return UNREADABLE;
    else if (kind === 'events') return this.#events(second, strings.slice(5), items);
    else if (kind === 'progress') {
      this.#cursor = first;
      items.push({ kind: 'update', changes: [], cursor: first });
    } else if (kind === 'synced' && this.#askedAt !== null) {
      items.push({ kind: 'synced', asOf: this.#askedAt });
      this.#askedAt = null;
    } else return UNREADABLE;
    return null;
  }

  lost() {}

  /** @param {string} cursor @param {Buffer[]} leaves @param {Queue<WatchItem>} items */
  #events(cursor, leaves, items) {
    if (leaves.length % EVENT_LEAVES !== 0) return UNREADABLE;
    for (let at = 0; at < leaves.length; at += EVENT_LEAVES) {
      const [kind, revision, key = NULL, type, value = NULL] = leaves.slice(at, at + EVENT_LEAVES);
      // A view would keep the whole chunk in memory.
      this.#held.push({
        kind: /** @type {Api.Change['kind']} */ (String(kind)),
        key: String(key),
        keyBytes: Buffer.from(key),
        value: value === NULL ? null : Buffer.from(value),
        revision: Number(String(revision)),
        type: type === NULL ? null : String(type),
      });
    }
    if (cursor === '') return null;
    items.push({ kind: 'update', changes: this.#held, cursor });
    [this.#held, this.#cursor] = [[], cursor];
    return null;
  }

  /** @param {string} code @param {string} message */
  #ended(code, message) {
    if (REPORTED.includes(code)) return failure(code, message);
    if ((code === 'COMPACTED' || code === 'BAD_CURSOR') && ++this.#refusals >= REFUSALS_MAX) {
      [this.#cursor, this.#gap] = ['', `${code} ${message}`];
    }
    return failure('UNAVAILABLE', `${code} ${message}`);
  }
}

module.exports = { WatchFeed };
