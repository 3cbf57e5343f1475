/**
 * A lane: one connection, one session and one queue of calls. It sends, retries and fails over as
 * clients/conformance/README.md specifies.
 *
 * After a refusal the lane drains: it sends nothing until every request in flight has its reply.
 * Then it sends the held calls again, ahead of the others. So retries keep the order of the calls.
 */
const { Calls } = require('./calls.js');
const { Connection } = require('./connection.js');
const { Dialer } = require('./dialer.js');
const { errorOf, failure } = require('./errors.js');
const { ASK_EVERY_MS, MEMBER_LIST } = require('./members.js');
const { parseAddress } = require('./options.js');
const { leavesOf } = require('./pushes.js');
const { Queue } = require('./queue.js');
const { actionOf } = require('./refusals.js');
const { Rejections } = require('./rejections.js');
const { bare, COMMAND, FLAG } = require('./requests.js');
const { Route } = require('./route.js');
const { Session } = require('./session.js');
const { encodeWords } = require('./words.js');

/** @import { ClientEvent } from '../apex_kv.js' */
/** @import { Call } from './calls.js' */
/** @import { Listener } from './connection.js' */
/** @import { Failure } from './errors.js' */
/** @import { Members } from './members.js' */
/** @import { Options } from './options.js' */
/** @import { Reply } from './replies.js' */
/** @import { Frame, Request } from './requests.js' */

/**
 * @typedef {Frame & { call: Call | null }} Attempt `call` is null for the lane's own requests
 *
 * @typedef {object} Drain what the refusals since the last pause ask for
 * @property {Failure} cause the first refusal
 * @property {Failure | null} refusal the latest that may be a rejection of the login or of TLS
 * @property {Call[]} held
 * @property {string | null} leader
 * @property {boolean} mustMove
 * @property {boolean} mustRenew
 * @property {number} retryAfterMs
 */

const IN_FLIGHT_MAX = 1024;
const IN_FLIGHT_BYTES_MAX = 16 * 1024 * 1024;
/** A session may be refused once it holds a window of results that are larger than this. */
const SMALL_RESULT_BYTES_MAX = 1024;
const DROP_RETRIES_MAX = 2;
const TOO_OLD = failure(
  'VALUE_TOO_LARGE',
  'the node is too old for values above 8 MiB; upgrade the cluster',
);
const ASK = {
  ...encodeWords([MEMBER_LIST], { conditions: [], db: 0, isStale: true }),
  command: COMMAND.READ_CALL,
};

class Lane {
  #options;
  #emit;
  #members;
  #home;
  /** When the connection is next asked for the members. */
  #askAt = 0;
  #route;
  #calls;
  #rejections;
  #dialer = new Dialer();
  /** @type {Queue<Call>} */
  #waiting = new Queue();
  /** @type {Connection<Attempt> | null} */
  #connection = null;
  /** The connection has ended a call. */
  #isProven = false;
  /**
   * A large result came, and requests are still in flight. The node may be refusing them until it
   * can free that result. A new request would free it, and then run ahead of them.
   */
  #isAcknowledgementDeferred = false;
  /** @type {Session | null} */
  #session = null;
  /** @type {Drain | null} */
  #drain = null;
  /** @type {NodeJS.Timeout | null} */
  #pause = null;
  #isAdvanceDue = false;
  #failures = 0;
  /** The order of the latest write that was applied or is in doubt. */
  #lastWritten = 0;
  /** The latest refusal since a node ended a call. @type {Failure | null} */
  #refusal = null;
  /** Why addresses could not be reached since then. @type {Map<string, string>} */
  #unreachable = new Map();
  /** Set by `close`. @type {(() => void) | null} */
  #onIdle = null;

