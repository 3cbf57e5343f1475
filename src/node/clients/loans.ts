/**
 * Lends connections to the reader (ports/reader.ts), and counts what it has answered.
 *
 * 1. Only a connection that has sent one of the reader's commands, or whose read has needed a round of
 *    the core, is lent. So other loads pay nothing.
 * 2. The connection must be *plain*: logged in, and in no mode that changes a read or its reply.
 *    The terms list the commands that its user may send.
 * 3. The connection must be *idle*: all its input is parsed and answered, and its entries are
 *    applied here. An UNCERTAIN write is answered, but may still come.
 * 4. A read that returns to the core keeps the time of its arrival, for its latency and the slow log. One of
 *    the reader's own commands also keeps its deadline.
 * 5. The reader sees that a collection is too large only after the read's round trip, and the core then
 *    makes another. So the next loans of that connection have only GET and MGET. If it has sent
 *    neither, it gets no loan for them meanwhile, and the node needs no permit for it.
 * 6. In a cluster without leases, the reader also confirms the reads that it cannot answer
 *    (reads/confirmed-reads.ts). A confirmation covers the requests that are parsed with its input.
 */
import type { Millis } from '../../base/units.ts';
import type { Rights } from '../../core/access/rights.ts';
import { TAG } from '../../core/protocol/resp/activity/activity.ts';
import { COUNTED, type Counts } from '../../core/protocol/resp/activity/counts.ts';
import type { RespState } from '../../core/protocol/resp/state.ts';
import { mayRun, READ_NAMES } from '../../core/protocol/resp/table.ts';
import { REQUEST } from '../../core/protocol/wire.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import type { ConnectionId } from '../../ports/net.ts';
import type {
  LoanCounts,
  ReadCommand,
  ReadCounts,
  ReaderEvent,
  ReaderPort,
  Terms,
} from '../../ports/reader.ts';
import type { Connection } from './connection.ts';
import type { Connections } from './connection-table.ts';
import type { Confirmation } from './requester.ts';

/**
 * Why one of the reader's commands took a turn. docs/concepts/reads.md explains the reasons that a
 * user can avoid. The others are:
 *
 * - `node`: the node has no leader, lags, may have a diverged state or stale users, is being
 *   restored or stopped, or is in CLIENT PAUSE ALL.
 * - `first`: the read was among the connection's first.
 * - `unusual`: a key has another type or is forbidden, or the read is stale or must be redirected.
 * - `expiring`: a key's time is up, or will be within about 500 ms.
 * - `unread`: the client has not taken its earlier replies.
 * - `late`: the round trip or the core took more than 200 ms.
 * - `revoked`: the users or the leader changed since the connection's last read.
 */
export const TURN_REASONS = [
  ...['off', 'groups', 'node', 'monitor', 'first', 'mode', 'busy'],
  ...['unusual', 'expiring', 'large', 'unread', 'late', 'revoked', 'collection'],
] as const;

export type TurnReason = (typeof TURN_REASONS)[number];

const FIRST = TURN_REASONS.indexOf('first');
const MODE = TURN_REASONS.indexOf('mode');
const BUSY = TURN_REASONS.indexOf('busy');
const COLLECTION = TURN_REASONS.indexOf('collection');
const EXPIRING = TURN_REASONS.indexOf('expiring');
const NO_REASON = -1;

/** Rule 5 holds for this many loans, which bounds the share of wasted round trips. */
export const NARROW_LOANS = 64;
/** Rule 5 holds longer for a connection of which the reader has never answered a read. */
const FRUITLESS_NARROW_LOANS = 1024;

const NUMBERS: Readonly<Record<ReadCommand, number>> = {
  get: COUNTED.GET,
  mget: COUNTED.MGET,
  exists: COUNTED.EXISTS,
  hget: COUNTED.HGET,
  hmget: COUNTED.HMGET,
  hgetall: COUNTED.HGETALL,
  hexists: COUNTED.HEXISTS,
  sismember: COUNTED.SISMEMBER,
  smembers: COUNTED.SMEMBERS,
};
const ALL_READS = Object.keys(NUMBERS) as readonly ReadCommand[];
const STRING_READS: readonly ReadCommand[] = ['get', 'mget'];

/** A set of commands has a bit for the number of each. */
const bitsOf = (commands: readonly ReadCommand[]): number =>
  commands.reduce((bits, command) => bits | (1 << NUMBERS[command]), 0);
