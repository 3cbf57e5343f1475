/** The unfinished calls of a lane. They end here: with a reply, a deadline or a cancellation. */
const { errorOf, failure } = require('./errors.js');

/** @import { ClientEvent } from '../apex_kv.js' */
/** @import { Failure } from './errors.js' */
/** @import { Reply } from './replies.js' */
/** @import { Request } from './requests.js' */

/** Deadlines that are close together share one pass over the calls. */
const SWEEP_MS_MIN = 5;

class Call {
  /** Counts the lane's calls. */
  order = 0;
  /** The lane's count of failures when the call began. */
  failuresBefore = 0;
  attempts = 0;
  /** Its number in the session; 0: none. */
  sequence = 0;
  /** No session could be opened for it. */
  isSessionless = false;
  isInFlight = false;
  /** A write of which an attempt may have been applied. */
  isInDoubt = false;
  isEnded = false;
  /** @type {(() => void) | null} */
  onEnd = null;
  /** How often a node said that the write was applied, but sent no result. */
  drops = 0;
  /** The latest of those answers. No other failure says more. @type {Failure | null} */
  dropped = null;
  /** @type {Failure | null} */
  lastFailure = null;
  /** @type {AbortSignal | null} */
  signal = null;
  /** @type {Call | null} */
  older = null;
  /** @type {Call | null} */
  newer = null;
  startedAt = performance.now();

  /**
   * @param {{ operation: string, request: Request, flags: number, timeoutMs: number }} what
   * @param {(reply: Reply) => void} resolve
   * @param {(error: Error) => void} reject
   */
  constructor({ operation, request, flags, timeoutMs }, resolve, reject) {
    this.operation = operation;
    this.request = request;
    this.flags = flags;
    this.timeoutMs = timeoutMs;
    this.resolve = resolve;
    this.reject = reject;
  }
}

/**
 * @typedef {object} Owner
 * @property {((event: ClientEvent) => void) | null} emit
 * @property {() => Failure | null} rejection of the login or of TLS; it explains all other failures
 * @property {() => Failure | null} trouble why the lane does not get through, if it knows
 * @property {() => void} abandoned calls have ended without the lane's doing
 */

class Calls {
  count = 0;
  #owner;
  #order = 0;
  /** @type {Call | null} */
  #oldest = null;
  /** @type {Call | null} */
  #newest = null;
  /**
   * One listener for each signal, since many calls may share one.
   * @type {Map<AbortSignal, { calls: Set<Call>, abort: () => void }>}
   */
  #signals = new Map();
  /** One timer for all deadlines. It keeps the process alive. @type {NodeJS.Timeout | null} */
  #timer = null;
  #timerAt = Number.POSITIVE_INFINITY;

  /** @param {Owner} owner */
  constructor(owner) {
    this.#owner = owner;
  }

  /** @param {Call} call @param {AbortSignal | undefined} signal */
  add(call, signal) {
    call.order = ++this.#order;
    call.older = this.#newest;
    if (this.#newest === null) this.#oldest = call;
    else this.#newest.newer = call;
    this.#newest = call;
    const deadline = call.startedAt + call.timeoutMs;
    if (deadline < this.#timerAt) this.#sweepAt(deadline);
    if (++this.count === 1) this.#timer?.ref();
    if (signal !== undefined) this.#listen(call, signal);
  }

  /** In call order. */
  all() {
    const calls = [];
    for (let call = this.#oldest; call !== null; call = call.newer) calls.push(call);
    return calls;
  }

  /** @param {Call} call @param {Reply} reply */
  succeed(call, reply) {
    if (this.#end(call, null)) call.resolve(reply);
  }

  /** @param {Call} call @param {Failure} cause @param {ErrorOptions} [options] */
  fail(call, cause, options) {
    const known = call.dropped ?? cause;
    if (this.#end(call, known.code)) call.reject(errorOf(known, options));
  }

  /**
   * Ends a call that has no result. This decides between "not applied" and "unknown".
   * @param {Call} call @param {Failure} cause @param {ErrorOptions} [options]
   */
  giveUp(call, cause, options) {
    if (call.isInDoubt || (call.isInFlight && call.request.isWrite)) {
      const detail = cause.outcome === 'unknown' || cause.code === 'UNAVAILABLE' ? '' : cause.code;
      const why = `${detail} ${cause.message}`.trim();
      const message = `${why}; the command may or may not have been applied`;
      this.fail(call, failure('UNCERTAIN', message, 'unknown'), options);
    } else this.fail(call, cause, options);
  }

  stop() {
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  /** False if it had ended before. @param {Call} call @param {string | null} code */
  #end(call, code) {
    if (call.isEnded) return false;
    call.isEnded = true;
    call.onEnd?.();
    const { older, newer, signal } = call;
    if (older === null) this.#oldest = newer;
    else older.newer = newer;
    if (newer === null) this.#newest = older;
    else newer.older = older;
    call.older = null;
    call.newer = null;
    if (--this.count === 0) this.#timer?.unref();
    if (signal !== null) this.#forget(call, signal);
    this.#owner.emit?.({
      kind: 'call',
      operation: call.operation,
      durationMs: performance.now() - call.startedAt,
      attempts: call.attempts,
      code,
    });
    return true;
  }

  /** @param {number} time */
  #sweepAt(time) {
    this.stop();
    this.#timerAt = time;
    const delayMs = Math.max(SWEEP_MS_MIN, time - performance.now());
    this.#timer = Number.isFinite(time) ? setTimeout(() => this.#sweep(), delayMs) : null;
  }

  #sweep() {
    const now = performance.now();
    let next = Number.POSITIVE_INFINITY;
    for (const call of this.all()) {
      const deadline = call.startedAt + call.timeoutMs;
      if (deadline > now) next = Math.min(next, deadline);
      else this.#timeOut(call);
    }
    this.#sweepAt(next);
    this.#owner.abandoned();
  }

  /** @param {Call} call */
  #timeOut(call) {
    const late = `no result within ${call.timeoutMs} ms`;
    const cause = this.#owner.rejection() ?? call.lastFailure ?? this.#owner.trouble();
    if (cause === null) this.giveUp(call, failure('UNAVAILABLE', late));
    else this.giveUp(call, { ...cause, message: `${late}: ${cause.message}` });
  }

  /** @param {Call} call @param {AbortSignal} signal */
  #listen(call, signal) {
    call.signal = signal;
    const known = this.#signals.get(signal);
    if (known !== undefined) {
      known.calls.add(call);
      return;
    }
    const calls = new Set([call]);
    const abort = () => {
      for (const one of calls) this.giveUp(one, CANCELLED, { cause: signal.reason });
      this.#owner.abandoned();
    };
    this.#signals.set(signal, { calls, abort });
    signal.addEventListener('abort', abort);
  }

  /** @param {Call} call @param {AbortSignal} signal */
  #forget(call, signal) {
    const known = this.#signals.get(signal);
    known?.calls.delete(call);
    if (known?.calls.size !== 0) return;
    this.#signals.delete(signal);
    signal.removeEventListener('abort', known.abort);
  }
}

const CANCELLED = failure('CANCELLED', 'the call was cancelled');

exports.Call = Call;
exports.Calls = Calls;
exports.CANCELLED = CANCELLED;