  /**
   * @param {Members} members
   * @param {Options} options
   * @param {((event: ClientEvent) => void) | null} emit
   * @param {number} home the group whose leader the lane follows, or 0
   */
  constructor(members, options, emit, home = 0) {
    this.#home = home;
    this.#members = members;
    this.#options = options;
    this.#emit = emit;
    this.#route = new Route(members, options);
    this.#rejections = new Rejections(members.given);
    this.#calls = new Calls({
      emit,
      rejection: () => this.#rejections.latest,
      trouble: () => this.#trouble(),
      abandoned: () => this.#abandoned(),
    });
  }

  get address() {
    return this.#route.target;
  }

  /** @param {Call} call @param {AbortSignal | undefined} signal */
  submit(call, signal) {
    const { pendingMax } = this.#options;
    if (this.#calls.count >= pendingMax) {
      const message = `${pendingMax} calls are unfinished; await some, or raise pendingMax`;
      throw errorOf(failure('OVERLOADED', message));
    }
    call.failuresBefore = this.#failures;
    this.#calls.add(call, signal);
    this.#waiting.push(call);
    this.#advanceSoon();
  }

  async close() {
    await this.#untilIdle();
    const connection = this.#connection;
    const session = this.#session;
    if (session !== null && connection?.isOpen && connection.inFlight.length === 0) {
      this.#send(connection, bare(COMMAND.CLOSE_SESSION), null, session.next);
      connection.flush();
      await new Promise((resolve) => {
        const timer = setTimeout(resolve, this.#options.connectTimeoutMs);
        this.#onIdle = () => {
          if (!this.#connection?.inFlight.length) resolve(clearTimeout(timer));
        };
      });
    }
    this.#disconnect('the client was closed');
    this.#calls.stop();
    if (this.#pause !== null) clearTimeout(this.#pause);
  }

  /** @returns {Promise<void>} */
  #untilIdle() {
    return new Promise((resolve) => {
      this.#onIdle = resolve;
      this.#advance();
    });
  }

  /** The calls of one turn of the event loop share one write. */
  #advanceSoon() {
    if (this.#isAdvanceDue) return;
    this.#isAdvanceDue = true;
    process.nextTick(() => {
      this.#isAdvanceDue = false;
      this.#advance();
    });
  }

  #advance() {
    if (this.#drain !== null && !this.#connection?.inFlight.length) this.#endDrain(this.#drain);
    if (this.#calls.count === 0) this.#onIdle?.();
    if (this.#drain !== null || this.#pause !== null || this.#head() === undefined) return;
    if (this.#connection === null) this.#connect();
    else if (this.#connection.isOpen) {
      this.#askIfDue(this.#connection);
      while (this.#sendHead(this.#connection)) this.#waiting.shift();
      this.#connection.flush();
    }
  }

  #head() {
    while (this.#waiting.peek()?.isEnded) this.#waiting.shift();
    return this.#waiting.peek();
  }

  #abandoned() {
    // Ended calls behind one that waits would otherwise pile up.
    if (this.#waiting.length > 2 * this.#calls.count) this.#requeue([]);
    this.#advanceSoon();
  }

  /** @param {Call[]} held */
  #requeue(held) {
    const calls = held.concat(this.#waiting.toArray());
    this.#waiting = new Queue(calls.filter((call) => !call.isEnded));
  }

  #connect() {
    const address = this.#route.target;
    let wasOpen = false;
    this.#isProven = false;
    this.#askAt = this.#options.redirects ? 0 : Number.POSITIVE_INFINITY;
    /** @type {Listener<Attempt>} */
    const listener = {
      home: this.#home,
      opened: (groups, rules) => {
        wasOpen = true;
        this.#members.noteGroups(groups, rules);
        this.#route.connected();
        this.#rejections.opened();
        this.#unreachable.delete(address);
        this.#emit?.({ kind: 'connect', address });
      },
      replied: (attempt, reply) => this.#replied(attempt, reply),
      idled: () => this.#advanceSoon(),
      lost: (reason, unanswered, refusal) => {
        this.#disconnect(reason);
        if (!wasOpen) {
          this.#unreachable.set(address, reason);
          // A busy node's answer to a login is a refusal like any other.
          if (refusal?.code === 'OVERLOADED') this.#refusal = refusal;
          const cause = refusal ?? this.#trouble() ?? failure('UNAVAILABLE', reason);
          Object.assign(this.#hold(null, cause), { mustMove: true, refusal });
        }
        const lost = failure('UNCERTAIN', `${address}: ${reason}`, 'unknown');
        for (const { call } of unanswered) this.#refused(call, lost);
        this.#advance();
      },
    };
    this.#connection = new Connection(address, this.#options, listener, this.#dialer);
  }

  /** @param {string} reason */
  #disconnect(reason) {
    if (this.#connection === null) return;
    const { address } = this.#connection;
    this.#connection.close();
    this.#connection = null;
    this.#emit?.({ kind: 'disconnect', address, reason });
  }

  /** @param {Connection<Attempt>} connection */
  #askIfDue(connection) {
    const now = performance.now();
    if (now < this.#askAt || (!this.#isProven && connection.inFlight.length > 0)) return;
    this.#askAt = now + ASK_EVERY_MS;
    this.#send(connection, ASK, null, 0);
  }

  /** A refusal steers nothing: the call behind it gets its own. @param {Reply} reply */
  #listed(reply) {
    if (reply.kind === 'result') this.#members.learn(this.#route.target, leavesOf(reply.value));
    else if (reply.kind === 'failure' && reply.code === 'UNKNOWN_COMMAND') {
      this.#askAt = Number.POSITIVE_INFINITY;
    }
  }

  /** False if the first waiting call must go on waiting. @param {Connection<Attempt>} connection */
  #sendHead(connection) {
    const call = this.#head();
    if (call === undefined) return false;
    if (!connection.takes(call.request.payload)) {
      this.#calls.giveUp(call, TOO_OLD);
      return true;
    }
    const { length } = connection.inFlight;
    const bytes = connection.inFlightBytes + call.request.payload.length;
    const isFull = !this.#isProven || length >= IN_FLIGHT_MAX || bytes > IN_FLIGHT_BYTES_MAX;
    if (length > 0 && (isFull || this.#isAcknowledgementDeferred)) return false;
    this.#isAcknowledgementDeferred = false;
    if (call.request.isWrite && this.#options.sessions && !call.isSessionless) {
      if (this.#session === null && length === 0) {
        this.#send(connection, bare(COMMAND.OPEN_SESSION), null, 0);
      }
      if (!this.#session?.admit(call)) return false;
    }
    call.attempts++;
    call.isInFlight = true;
    this.#send(connection, call.request, call, call.sequence);
    return true;
  }

  /**
   * @param {Connection<Attempt>} connection @param {Request} request
   * @param {Call | null} call @param {number} sequence
   */
  #send(connection, { command, payload }, call, sequence) {
    const inSession = sequence === 0 ? null : this.#session;
    const flags =
      (inSession === null ? 0 : FLAG.SESSION) |
      (call?.flags ?? 0) |
      (this.#route.asksForRedirects ? FLAG.REDIRECT : 0);
    const session = inSession?.id ?? 0;
    const floor = inSession?.floor ?? 0;
    connection.send({ command, flags, seq: 0, payload, session, sequence, floor, call });
  }

  /** @param {Attempt} attempt @param {Reply} reply */
  #replied({ call, command, flags }, reply) {
    if (call !== null) call.isInFlight = false;
    if (call === null && command === ASK.command) this.#listed(reply);
    else if (reply.kind === 'failure') {
      this.#refusal = asNotApplied(reply);
      this.#refused(call, reply);
    } else if (reply.kind === 'redirect') this.#redirected(call, reply.address);
    else if (call === null) {
      if (command !== COMMAND.OPEN_SESSION || reply.kind !== 'result') return;
      this.#session = new Session(reply.revision);
      this.#emit?.({ kind: 'session', id: reply.revision });
    } else if (this.#drain?.held.length && isRead(call, reply)) this.#drain.held.push(call);
    else {
      if (call.request.isWrite) this.#lastWritten = Math.max(this.#lastWritten, call.order);
      const isResult = reply.kind === 'result';
      if (isResult && call.sequence !== 0 && reply.value.length > SMALL_RESULT_BYTES_MAX) {
        this.#isAcknowledgementDeferred = true;
      }
      this.#served(isResult && (flags & (FLAG.STALE | FLAG.REDIRECT)) === FLAG.REDIRECT);
      this.#calls.succeed(call, reply);
    }
  }

  /** @param {boolean} isLeader */
  #served(isLeader) {
    this.#isProven = true;
    this.#refusal = null;
    if (this.#unreachable.size > 0) this.#unreachable.clear();
    this.#rejections.clear();
    this.#route.served(isLeader);
  }

  /** @param {Call | null} call @param {string} address */
  #redirected(call, address) {
    const drain = this.#hold(call, failure('NOT_LEADER', `the leader is at ${address}`));
    if (parseAddress(address) === null) drain.mustMove = true;
    else drain.leader = address;
  }

  /** @param {Call | null} call @param {Failure} refusal */
  #refused(call, refusal) {
    if (call !== null) call.isInFlight = false;
    if (refusal.code === 'APPLIED_RESULT_DROPPED' && call !== null && call.sequence !== 0) {
      call.dropped = refusal;
      if (call.drops++ < DROP_RETRIES_MAX) {
        this.#askAgain(call, refusal);
        return;
      }
    }
    const action = actionOf(refusal, call?.isInDoubt ?? false);
    if (action === 'settle' || action === 'refuse') {
      this.#endRefused(call, refusal, action);
      return;
    }
    const cause = asNotApplied(refusal);
    if (action === 'doubt' && call?.request.isWrite) {
      call.isInDoubt = true;
      this.#lastWritten = Math.max(this.#lastWritten, call.order);
      if (call.sequence === 0) this.#calls.giveUp(call, cause);
    }
    const drain = this.#hold(call, cause);
    if (action === 'renew') drain.mustRenew = true;
    else if (action !== 'wait') Object.assign(drain, { mustMove: true, refusal: cause });
  }

  /** The session may have kept a result that did not fit a reply. @param {Call} call @param {Failure} refusal */
  #askAgain(call, refusal) {
    call.isInDoubt = true;
    this.#lastWritten = Math.max(this.#lastWritten, call.order);
    this.#hold(call, asNotApplied(refusal));
  }

  /** @param {Call | null} call @param {Failure} refusal @param {'settle' | 'refuse'} action */
  #endRefused(call, refusal, action) {
    if (call === null) {
      // Deletes must still work when a full disk admits no new session.
      const head = this.#head();
      if (head !== undefined) head.isSessionless = true;
      return;
    }
    if (refusal.outcome !== 'not-applied') {
      this.#lastWritten = Math.max(this.#lastWritten, call.order);
    }
    this.#served(false);
    if (action === 'settle') this.#calls.fail(call, refusal);
    else this.#calls.giveUp(call, refusal);
  }

  /** Begins to drain, if the lane does not yet. @param {Call | null} call @param {Failure} cause */
  #hold(call, cause) {
    this.#drain ??= {
      cause,
      refusal: null,
      held: [],
      leader: null,
      mustMove: false,
      mustRenew: false,
      retryAfterMs: 0,
    };
    this.#drain.retryAfterMs = Math.max(this.#drain.retryAfterMs, cause.retryAfterMs);
    if (call !== null && !call.isEnded) {
      call.lastFailure = cause;
      this.#drain.held.push(call);
    }
    return this.#drain;
  }

  /** @param {Drain} drain */
  #endDrain({ cause, refusal, held, leader, mustMove, mustRenew, retryAfterMs }) {
    this.#drain = null;
    if (mustRenew) this.#dropSession();
    for (const call of this.#options.ordered ? held : []) {
      const isOvertaken = !call.isInDoubt && call.order < this.#lastWritten;
      if (isOvertaken) this.#calls.giveUp(call, call.lastFailure ?? cause);
    }
    const rejection = this.#rejections.note(this.#route.target, refusal);
    if (rejection !== null)
      for (const call of this.#calls.all()) this.#calls.giveUp(call, rejection);
    this.#requeue(held);
    if (leader !== null) {
      this.#disconnect('the node is not the leader');
      this.#route.redirect(leader);
      this.#emit?.({ kind: 'redirect', address: leader });
    } else {
      if (mustMove) {
        this.#disconnect(`the node answered ${cause.code}`);
        this.#route.moveOn();
      }
      this.#countFailure(cause);
    }
    const pauseMs = Math.max(this.#route.nextPauseMs(), retryAfterMs);
    this.#emit?.({ kind: 'retry', code: cause.code, pauseMs });
    if (pauseMs === 0) return;
    this.#pause = setTimeout(() => {
      this.#pause = null;
      this.#advance();
    }, pauseMs).unref();
  }

  #dropSession() {
    this.#session = null;
    const message = 'the session ended; the command may or may not have been applied';
    for (const call of this.#calls.all()) {
      if (call.isInDoubt) this.#calls.fail(call, failure('SESSION_EXPIRED', message, 'unknown'));
      call.sequence = 0;
    }
  }

  /** @param {Failure} cause */
  #countFailure(cause) {
    const { attempts } = this.#options;
    this.#failures++;
    for (const call of attempts === 0 ? [] : this.#calls.all()) {
      if (this.#failures - call.failuresBefore < attempts) break;
      this.#calls.giveUp(
        call,
        this.#rejections.latest ?? call.lastFailure ?? this.#refusal ?? cause,
      );
    }
  }

  /** Prefers a node's answer, which says more than a failed connect. */
  #trouble() {
    if (this.#refusal !== null || this.#unreachable.size === 0) return this.#refusal;
    const reasons = Array.from(this.#unreachable, (entry) => entry.join(': '));
    return failure('UNAVAILABLE', `no node can be reached (${reasons.join('; ')})`);
  }
}

/** A CALL that took no revision changed nothing. @param {Call} call @param {Reply} reply */
function isRead({ request }, reply) {
  if (request.command !== COMMAND.CALL) return !request.isWrite;
  return reply.kind === 'result' && reply.revision === 0;
}

/** The failure as it holds for a call that is not in doubt. @param {Failure} refusal */
function asNotApplied(refusal) {
  return refusal.outcome === 'not-applied' ? refusal : failure('UNAVAILABLE', refusal.message);
}

exports.Lane = Lane;
