/**
 * A subscription or a watch: one subscriber after another. It works only while the program waits
 * for an item (clients/conformance/README.md).
 */
const { setTimeout: sleep } = require('node:timers/promises');
const { CANCELLED } = require('./calls.js');
const { Dialer } = require('./dialer.js');
const { errorOf, failure, named } = require('./errors.js');
const { Rejections } = require('./rejections.js');
const { Route } = require('./route.js');
const { Subscriber } = require('./subscriber.js');

/** @import * as Api from '../apex_kv.js' */
/** @import { Members } from './members.js' */
/** @import { Options } from './options.js' */
/** @import { Feed } from './subscriber.js' */

/** @template T @implements {Api.Subscription<T>} */
class Subscription {
  #options;
  #feed;
  #members;
  #route;
  #rejections;
  #dialer = new Dialer();
  /** @type {Subscriber<T> | null} */
  #subscriber = null;
  #closing = new AbortController();
  /** Calls of `next` take turns. @type {Promise<unknown>} */
  #turn = Promise.resolve();

  /** @param {Members} members @param {Options} options @param {Feed<T>} feed */
  constructor(members, options, feed) {
    this.#members = members;
    this.#options = options;
    this.#feed = feed;
    this.#route = new Route(members, options);
    this.#rejections = new Rejections(members.given);
  }

  /**
   * @template T @param {Members} members @param {Options} options @param {Feed<T>} feed
   * @param {Api.CallOptions} [call]
   */
  static async open(members, options, feed, { timeoutMs = options.timeoutMs, signal } = {}) {
    const subscription = new Subscription(members, options, feed);
    const close = () => subscription.close();
    signal?.addEventListener('abort', close);
    try {
      await subscription.#subscribe(timeoutMs);
    } finally {
      signal?.removeEventListener('abort', close);
    }
    if (signal?.aborted) throw errorOf(CANCELLED, { cause: signal.reason });
    return subscription;
  }

  next() {
    const item = this.#turn.then(() => this.#next());
    this.#turn = item.catch(() => {});
    return item.catch((error) => Promise.reject(named(error, this.#feed.operation)));
  }

  /** Sends a command if a connection is live. @param {() => Api.Bytes[] | null} command */
  send(command) {
    const words = this.#subscriber?.isLive && this.#subscriber.loss === null ? command() : null;
    if (words !== null) this.#subscriber?.send(words);
  }

  /** @returns {Promise<IteratorReturnResult<undefined>>} */
  async return() {
    this.close();
    return { done: true, value: undefined };
  }

  close() {
    this.#closing.abort();
    this.#subscriber?.close('it was closed');
  }

  [Symbol.asyncIterator]() {
    return this;
  }

  async [Symbol.asyncDispose]() {
    this.close();
  }

  /** @returns {Promise<IteratorResult<T, undefined>>} */
  async #next() {
    while (!this.#closing.signal.aborted) {
      const subscriber = this.#subscriber;
      if (subscriber === null) {
        await this.#subscribe(this.#options.timeoutMs);
        continue;
      }
      const value = subscriber.items.shift();
      if (value !== undefined) return { done: false, value };
      if (subscriber.loss === null) await subscriber.poll(Number.POSITIVE_INFINITY);
      else {
        this.#feed.lost(`lost ${subscriber.address}: ${subscriber.loss.message}`);
        this.#subscriber = null;
        this.#route.moveOn();
      }
    }
    return { done: true, value: undefined };
  }

  /** Returns with a live subscriber, or closed. @param {number} timeoutMs */
  async #subscribe(timeoutMs) {
    const { signal } = this.#closing;
    const deadline = performance.now() + timeoutMs;
    const leftMs = () => deadline - performance.now();
    /** @type {Map<string, string>} */
    const reasons = new Map();
    while (!signal.aborted && leftMs() > 0) {
      const address = this.#route.target;
      const shared = { dialer: this.#dialer, members: this.#members };
      const subscriber = new Subscriber(address, this.#options, shared, this.#feed);
      this.#subscriber = subscriber;
      while (!subscriber.isLive && subscriber.loss === null && leftMs() > 0) {
        await subscriber.poll(leftMs());
      }
      if (subscriber.isLive) {
        this.#route.served(false);
        this.#rejections.opened();
        this.#rejections.clear();
        return;
      }
      const cause = subscriber.loss;
      subscriber.close('the deadline passed');
      this.#subscriber = null;
      this.#route.moveOn();
      if (cause === null) break;
      reasons.set(address, `${address}: ${cause.message}`);
      const final = cause.code === 'FORBIDDEN' ? cause : this.#rejections.note(address, cause);
      const pauseMs = Math.max(0, Math.min(this.#route.nextPauseMs(), leftMs()));
      if (final !== null) throw errorOf(final);
      await sleep(pauseMs, null, { signal }).catch(() => {});
    }
    if (signal.aborted) return;
    const why = [...reasons.values()].join('; ') || 'no answer';
    const late = failure(
      'UNAVAILABLE',
      `no node took the ${this.#feed.noun} within ${timeoutMs} ms (${why})`,
    );
    throw errorOf(this.#rejections.latest ?? late);
  }
}

exports.Subscription = Subscription;
