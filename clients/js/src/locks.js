/** Gets a lease, and reads or follows its holder. Waiting is a watch of the lease's key. */
const { randomUUID } = require('node:crypto');
const { setTimeout: sleep } = require('node:timers/promises');
const { CANCELLED } = require('./calls.js');
const { badArgument, errorOf, hasCode } = require('./errors.js');
const { grantWords, Lease, RENEW_AFTER } = require('./lease.js');
const { checkDuration, DURATION_MS_MAX } = require('./options.js');
const { COMMAND, copyKey, valueLength } = require('./requests.js');
const { WatchFeed } = require('./watch.js');
const { fieldsOf } = require('./words.js');

/** @import * as Api from '../apex_kv.js' */
/** @import { Pool } from './pool.js' */
/** @import { Subscription } from './subscription.js' */
/** @import { WatchItem } from './watch.js' */

const TTL_MS = 15_000;
const GRANTS_MAX = 3;
const RETRY_AFTER_MS = 250;
/** A waiter outlasts these. @type {Api.ErrorCode[]} */
const PASSING = [
  'UNAVAILABLE',
  'NO_LEADER',
  'NOT_LEADER',
  'QUORUM_LOST',
  'OVERLOADED',
  'UNCERTAIN',
  'SESSION_EXPIRED',
  'RESTORING',
];

/** One name, with the options of the call that is about it. */
class Lock {
  #pool;
  #name;
  #call;

  /** @param {Pool} pool @param {Api.Bytes} name @param {Api.ReadOptions} [options] */
  constructor(pool, name, options) {
    this.#pool = pool;
    this.#name = copyKey(name);
    this.#call = { ...options, db: pool.databaseOf(options) };
  }

  /** Null if it is still held by another after `waitMs`. @param {Api.LeaseTerms} given @param {number} waitMs */
  async acquire({ ttlMs = TTL_MS, value = '' }, waitMs) {
    if (typeof waitMs !== 'number' || !(waitMs >= 0)) throw badArgument('waitMs must be 0 or more');
    const until = performance.now() + waitMs;
    valueLength(value);
    const [name, bytes, owner] = [this.#name, Buffer.from(value), randomUUID()];
    const terms = {
      name,
      owner,
      ttlMs: Math.ceil(checkDuration('ttlMs', ttlMs)),
      db: this.#call.db,
    };
    const grant = async () => {
      for (let grants = 1; ; grants++) {
        const sentAt = performance.now();
        const token = await this.#pool.ask('lock', grantWords(terms, bytes), this.#call);
        if (token === null) return undefined;
        // A grant that waited for a failover has used up its time. Repeating it renews it.
        if (grants < GRANTS_MAX && performance.now() - sentAt > RENEW_AFTER * ttlMs) continue;
        return new Lease(this.#pool, terms, { token: Number(token), sentAt });
      }
    };
    return (await grant()) ?? (await this.#wait(grant, (it) => it.type !== 'lease', until)) ?? null;
  }

  /** @returns {Promise<Api.Holder | null>} */
  async holder() {
    const words = ['LEASE', 'INFO', this.#name];
    const reply = await this.#pool.ask('holder', words, this.#call, COMMAND.READ_CALL);
    if (reply === null) return null;
    const { token, value } = fieldsOf(reply);
    return { token: Number(token), value: /** @type {Buffer} */ (value) };
  }

  async *observe() {
    let known = await this.holder();
    const other = async () => {
      const it = await this.holder();
      const isSame =
        it && known ? it.token === known.token && it.value.equals(known.value) : it === known;
      return isSame ? undefined : it;
    };
    for (;;) {
      yield known;
      known = (await this.#wait(other, () => true, Number.POSITIVE_INFINITY)) ?? null;
    }
  }

  /**
   * Repeats `attempt` after each change that `matters`, until it gives a result or the time is up.
   * @template T @param {() => Promise<T | undefined>} attempt
   * @param {(change: Api.Change) => boolean} matters @param {number} until
   */
  async #wait(attempt, matters, until) {
    const { db, signal } = this.#call;
    const leftMs = () => until - performance.now();
    /** @type {Subscription<WatchItem> | undefined} */
    let watch;
    const close = () => watch?.close();
    const timer = leftMs() < DURATION_MS_MAX ? setTimeout(close, Math.max(0, leftMs())) : undefined;
    signal?.addEventListener('abort', close);
    try {
      for (let isDue = true; leftMs() > 0 && !signal?.aborted;) {
        try {
          const timeoutMs = Math.max(1, Math.min(this.#pool.timeoutOf(this.#call), leftMs()));
          const feed = new WatchFeed({ key: this.#name, values: false }, db);
          watch ??= await this.#pool.listen(feed, { timeoutMs, signal });
          const result = isDue ? await attempt() : undefined;
          if (result !== undefined) return result;
          isDue = false;
          const { value: item } = await watch.next();
          if (item === undefined) break;
          isDue = item.kind !== 'update' || item.changes.some(matters) || this.#pool.isClosed;
        } catch (error) {
          if (!hasCode(error, ...PASSING)) throw error;
          isDue = true;
          await sleep(Math.max(0, Math.min(RETRY_AFTER_MS, leftMs())));
        }
      }
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener('abort', close);
      close();
    }
    if (signal?.aborted) throw errorOf(CANCELLED, { cause: signal.reason });
    return undefined;
  }
}

/** A name that no other lease has. @param {Api.Bytes} prefix */
function uniqueName(prefix) {
  return Buffer.concat([copyKey(prefix), Buffer.from(randomUUID())]);
}

module.exports = { Lock, uniqueName };