const ALL_BITS = bitsOf(ALL_READS);
const STRING_BITS = bitsOf(STRING_READS);

/** What the node keeps for a connection that has read. */
export class Borrower {
  /** The terms of the connection's last loan, and the rights that they came from. */
  terms: Terms | null = null;
  rights: Rights | null = null;
  /** The bits of the commands that took a turn so far, and of those that its user may not send. */
  sent = 0;
  forbidden = 0;
  /** The number of further loans with only GET and MGET (rule 5). */
  narrowLoans = 0;
  /** Whether the connection's loans have the names of all reads (rule 6). */
  wantsRounds = false;
  /** The confirmation of the connection's next input. */
  confirmation: Confirmation | null = null;
  /** Whether the connection counts in `Loans.borrowers`. */
  mayBorrow = false;
  /** Why the connection's next read would take a turn, as an index into TURN_REASONS. */
  reason = FIRST;
  /** How long the reads that the reader has just handed back had waited there. */
  waitedMicros = 0;
  /**
   * The reads that the reader has answered, and their bytes. `Connection.bytesIn` has only the
   * core's input.
   */
  reads = 0;
  bytesIn = 0;
}

export interface LoanOptions {
  readonly port: ReaderPort;
  readonly nodeId: number;
  readonly waitMs: number;
  /** Adds to the node's own counters. */
  readonly counted: (reads: number, ticketed: number) => void;
}

export class Loans {
  /** The open connections that have sent a read which a loan would now cover. */
  borrowers = 0;
  /** A connection is lent only if it needs no entry after this one. With -1, no connection is lent. */
  appliedIndex = -1;
  /** Whether rule 6 applies now. It does not before `roundsRestUntil`. */
  needsRounds = false;
  roundsRestUntil = 0;
  directReads = 0;
  /** The number of reads that took a turn, for each of TURN_REASONS. */
  readonly turnReads = new Float64Array(TURN_REASONS.length);
  /** The reason why the reader may answer no connection at all, or NO_REASON. */
  #refusal: number;
  /** Connections with returned reads that had waited, and when the last of those arrived. */
  readonly #returned = new Map<Connection, number>();
  readonly #connections: Connections;
  readonly #counts: Counts;
  readonly #options: LoanOptions | null;

  constructor(connections: Connections, options: LoanOptions | null) {
    this.#connections = connections;
    this.#counts = connections.out.call.activity.counts;
    this.#options = options;
    this.#refusal = options === null ? TURN_REASONS.indexOf('off') : NO_REASON;
  }

  /** Sets why the reader may answer no connection. Null means that the node lets the reader answer. */
  setRefusal(reason: TurnReason | null): void {
    this.#refusal = reason === null ? NO_REASON : TURN_REASONS.indexOf(reason);
  }

