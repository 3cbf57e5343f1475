/**
 * A lease that is held: it renews itself, and guards writes. docs/develop/locks.md has its rules.
 */
const { setTimeout: sleep } = require('node:timers/promises');
const { ApexError, badArgument, errorOf, failure, hasCode } = require('./errors.js');
const { split } = require('./pool.js');
const { decodeReplies, withOwnCode } = require('./words.js');

/** @import * as Api from '../apex_kv.js' */
/** @import { Pool } from './pool.js' */
/** @typedef {{ name: Buffer, owner: string, ttlMs: number, db: number }} Terms */

/** Shares of the time to live, counted from before the last renewal that succeeded. */
const RENEW_AFTER = 1 / 3;
const TRUST_FOR = 4 / 5;
const RETRY_AFTER_MS = 100;

/** @param {Terms} terms @param {Api.Bytes} value */
function grantWords({ name, owner, ttlMs }, value) {
  return ['LEASE', 'GRANT', name, ttlMs, 'OWNER', owner, 'VALUE', value];
}

/** @param {number} ms @param {AbortSignal} signal */
const pause = (ms, signal) => sleep(Math.max(0, ms), null, { signal }).catch(() => {});

/** @implements {Api.Lease} */
class Lease {
  #pool;
  #terms;
  #renewedAt;
  /** Aborts when the trust ends. A renewal that then succeeds replaces it. */
  #trust = new AbortController();
  /** Aborts when the lease has ended for good. */
  #life = new AbortController();
  /** The program has the signal of `#trust`, or has seen it aborted. */
  #isWatched = false;
  /** It is alive again, but the program knows only of its loss and may have left it. */
  #isUnclaimed = false;
  /** @type {NodeJS.Timeout | undefined} */
  #timer;
  /** Why the latest renewal failed. */
  #trouble = '';

  /** @param {Pool} pool @param {Terms} terms @param {{ token: number, sentAt: number }} grant */
  constructor(pool, terms, { token, sentAt }) {
    this.name = String(terms.name);
    this.token = token;
    this.#pool = pool;
    this.#terms = terms;
    this.#renewedAt = sentAt;
    this.#expire();
    this.#renew();
  }

  get signal() {
    this.#claim();
    this.#isWatched = true;
    return this.#trust.signal;
  }

  /** It reads the clock: after a pause of the process, the timer may not have fired yet. */
  get isHeld() {
    return this.#claim();
  }

