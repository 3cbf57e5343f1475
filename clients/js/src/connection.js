/**
 * One connection to a node. It greets the node, logs in, matches replies to requests and notices
 * silence. It never retries or reopens.
 */
const { Dialer, failureOf, silenceOf } = require('./dialer.js');
const { DURATION_MS_MAX, LOGIN_STALLS, parseAddress } = require('./options.js');
const { Queue } = require('./queue.js');
const { refusedGreeting } = require('./refusals.js');
const { ReplyParser } = require('./replies.js');
const { auth, COMMAND, encodeFrames, hello } = require('./requests.js');

/** @import { Login } from './access.js' */
/** @import { Failure } from './errors.js' */
/** @import { Address, Options } from './options.js' */
/** @import { Reply } from './replies.js' */
/** @import { Frame } from './requests.js' */

const TYPED_REPLIES = 4;
const LONG_FRAMES = 8;
/** A node without that feature closes the connection at a longer payload. */
const SHORT_PAYLOAD_BYTES_MAX = 64 * 1024 * 1024 - 24;
const GREETING = { flags: 0, seq: 1, session: 0, sequence: 0, floor: 0 };
const HOME_SHIFT = 8;
/** Large writes go in pieces, so that a slow link shows progress. */
const PIECE_BYTES = 256 * 1024;
/** The reply that answers a command, if it is not RESULT. @type {Record<number, string>} */
const ANSWER = { [COMMAND.PING]: 'pong', [COMMAND.METRICS]: 'metrics' };

/**
 * @template T
 * @typedef {object} Listener
 * @property {number} home the group whose leader the connection wants, or 0
 * @property {(groups: number, rules: string) => void} opened gets the ring that WELCOME named
 * @property {(sent: T, reply: Reply) => void} replied
 * @property {() => void} idled after a batch of replies
 * @property {(reason: string, unanswered: T[], refusal: Failure | null) => void} lost not called
 *   after `close`. `refusal` says why it did not open, unless the network was the cause.
 */

/** @template {Frame} T */
class Connection {
  /** WELCOME has arrived, and the login has succeeded. */
  isOpen = false;
  #isLoggingIn = false;
  #welcome = { features: 0, groups: 0, rules: '' };
  /** @type {Login | null} */
  #login = null;
  /** @type {Queue<T>} */
  inFlight = new Queue();
  inFlightBytes = 0;
  #socket;
  #options;
  #listener;
  #parser = new ReplyParser();
  /** @type {T[]} */
  #unflushed = [];
  /** @type {Queue<Buffer>} */
  #pieces = new Queue();
  #seq = 1;
  #heardAt = performance.now();
  /** @type {NodeJS.Timeout | null} */
  #watchdog = null;