  /** Call it for each request that takes a turn. `at` is its place in the slots. */
  note(connection: Connection, at: number): void {
    if (connection.borrower?.waitedMicros) addWait(connection, at);
    const bit = readersBit(connection, at);
    if (bit === 0) return;
    if (this.#options !== null) connection.borrower ??= new Borrower();
    const { borrower } = connection;
    if (borrower === null) {
      this.turnReads[this.#refusal]!++;
      return;
    }
    let { reason } = borrower;
    if (reason !== FIRST && this.#refusal !== NO_REASON) reason = this.#refusal;
    else if ((borrower.forbidden & bit) !== 0) reason = MODE;
    else if (borrower.narrowLoans > 0 && (bit & STRING_BITS) === 0) reason = COLLECTION;
    this.turnReads[reason]!++;
    borrower.sent |= bit;
    const { wantsRounds, narrowLoans, sent } = borrower;
    const mayBorrow = wantsRounds || narrowLoans <= 1 || (sent & STRING_BITS) !== 0;
    if (mayBorrow !== borrower.mayBorrow) this.#setMayBorrow(borrower, mayBorrow);
  }

  #setMayBorrow(borrower: Borrower, mayBorrow: boolean): void {
    this.borrowers += Number(mayBorrow) - Number(borrower.mayBorrow);
    borrower.mayBorrow = mayBorrow;
  }

  /** Notes that a read of the connection has needed a round of the core. */
  noteRound(id: ConnectionId): void {
    const connection = this.#connections.find(id);
    if (this.#options === null || !connection?.protocol.resp) return;
    this.needsRounds = true;
    connection.borrower ??= new Borrower();
    if (!connection.borrower.wantsRounds) this.#setWantsRounds(connection.borrower, true);
  }

  #setWantsRounds(borrower: Borrower, wantsRounds: boolean): void {
    borrower.wantsRounds = wantsRounds;
    borrower.terms = null;
    this.#setMayBorrow(borrower, wantsRounds || borrower.sent !== 0);
  }

  /** Gives the confirmation to the requests that were just parsed, from `firstSlot` on. */
  confirm({ borrower, requester, requests }: Connection, firstSlot: number): void {
    const confirmation = borrower!.confirmation!;
    confirmation.next = firstSlot;
    confirmation.end = requests;
    // A key is about to expire. The core's round also renews the leader's readings of the voters' clocks.
    requester.confirmation = borrower!.reason === EXPIRING ? null : confirmation;
    borrower!.confirmation = null;
  }

  forget(connection: Connection): void {
    if (connection.borrower === null) return;
    if (connection.borrower.mayBorrow) this.borrowers--;
    this.#returned.delete(connection);
  }

  /** Lends the connection if it is plain and idle. Call it after its replies were sent. */
  offer(connection: Connection): void {
    const { borrower } = connection;
    if (borrower === null) return;
    const canRead = isPlain(connection);
    borrower.reason = canRead ? BUSY : MODE;
    borrower.waitedMicros = 0;
    // The leader makes its own round for a forwarded read.
    const isForwarded = this.#connections.flushedAt < connection.forwardsUntil;
    if (borrower.wantsRounds && (isForwarded || !this.needsRounds))
      this.#setWantsRounds(borrower, false);
    if (!borrower.mayBorrow && borrower.narrowLoans > 1) borrower.narrowLoans--;
    if (!canRead || !borrower.mayBorrow || !isIdle(connection, this.appliedIndex)) return;
    if (borrower.narrowLoans > 0 && --borrower.narrowLoans === 0) borrower.terms = null;
    const terms = this.#termsOf(connection, borrower);
    this.#options!.port.lend(connection.id, connection.bytesIn, terms);
  }

  #termsOf({ protocol: { resp, flags, login } }: Connection, borrower: Borrower): Terms {
    const protocol = resp === null ? 'frames' : resp.isResp3 ? 'resp3' : 'resp2';
    const database = resp?.database ?? 0;
    const { terms } = borrower;
    const isSame = terms?.protocol === protocol && terms.database === database;
    if (isSame && borrower.rights === login.rights) return terms;
    const { nodeId, waitMs } = this.#options!;
    const { rights } = login;
    const commands = allowedOf(borrower.narrowLoans > 0 ? STRING_READS : ALL_READS, rights);
    borrower.rights = rights;
    borrower.forbidden = ALL_BITS & ~bitsOf(allowedOf(ALL_READS, rights));
    const grants = rights.readable;
    const readNames = borrower.wantsRounds ? READ_NAMES : '';
    borrower.terms = { protocol, database, flags, nodeId, commands, readNames, grants, waitMs };
    return borrower.terms;
  }

  returned(event: Extract<ReaderEvent, { kind: 'reads-returned' }>, now: Millis): void {
    const connection = this.#connections.find(event.connection);
    const borrower = connection?.borrower ?? null;
    if (borrower === null) return;
    borrower.reason = TURN_REASONS.indexOf(event.reason);
    borrower.waitedMicros = event.waitedMs * 1000;
    if (event.reason === 'collection') {
      if (borrower.reads === 0) this.count();
      borrower.narrowLoans = borrower.reads === 0 ? FRUITLESS_NARROW_LOANS : NARROW_LOANS;
      borrower.terms = null;
    }
    if (event.waitedMs >= 1) this.#returned.set(connection!, now - event.waitedMs);
  }

  /** Refuses the returned reads that arrived before `before` (rule 4). */
  expire(before: number): void {
    for (const [connection, since] of this.#returned) {
      const { id, slots } = connection;
      if (since >= before && slots.pending > 0) continue;
      this.#returned.delete(connection);
      for (let slot = slots.head; slot < slots.tail; slot++) {
        const at = slots.at(slot);
        if (slots.since[at]! >= (before + 1) * 1000 || readersBit(connection, at) === 0) continue;
        this.#connections.refuse(id, slot, { code: 'UNAVAILABLE', detail: null });
      }
    }
  }

  /** Brings the node's figures up to date. Call it before they are shown. */
  count(): void {
    const taken = this.#options?.port.takeCounts() ?? null;
    if (taken === null) return;
    const counts = this.#counts;
    const reads = this.#countDurations(taken);
    this.directReads += reads;
    counts.hits += taken.hits;
    counts.misses += taken.misses;
    counts.bytesIn += taken.bytesIn;
    counts.bytesOut += taken.bytesOut;
    for (const loan of taken.connections) this.#countLoan(loan);
    this.#options!.counted(reads, taken.ticketed);
  }

  #countDurations({ durations }: ReadCounts): number {
    let total = 0;
    for (const { command, micros, reads } of durations) {
      const number = NUMBERS[command];
      const request = command === 'get' ? REQUEST.GET : REQUEST.READ_CALL;
      this.#counts.commands[number]!.calls += reads;
      this.#counts.commands[number]!.micros += micros * reads;
      if (this.#counts.latency.isTracking) this.#counts.latency.track(number, micros, reads);
      this.#connections.latencies.note(request, false, micros, reads);
      total += reads;
    }
    return total;
  }

  #countLoan(loan: LoanCounts): void {
    const connection = this.#connections.find(loan.connection);
    if (connection === null) return;
    connection.borrower!.reads += loan.reads;
    connection.borrower!.bytesIn += loan.bytesIn;
    connection.bytesOut += loan.bytesOut;
    connection.activeAt = Math.max(connection.activeAt, loan.at) as Millis;
    this.#connections.noteUnsent(connection);
    // The core may have got a later command.
    if (loan.consumedBytes !== connection.bytesIn) return;
    const last = connection.protocol.resp ?? connection;
    last.lastCommand = NUMBERS[loan.command];
    last.database = loan.database;
  }
}

