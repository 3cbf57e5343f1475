/**
 * A subscription: one subscriber after another, with a gap between them. It works only while the
 * program waits for a message (clients/conformance/README.md).
 */
const { setTimeout: sleep } = require('node:timers/promises');
const { CANCELLED } = require('./calls.js');
const { Dialer } = require('./dialer.js');
const { badArgument, errorOf, failure, named } = require('./errors.js');
const { checkNames } = require('./options.js');
const { Rejections } = require('./rejections.js');
const { keyLength } = require('./requests.js');
const { Route } = require('./route.js');
const { Subscriber } = require('./subscriber.js');

/** @import * as Api from '../apex_kv.js' */
/** @import { Members } from './members.js' */
/** @import { Options } from './options.js' */
/** @import { Topics } from './subscriber.js' */

/** @implements {Api.Subscription} */
class Subscription {
  #options;
  #topics;
  #members;
  #route;
  #rejections;
  #dialer = new Dialer();
  /** @type {Subscriber | null} */
  #subscriber = null;
  /** Why messages may have been missed, until the program is told. */
  #gap = '';
  #closing = new AbortController();
  /** Calls of `next` take turns. @type {Promise<unknown>} */
  #turn = Promise.resolve();

  /** @param {Members} members @param {Options} options @param {Topics} topics */
  constructor(members, options, topics) {
    this.#members = members;
    this.#options = options;
    this.#topics = topics;
    this.#route = new Route(members, options);
    this.#rejections = new Rejections(members.given);
  }

  /**
   * @param {Members} members @param {Options} options @param {Api.Topics} topics
   * @param {Api.CallOptions} [call]
   */
  static async open(members, options, topics, { timeoutMs = options.timeoutMs, signal } = {}) {
    const subscription = new Subscription(members, options, checkTopics(topics));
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
    return item.catch((error) => Promise.reject(named(error, 'subscribe')));
  }

  /** @returns {Promise<IteratorReturnResult<undefined>>} */
  async return() {
    this.close();
    return { done: true, value: undefined };
  }

  close() {
    this.#closing.abort();
    this.#subscriber?.close('the subscription was closed');
  }

  [Symbol.asyncIterator]() {
    return this;
  }

  async [Symbol.asyncDispose]() {
    this.close();
  }

  /** @returns {Promise<IteratorResult<Api.Message | Api.Gap, undefined>>} */
  async #next() {
    while (!this.#closing.signal.aborted) {
      const subscriber = this.#subscriber;
      if (subscriber === null) {
        await this.#subscribe(this.#options.timeoutMs);
        continue;
      }
      const reason = this.#gap;
      this.#gap = '';
      const value = reason === '' ? subscriber.messages.shift() : gapOf(reason);
      if (value !== undefined) return { done: false, value };
      if (subscriber.loss === null) await subscriber.poll(Number.POSITIVE_INFINITY);
      else {
        this.#gap = `lost ${subscriber.address}: ${subscriber.loss.message}`;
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
      const subscriber = new Subscriber(address, this.#options, shared, this.#topics);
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
      `no node took the subscription within ${timeoutMs} ms (${why})`,
    );
    throw errorOf(this.#rejections.latest ?? late);
  }
}

/** @param {string} reason @returns {Api.Gap} */
function gapOf(reason) {
  return { kind: 'gap', reason };
}

/** @param {Api.Topics} given @returns {Topics} */
function checkTopics(given) {
  checkNames(given, ['channels', 'patterns']);
  const { channels = [], patterns = [] } = given;
  if (
    !Array.isArray(channels) ||
    !Array.isArray(patterns) ||
    channels.length + patterns.length === 0
  ) {
    throw badArgument('subscribe takes lists of channels and patterns, with at least one item');
  }
  /** @param {Api.Bytes} name */
  const copy = (name) => {
    keyLength(name);
    return Buffer.from(name);
  };
  return { channels: channels.map(copy), patterns: patterns.map(copy) };
}

module.exports = { Subscription };