  /** @param {string} address @param {Options} options @param {Listener<T>} listener */
  constructor(address, options, listener, dialer = new Dialer()) {
    this.address = address;
    this.#options = options;
    this.#listener = listener;
    // The deadline timer of the unfinished calls keeps the process alive, not the socket.
    this.#socket = dialer
      .connect(/** @type {Address} */ (parseAddress(address)), options, (login) => {
        this.#login = login;
        const features = TYPED_REPLIES | LONG_FRAMES | (listener.home << HOME_SHIFT);
        this.#socket.write(encodeFrames([{ ...hello(features, 'apex-kv-js'), ...GREETING }]));
      })
      .unref()
      .on('data', (/** @type {Buffer} */ chunk) => this.#receive(chunk))
      .on('drain', () => this.#drained())
      .on('error', (error) => {
        const cause = failureOf(error, this.#socket);
        this.#lose(cause.code === 'UNAVAILABLE' ? cause.message : cause);
      })
      .on('close', () => this.#lose('the node closed the connection'));
    this.#watch();
  }

  /** @param {Buffer} payload */
  takes({ length }) {
    return length <= SHORT_PAYLOAD_BYTES_MAX || (this.#welcome.features & LONG_FRAMES) !== 0;
  }

  /** Sets the frame's seq. Nothing leaves before `flush`. @param {T} frame */
  send(frame) {
    this.#seq = this.#seq === 0xffff_ffff ? 1 : this.#seq + 1;
    frame.seq = this.#seq;
    if (this.inFlight.length === 0) this.#heardAt = performance.now();
    this.inFlight.push(frame);
    this.inFlightBytes += frame.payload.length;
    this.#unflushed.push(frame);
  }

  flush() {
    if (this.#unflushed.length === 0) return;
    const { payload } = /** @type {T} */ (this.#unflushed.at(-1));
    // A long payload is alone in flight, and is not copied.
    const isLong = payload.length > SHORT_PAYLOAD_BYTES_MAX;
    this.#enqueue(encodeFrames(this.#unflushed, isLong ? payload.length : 0));
    if (isLong) this.#enqueue(payload);
    this.#unflushed = [];
    this.#write();
    if (this.#watchdog === null) this.#watch();
  }

  /** @param {Buffer} bytes */
  #enqueue(bytes) {
    if (bytes.length <= PIECE_BYTES) this.#pieces.push(bytes);
    else {
      for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
        this.#pieces.push(bytes.subarray(at, at + PIECE_BYTES));
      }
    }
  }

  close() {
    this.#listener = { home: 0, opened() {}, replied() {}, idled() {}, lost() {} };
    this.isOpen = false;
    if (this.#watchdog !== null) clearTimeout(this.#watchdog);
    this.#socket.destroy();
  }

  #write() {
    while (this.#pieces.length > 0 && !this.#socket.writableNeedDrain) {
      this.#socket.write(/** @type {Buffer} */ (this.#pieces.shift()));
    }
  }

  #drained() {
    this.#heardAt = performance.now();
    this.#write();
  }

  /** @param {Buffer} chunk */
  #receive(chunk) {
    if (this.isOpen) this.#heardAt = performance.now();
    /** @type {Reply[]} */
    const replies = [];
    let fault = null;
    try {
      this.#parser.receive(chunk, replies);
    } catch (error) {
      fault = /** @type {Error} */ (error).message;
    }
    for (const reply of replies) {
      const mismatch = this.isOpen ? this.#deliver(reply) : this.#greeted(reply);
      if (mismatch === null) continue;
      fault = mismatch;
      break;
    }
    if (fault === null) this.#listener.idled();
    else this.#lose(fault);
  }

  /** Returns why the reply does not fit, or null. @param {Reply} reply */
  #greeted(reply) {
    if (reply.kind === 'failure') {
      return refusedGreeting(reply, this.#isLoggingIn) ?? unexpected(reply);
    }
    if (reply.kind !== (this.#isLoggingIn ? 'result' : 'welcome')) return unexpected(reply);
    if (reply.kind === 'welcome') this.#welcome = reply;
    if (this.#watchdog !== null) clearTimeout(this.#watchdog);
    this.#watchdog = null;
    if (this.#login !== null) {
      // Only now, so that a node which requires TLS never gets a password without it.
      this.#socket.write(encodeFrames([{ ...auth(this.#login), ...GREETING }]));
      this.#login = null;
      this.#isLoggingIn = true;
      this.#heardAt = performance.now();
      this.#watch();
      return null;
    }
    this.isOpen = true;
    this.#listener.opened(this.#welcome.groups, this.#welcome.rules);
    return null;
  }

  /** Returns why the reply does not fit, or null. @param {Reply} reply */
  #deliver(reply) {
    const sent = this.inFlight.peek();
    if (sent?.seq !== reply.seq) return unexpected(reply);
    const isRefusal = reply.kind === 'failure' || reply.kind === 'redirect';
    if (!isRefusal && reply.kind !== (ANSWER[sent.command] ?? 'result')) return unexpected(reply);
    this.inFlight.shift();
    this.inFlightBytes -= sent.payload.length;
    this.#listener.replied(sent, reply);
    return null;
  }

  /** @param {boolean} [isConfirmed] the socket was polled after the time ran out */
  #watch(isConfirmed = false) {
    this.#watchdog = null;
    if (this.#socket.destroyed || (this.isOpen && this.inFlight.length === 0)) return;
    const { stallTimeoutMs, connectTimeoutMs } = this.#options;
    const greetingMs = this.#isLoggingIn ? LOGIN_STALLS * stallTimeoutMs : connectTimeoutMs;
    const limitMs = this.isOpen ? stallTimeoutMs : Math.min(greetingMs, DURATION_MS_MAX);
    const leftMs = this.#heardAt + limitMs - performance.now();
    if (leftMs <= 0 && isConfirmed) this.#lose(silenceOf(this.#socket, limitMs));
    // If this process was busy, the reply may be waiting in the socket.
    else this.#watchdog = setTimeout(() => this.#watch(leftMs <= 0), Math.max(1, leftMs)).unref();
  }

  /** @param {string | Failure} cause */
  #lose(cause) {
    const listener = this.#listener;
    const unanswered = this.inFlight.toArray();
    this.close();
    if (typeof cause === 'string') listener.lost(cause, unanswered, null);
    else {
      const refusal = { ...cause, message: `${this.address}: ${cause.message}` };
      listener.lost(`${cause.code} ${cause.message}`, unanswered, refusal);
    }
  }
}

/** @param {Reply} reply */
function unexpected(reply) {
  if (reply.kind === 'failure') return `the node answered ${reply.code} ${reply.message}`;
  return `the node sent a reply that fits no request (${reply.kind}, seq ${reply.seq})`;
}

exports.Connection = Connection;