/** Rule 4. A write never waits in the reader. */
function addWait({ borrower, slots }: Connection, at: number): void {
  if (slots.isWrite(at)) return;
  slots.since[at]! -= borrower!.waitedMicros;
  if ((slots.tag[at]! & TAG.TRACED) !== 0) slots.trace[at]!.arrivedAt -= borrower!.waitedMicros;
}

/**
 * Returns the bit of the request's command, or 0 if the reader does not know the command. A native
 * client sends all but GET as a CALL.
 */
function readersBit({ slots, protocol }: Connection, at: number): number {
  if (protocol.resp === null) return slots.command[at] === REQUEST.GET ? 1 << COUNTED.GET : 0;
  const number = slots.tag[at]! & TAG.NUMBER;
  return number < 31 ? (1 << number) & ALL_BITS : 0;
}

const allowedOf = (commands: readonly ReadCommand[], rights: Rights): readonly ReadCommand[] =>
  rights.isAll ? commands : commands.filter((command) => mayRun(rights, command));

function isPlain({ protocol: { mode, login, resp } }: Connection): boolean {
  if (login.user === null || login.wait !== null) return false;
  return mode === 'frames' || (mode === 'resp' && isPlainResp(resp!));
}

function isPlainResp(resp: RespState): boolean {
  if (resp.isNoTouch) return false;
  const { queue, watch, subscriptions, tracking, replies } = resp;
  const hasMode = queue !== null || watch !== null || subscriptions !== null || tracking !== null;
  return !hasMode && replies === 'ON';
}

function isIdle(connection: Connection, appliedIndex: number): boolean {
  const { slots, isPaused, isClosing, isHalfClosed, unsent, lastEntries } = connection;
  if (slots.pending > 0 || unsent > 0 || isPaused || isClosing || isHalfClosed) return false;
  if (connection.receipts?.isWatching === true) return false;
  return !hasUnreadInput(connection) && (lastEntries[CATALOG_GROUP] ?? 0) <= appliedIndex;
}

function hasUnreadInput({
  protocol: { tail, backlog, skipBytes, long, resp },
}: Connection): boolean {
  if (long !== null) return true;
  if (tail.used > 0 || backlog.length > 0 || skipBytes > 0) return true;
  return resp !== null && (resp.flow !== 'open' || resp.parser.isSkipping);
}
