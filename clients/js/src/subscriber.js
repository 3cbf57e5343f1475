/** One connection of a subscription or a watch. It logs in and notices silence. It never reopens. */
const { failureOf, silenceOf } = require('./dialer.js');
const { failure } = require('./errors.js');
const { ASK_EVERY_MS, MEMBER_LIST } = require('./members.js');
const { DURATION_MS_MAX, LOGIN_STALLS, parseAddress } = require('./options.js');
const { encodeCommand, PushParser, refusalOf } = require('./pushes.js');
const { Queue } = require('./queue.js');

/** @import { Bytes, Operation } from '../apex_kv.js' */
/** @import { Dialer } from './dialer.js' */
/** @import { Failure } from './errors.js' */
/** @import { Members } from './members.js' */
/** @import { Address, Options } from './options.js' */
/** @import { Value } from './pushes.js' */
/**
 * What the connections ask for, and what their pushes mean.
 * @template T
 * @typedef {object} Feed
 * @property {Operation} operation
 * @property {string} noun
 * @property {boolean} hasProgress the node speaks every second, so it needs no PING
 * @property {boolean} isLive the node has confirmed the commands of `begin`
 * @property {() => Bytes[][]} begin the commands for a new connection
 * @property {(strings: Buffer[], items: Queue<T>) => Failure | null} pushed a failure ends the connection
 * @property {(reason: string) => void} lost a connection that was live has ended
 */

const PROGRESS_SLACK_MS = 2000;
const PING = encodeCommand(['PING']);
const ASK = encodeCommand(MEMBER_LIST);

/** @template T */
class Subscriber {
  /**
   * The first PING finds a node that requires TLS, before it gets a password in plain text.
   * @type {'ping' | 'hello' | 'members' | 'subscribe' | 'live'}
   */
  #phase = 'ping';
  /** Why the connection ended. @type {Failure | null} */
  loss = null;
  /** The socket is not read while one waits here. @type {Queue<T>} */
  items = new Queue();
  #options;
  #feed;
  #socket;
  #parser = new PushParser();
  /** @type {Bytes[]} */
  #hello = ['HELLO', '3'];
  #heardAt = performance.now();
  #isPinged = false;
  #members;
  /** When to ask for the members again. Never, until the node has listed them. */
  #askAt = Number.POSITIVE_INFINITY;
  #wake = () => {};

  /**
   * @param {string} address @param {Options} options
   * @param {{ dialer: Dialer, members: Members }} shared @param {Feed<T>} feed
   */
  constructor(address, options, { dialer, members }, feed) {
    this.#members = members;
    this.address = address;
    this.#options = options;
    this.#feed = feed;
    this.#socket = dialer
      .connect(/** @type {Address} */ (parseAddress(address)), options, (login) => {
        if (login !== null) this.#hello.push('AUTH', login.user, login.password);
        this.#socket.write(PING);
      })
      .unref()
      .on('data', (/** @type {Buffer} */ chunk) => this.#receive(chunk))
      .on('error', (error) => {
        const cause = failureOf(error, this.#socket);
        if (cause.code === 'UNAVAILABLE') this.close(cause.message);
        else this.#end({ ...cause, message: `${address}: ${cause.message}` });
      })
      .on('close', () => this.close('the node closed the connection'));
  }

  get isLive() {
    return this.#phase === 'live';
  }

  /** Reads until something happens, or for at most `limitMs`. @param {number} limitMs */
  async poll(limitMs) {
    const { connectTimeoutMs, stallTimeoutMs } = this.#options;
    const limits = { ping: connectTimeoutMs, hello: LOGIN_STALLS * stallTimeoutMs };
    const { hasProgress } = this.#feed;
    const silenceMs =
      Reflect.get(limits, this.#phase) ?? stallTimeoutMs + (hasProgress ? PROGRESS_SLACK_MS : 0);
    const leftMs = this.#heardAt + silenceMs - performance.now();
    this.#socket.resume();
    const hasHeard = await new Promise((resolve) => {
      // If this process was busy, bytes may be waiting in the socket.
      const delayMs = Math.max(1, Math.min(leftMs, limitMs, DURATION_MS_MAX));
      const timer = setTimeout(() => setImmediate(resolve, false), delayMs);
      this.#wake = () => resolve(clearTimeout(timer) ?? true);
    });
    if (hasHeard || performance.now() < this.#heardAt + silenceMs) return;
    if (!this.isLive || this.#isPinged || hasProgress)
      this.close(silenceOf(this.#socket, silenceMs));
    else {
      this.#socket.write(PING);
      this.#isPinged = true;
      this.#heardAt = performance.now();
    }
  }

  /** @param {readonly Bytes[]} words */
  send(words) {
    this.#socket.write(encodeCommand(words));
  }

  /** @param {string} reason */
  close(reason) {
    this.#end(failure('UNAVAILABLE', reason));
  }

  /** @param {Failure} cause */
  #end(cause) {
    this.loss ??= cause;
    this.#socket.destroy();
    this.#wake();
  }

  /** @param {Buffer} chunk */
  #receive(chunk) {
    this.#heardAt = performance.now();
    this.#isPinged = false;
    try {
      for (const value of this.#parser.receive(chunk)) if (this.loss === null) this.#handle(value);
    } catch (error) {
      this.close(/** @type {Error} */ (error).message);
    }
    if (this.isLive && this.loss === null && this.#heardAt >= this.#askAt) {
      this.#askAt = Number.POSITIVE_INFINITY;
      this.#socket.write(ASK);
    }
    if (this.items.length > 0) this.#socket.pause();
    this.#wake();
  }

  /** @param {Value} value */
  #handle({ type, strings }) {
    if (type === '*' && this.#options.redirects) {
      this.#members.learn(this.address, strings);
      this.#askAt = this.#heardAt + ASK_EVERY_MS;
    } else if (type === '-' && this.#phase !== 'members') {
      const refusal = refusalOf(this.address, String(strings[0]));
      // A user who may not PING still gets an answer.
      const isAnswer = this.isLive
        ? refusal.code === 'FORBIDDEN'
        : this.#phase === 'ping' && !refusal.code.startsWith('TLS_');
      if (!isAnswer) return this.#end(refusal);
    }
    if (this.#phase === 'ping') {
      this.send(this.#hello.splice(0));
      this.#phase = 'hello';
    } else if (this.#phase === 'hello' && this.#options.redirects) {
      this.#socket.write(ASK);
      this.#phase = 'members';
    } else if (this.#phase === 'hello' || this.#phase === 'members') {
      for (const words of this.#feed.begin()) this.send(words);
      this.#phase = 'subscribe';
    } else if (type === '>') {
      const cause = this.#feed.pushed(strings, this.items);
      if (this.#feed.isLive) this.#phase = 'live';
      if (cause !== null) this.#end(cause);
    }
  }
}

exports.Subscriber = Subscriber;