  async regained() {
    const { signal } = this.#life;
    while (!this.#claim() && !signal.aborted) await pause(RETRY_AFTER_MS, signal);
    return !signal.aborted;
  }

  /** @type {Api.Lease['put']} */
  async put(key, value, options) {
    await this.call(['SET', key, value], options);
  }

  /** @type {Api.Lease['attach']} */
  async attach(key, value, options) {
    await this.#one(this.#words('ATTACH', 1, key), ['SET', key, value], options);
  }

  /** @type {Api.Lease['setValue']} */
  async setValue(value, options) {
    await this.call(grantWords(this.#terms, value), options);
  }

  /**
   * @template {boolean} [Raw=false]
   * @param {readonly Api.Word[]} words @param {Api.GuardedOptions<Raw>} [options]
   */
  async call(words, options) {
    return await this.#one(this.#words('GUARD'), words, options);
  }

  /**
   * @template {boolean} [Raw=false]
   * @param {readonly (readonly Api.Word[])[]} commands @param {Api.GuardedOptions<Raw>} [options]
   */
  async callAll(commands, options) {
    if (!Array.isArray(commands)) throw badArgument('callAll takes a list of commands');
    return (await this.#guarded([this.#words('GUARD'), ...commands], options)).replies;
  }

  async release() {
    const [wasHeld, timeoutMs] = [this.#isTrusted(), Math.max(1, this.#leftMs())];
    this.#end('it was released');
    if (!wasHeld) return false;
    try {
      await this.#pool.ask('release', this.#words('REVOKE'), { db: this.#terms.db, timeoutMs });
      return true;
    } catch (error) {
      if (hasCode(error, 'LEASE_LOST')) return false;
      throw error;
    }
  }

  async [Symbol.asyncDispose]() {
    await this.release();
  }

  /**
   * @template {boolean} Raw
   * @param {Api.Word[]} guard @param {readonly Api.Word[]} words
   * @param {Api.GuardedOptions<Raw> | undefined} options
   */
  async #one(guard, words, options) {
    const { replies, revision } = await this.#guarded([guard, words], options);
    const reply = /** @type {Api.ReplyOf<Raw>} */ (replies[0]);
    if (!(reply instanceof ApexError)) return reply;
    // A script may have written before it failed.
    throw revision === 0 ? reply : errorOf(failure(reply.code, reply.detail, 'applied'));
  }

  /**
   * @template {boolean} Raw
   * @param {(readonly Api.Word[])[]} commands the guard comes first
   * @param {Api.GuardedOptions<Raw> | undefined} options
   */
  async #guarded(commands, options) {
    if (!this.isHeld) throw this.#error(this.#trust.signal.reason.detail);
    const [own, call] = split(options, ['raw']);
    const result = await this.#pool.callWords('guarded', commands, { ...call, db: this.#terms.db });
    const [verdict, ...rest] = decodeReplies(result, commands.length, own?.raw === true);
    const replies = /** @type {Api.ReplyOf<Raw>[]} */ (rest);
    if (!(verdict instanceof ApexError)) return { replies, revision: result.revision };
    if (!hasCode(withOwnCode(verdict), 'LEASE_LOST')) throw verdict;
    this.#end('the cluster no longer has it');
    throw this.#error(this.#trust.signal.reason.detail);
  }

  async #renew() {
    const { signal } = this.#life;
    const { ttlMs, db } = this.#terms;
    let waitMs = this.#renewedAt + RENEW_AFTER * ttlMs - performance.now();
    for (;;) {
      await pause(waitMs, signal);
      const isTrusted = this.#isTrusted();
      if (signal.aborted) return;
      waitMs = RETRY_AFTER_MS;
      if (this.#isUnclaimed) continue;
      const sentAt = performance.now();
      try {
        const timeoutMs = Math.max(1, isTrusted ? this.#leftMs() : TRUST_FOR * ttlMs);
        await this.#pool.ask('renew', this.#words('RENEW', ttlMs), { db, timeoutMs });
        this.#noteRenewal(sentAt);
        waitMs = sentAt + RENEW_AFTER * ttlMs - performance.now();
      } catch (error) {
        if (hasCode(error, 'LEASE_LOST')) this.#end('the cluster no longer has it');
        if (hasCode(error, 'CLOSED')) this.#end('the client is closed');
        this.#trouble = ` (${/** @type {Error} */ (error).message})`;
      }
    }
  }

  /** @param {number} sentAt */
  #noteRenewal(sentAt) {
    const wasTrusted = this.#isTrusted();
    // The renewal that ends an outage may have waited so long that hardly any trust is left.
    // If the next one is already due, the program is told only after that one.
    const withinMs = (this.#trouble === '' ? TRUST_FOR : RENEW_AFTER) * this.#terms.ttlMs;
    [this.#renewedAt, this.#trouble] = [sentAt, ''];
    if (wasTrusted || this.#life.signal.aborted || performance.now() - sentAt >= withinMs) return;
    this.#trust = new AbortController();
    [this.#isUnclaimed, this.#isWatched] = [this.#isWatched, false];
    this.#expire();
  }

  /** Whether it is held, for an answer to the program. */
  #claim() {
    const isTrusted = this.#isTrusted();
    if (isTrusted) this.#isUnclaimed = false;
    else this.#isWatched = true;
    return isTrusted;
  }

  #isTrusted() {
    if (!this.#trust.signal.aborted && this.#leftMs() <= 0) {
      if (this.#isUnclaimed) this.#end('it was not used after an outage');
      else this.#distrust(`no renewal succeeded in time${this.#trouble}`);
    }
    return !this.#trust.signal.aborted;
  }

  #expire() {
    if (!this.#isTrusted()) return;
    this.#timer = setTimeout(() => this.#expire(), Math.max(1, this.#leftMs()));
  }

  #leftMs() {
    return this.#renewedAt + TRUST_FOR * this.#terms.ttlMs - performance.now();
  }

  /** @param {string} verb @param {Api.Word[]} rest */
  #words(verb, ...rest) {
    return ['LEASE', verb, this.#terms.name, this.token, ...rest];
  }

  /** @param {string} reason */
  #end(reason) {
    this.#life.abort();
    this.#distrust(reason);
  }

  /** @param {string} reason */
  #distrust(reason) {
    clearTimeout(this.#timer);
    this.#trust.abort(this.#error(`the lease ${this.name} has ended: ${reason}`));
  }

  /** @param {string} message */
  #error(message) {
    return errorOf(failure('LEASE_LOST', message));
  }
}

module.exports = { Lease, RENEW_AFTER, grantWords };
