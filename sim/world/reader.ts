/**
 * The twin of the native reader, for one run of a process. src/ports/reader.ts has its rules.
 *
 * 1. It stands between the net and the node, and knows only what the node has published.
 * 2. It acts like another thread: when bytes arrive, a little later, while the core is stalled, and
 *    at the node's port calls in the middle of a turn. In a paused process it does nothing.
 * 3. Where the port leaves a choice, it draws one.
 */
import { concatBytes } from '../../src/base/bytes.ts';
import { Wyhash } from '../../src/base/hash.ts';
import { millis, NEVER, type NodeId } from '../../src/base/units.ts';
import { latin1 } from '../../src/core/commands/arguments.ts';
import { UNIT_BYTES } from '../../src/core/engine/table/blocks.ts';
import {
  HEAD_ONLY,
  newRecordView,
  type RecordView,
  readRecord,
  STUB,
  valueStart,
} from '../../src/core/engine/table/record.ts';
import { FLAG } from '../../src/core/protocol/wire.ts';
import { decodeConfirmFrame } from '../../src/node/direct/frames.ts';
import type { ConfirmedCounts, Mandate } from '../../src/ports/mandate.ts';
import type { ConnectionId, NetEvent, NetPort } from '../../src/ports/net.ts';
import type {
  Permit,
  ReadCounts,
  ReaderEvent,
  ReaderPort,
  ReadTable,
  ReturnReason,
  Terms,
} from '../../src/ports/reader.ts';
import type { Clock } from './clock.ts';
import { findInMap } from './key-lookup.ts';
import { objectionTo } from './reader-cells.ts';
import { countsOf } from './reader-counts.ts';
import { countNamedReads, parseRead, type ReadRequest, replyTo } from './reader-requests.ts';
import { type ReadIndex, type RoundNote, SimulatedRounds, stands } from './reader-rounds.ts';
import type { Scheduler } from './scheduler.ts';
import type { Delay, Stream } from './streams.ts';
import { eventKind } from './trace.ts';

const READER_EVENT = eventKind('reader');
/** Small, so that runs reach it. */
const REPLY_BYTES_MAX = 4_096;
const AT_ONCE_PERMILLE = 400;
/** The chance that waiting reads return with the other input behind them, and do not wait on. */
const IMPATIENT_PERMILLE = 300;
const NO_BYTES = new Uint8Array(0);

export interface DirectRead {
  readonly connection: ConnectionId;
  readonly consumedBytes: number;
  readonly request: ReadRequest;
  readonly records: readonly (RecordView | null)[];
  readonly bytesOut: number;
  /** It ran without a permit. */
  readonly isTicketed: boolean;
  /** The index that a round of the readers confirmed for it, or null if no round did. */
  readonly confirmedIndex: number | null;
  readonly isMidTurn: boolean;
  readonly horizon: number;
  readonly at: number;
  readonly micros: number;
}

/** Input that returns to the core confirmed. */
export interface ConfirmedInput {
  readonly connection: ConnectionId;
  readonly term: number;
  readonly requests: number;
  /** The index that a round of the readers confirmed for it, or null if it has a ticket. */
  readonly confirmedIndex: number | null;
}

/** For checkers. Its methods may throw. */
export interface ReaderObserver {
  opened(permit: Permit): void;
  /** The gate has been open until now. */
  closing(): void;
  /** The terms are null if the loan is void. */
  lent(connection: ConnectionId, terms: Terms | null): void;
  /** The core has given a mandate, or has extended it. */
  mandated(mandate: Mandate): void;
  /** A read has arrived. The result is called if the reader answers it, or returns it confirmed. */
  arrived(): (read: DirectRead | ConfirmedInput) => void;
  returned(reason: ReturnReason): void;
  noted(note: RoundNote): void;
}

export interface ReaderOptions {
  readonly node: NodeId;
  readonly scheduler: Scheduler;
  readonly clock: Clock;
  readonly stream: Stream;
  readonly net: NetPort;
  readonly wakeDelay: Delay;
  readonly observer: ReaderObserver | null;
  /** False while the process is paused, and after it has ended. */
  readonly isRunning: () => boolean;
  readonly deliver: (event: NetEvent | ReaderEvent) => void;
  /** Reports an exception as a failure of the process. */
  readonly guarded: (run: () => void) => void;
}

interface WaitingRead {
  /** Null: it stands for `count` requests that only the core can run. */
  readonly request: ReadRequest | null;
  readonly count: number;
  readonly bytes: number;
  readonly sinceUs: number;
  readonly answered: ((read: DirectRead | ConfirmedInput) => void) | null;
  /** 0: no ticket was asked for it. */
  number: number;
}

interface Loan {
  readonly connection: ConnectionId;
  readonly consumedBytes: number;
  readonly terms: Terms;
  /** The bytes of `reads`, and all that came after them. */
  input: Uint8Array;
  readonly reads: WaitingRead[];
}

export class SimulatedReader implements ReaderPort {
  readonly #options: ReaderOptions;
  /** By open connection: the bytes that were delivered to the core. */
  readonly #delivered = new Map<ConnectionId, number>();
  readonly #loans = new Map<ConnectionId, Loan>();
  /** The loans that have input. */
  readonly #busy = new Set<Loan>();
  /** Null: the gate is closed. */
  #permit: Permit | null = null;
  #lastNumber = 0;
  #wakeAtUs = NEVER as number;
  #uncounted: DirectRead[] = [];
  #found: number[] | null = null;
  /** The reads that it has answered. */
  reads = 0;
  readonly rounds: SimulatedRounds;
  /** Other readers' frames that it has yet to look at. */
  readonly #frames: Uint8Array[] = [];

  constructor(options: ReaderOptions) {
    this.#options = options;
    this.rounds = new SimulatedRounds(options);
  }

  lend(connection: ConnectionId, consumedBytes: number, terms: Terms): void {
    this.interleave();
    if (this.#loans.get(connection)?.terms === terms) return;
    this.endLoan(connection);
    const isVoid = this.#delivered.get(connection) !== consumedBytes;
    this.#options.observer?.lent(connection, isVoid ? null : terms);
    if (isVoid) return;
    this.#loans.set(connection, { connection, consumedBytes, terms, input: NO_BYTES, reads: [] });
  }

  revoke(): void {
    this.closeGate();
    for (const loan of [...this.#loans.values()]) this.#end(loan, 'revoked');
  }

  closeGate(): void {
    if (this.#permit === null) return;
    this.interleave();
    this.#options.observer?.closing();
    this.#permit = null;
  }

  publish(permit: Permit): void {
    this.closeGate();
    this.#permit = { ...permit, tables: [...permit.tables] };
    this.#options.observer?.opened(this.#permit);
    this.interleave();
    this.wakeSoon();
  }

  withdraw(): void {
    this.interleave();
    if (this.#permit !== null) this.#permit.end = 0;
  }

  setMandate(mandate: Mandate): void {
    this.interleave();
    const isRenewed = mandate.quorum !== null && mandate.end !== this.rounds.mandate?.end;
    if (isRenewed) this.#options.observer?.mandated(mandate);
    this.rounds.mandate = { ...mandate };
    this.interleave();
  }

  takeConfirmed(): ConfirmedCounts | null {
    return this.rounds.takeCounts();
  }

  takeCounts(): ReadCounts | null {
    this.interleave();
    return this.#uncounted.length === 0 ? null : countsOf(this.#uncounted.splice(0));
  }

  noteFoundKeys(isWanted: boolean): void {
    this.#found = isWanted ? [] : null;
  }

  takeFoundKeys(): number[] | null {
    this.interleave();
    return this.#found === null || this.#found.length === 0 ? null : this.#found.splice(0);
  }

  isRunning(): boolean {
    return this.#options.isRunning();
  }

  isLent(connection: ConnectionId): boolean {
    return this.#loans.has(connection);
  }

  lentConnections(): Iterable<ConnectionId> {
    return this.#loans.keys();
  }

  /** Whether a read that arrives now would run under the permit. */
  hasPermit(): boolean {
    return this.#permit !== null && stands(this.#permit, this.#options.clock);
  }

  /** Takes every event of the net, and passes on what is not for the reader. */
  accept(event: NetEvent): void {
    const { deliver } = this.#options;
    if (event.kind === 'peer-frame' && decodeConfirmFrame(event.bytes) !== null) {
      this.#frames.push(event.bytes);
      this.#noticeInput();
      return;
    }
    if (event.kind === 'connected') this.#delivered.set(event.connection, 0);
    if (event.kind === 'half-closed' || event.kind === 'closed') {
      this.endLoan(event.connection);
      this.#delivered.delete(event.connection);
    }
    if (event.kind !== 'received') {
      deliver(event);
      return;
    }
    const loan = this.#loans.get(event.connection);
    if (loan === undefined) {
      this.#deliverBytes(event.connection, event.bytes);
      return;
    }
    loan.input = concatBytes([loan.input, event.bytes]);
    this.#busy.add(loan);
    this.#noticeInput();
  }

  get #hasInput(): boolean {
    return this.#busy.size + this.#frames.length > 0;
  }

  #noticeInput(): void {
    const { stream, guarded } = this.#options;
    if (stream.permille(AT_ONCE_PERMILLE)) guarded(() => this.#serve(false));
    else this.wakeSoon();
  }

  endLoan(connection: ConnectionId): void {
    const loan = this.#loans.get(connection);
    if (loan !== undefined) this.#end(loan, null);
  }

  /** The core is in the middle of a turn. The reader may run now. */
  interleave(): void {
    if (this.#hasInput && this.#options.stream.permille(AT_ONCE_PERMILLE)) this.#serve(true);
  }

  wakeSoon(): void {
    const { scheduler, stream, wakeDelay } = this.#options;
    if (this.#hasInput) this.#wakeAt(scheduler.nowUs() + stream.delay(wakeDelay));
  }

  #wakeAt(timeUs: number): void {
    const { scheduler, node, guarded } = this.#options;
    if (timeUs >= this.#wakeAtUs) return;
    this.#wakeAtUs = timeUs;
    scheduler.at(timeUs, READER_EVENT, node, () => {
      if (this.#wakeAtUs !== timeUs) return;
      this.#wakeAtUs = NEVER;
      guarded(() => this.#serve(false));
    });
  }

  #serve(isMidTurn: boolean): void {
    const { isRunning, clock, deliver } = this.#options;
    if (!isRunning()) return;
    for (const bytes of this.#frames.splice(0)) {
      if (!this.rounds.receive(bytes)) deliver({ kind: 'peer-frame', bytes });
    }
    for (const loan of [...this.#busy]) this.#serveLoan(loan, isMidTurn);
    const reads = this.#permit === null ? 0 : this.#numberReads();
    this.rounds.step(this.#lastNumber, reads);
    const { deadline } = this.rounds;
    if (deadline !== NEVER) this.#wakeAt(clock.virtualTimeOf(millis(deadline)));
    for (const loan of this.#busy) this.#wakeAt(clock.virtualTimeOf(millis(lateAt(loan))));
  }

  #serveLoan(loan: Loan, isMidTurn: boolean): void {
    const { net, clock, stream } = this.#options;
    const { connection, reads } = loan;
    const hasOtherInput = this.#parse(loan);
    while (reads.length > 0 && this.#mayRun(reads[0]!)) {
      const { request } = reads[0]!;
      let reason: ReturnReason | null = null;
      if (request !== null) {
        reason =
          net.unsentBytes(connection) > 0 ? 'unread' : this.#answer(loan, request, isMidTurn);
        if (reason === null) continue;
      }
      // No confirmation covers a read that has arrived after its round began.
      this.#end(loan, reason, !hasOtherInput && this.#isConfirmed(reads.at(-1)!));
      return;
    }
    if (reads.length > 0 && clock.monotonicMs() >= lateAt(loan)) this.#end(loan, 'late');
    else if (loan.input.length === 0) this.#busy.delete(loan);
    else if (reads.length === 0) this.#end(loan, null);
    else if (hasOtherInput && stream.permille(IMPATIENT_PERMILLE)) this.#end(loan, null);
  }

  /** Finds the new reads in the input. Returns whether anything else follows them. */
  #parse({ input, reads, terms }: Loan): boolean {
    const { clock, observer } = this.#options;
    let at = reads.reduce((sum, { bytes }) => sum + bytes, 0);
    while (at < input.length) {
      const rest = input.subarray(at);
      const request = parseRead(rest, terms);
      const count = request === null ? countNamedReads(rest, terms) : 1;
      if (count === 0) return true;
      const bytes = request?.bytes ?? rest.length;
      const answered = observer?.arrived() ?? null;
      reads.push({ request, count, bytes, sinceUs: clock.monotonicUs(), answered, number: 0 });
      at += bytes;
    }
    return false;
  }

  #mayRun(read: WaitingRead): boolean {
    return this.#isConfirmed(read) || this.hasPermit();
  }

  #isConfirmed({ number }: WaitingRead): boolean {
    if (this.#confirmed(number) !== null) return true;
    return number > 0 && number <= (this.#permit?.ticket ?? 0);
  }

  /** Null: no round of the readers lets the read run. */
  #confirmed(number: number): ReadIndex | null {
    if (number === 0 || this.#permit === null) return null;
    return this.rounds.readIndexFor(number, this.#permit.appliedIndex);
  }

  /** Returns how many reads had no number yet. */
  #numberReads(): number {
    const before = this.#lastNumber;
    for (const { reads } of this.#busy) {
      for (const read of reads) read.number ||= this.#lastNumber += read.count;
    }
    return this.#lastNumber - before;
  }

  /** Answers the loan's first read, or says why the core must. */
  #answer(loan: Loan, request: ReadRequest, isMidTurn: boolean): ReturnReason | null {
    const { net, clock } = this.#options;
    const { connection, consumedBytes, terms, reads } = loan;
    const { sinceUs, answered } = reads[0]!;
    const { tables, isLeader } = this.#permit!;
    const confirmed = this.#confirmed(reads[0]!.number);
    const horizon = Math.max(this.#permit!.horizon, confirmed?.stamp ?? 0);
    const flagsAllowed = FLAG.TYPED | (isLeader ? FLAG.REDIRECT : 0);
    if ((request.flags & ~flagsAllowed) !== 0 || !isGranted(request, terms)) return 'unusual';
    const records = request.keys.map((key) => findRecord(tables[request.database] ?? null, key));
    const objection = objectionTo(request.command, records);
    if (objection !== null) return objection;
    if (records.some((record) => record !== null && record.deadline < horizon)) return 'expiring';
    const reply = replyTo(request, records, terms);
    if (reply.length > REPLY_BYTES_MAX) return 'large';
    const read: DirectRead = {
      connection,
      consumedBytes,
      request,
      records,
      bytesOut: reply.length,
      isTicketed: !this.hasPermit(),
      confirmedIndex: confirmed?.index ?? null,
      isMidTurn,
      horizon,
      at: clock.monotonicMs(),
      micros: clock.monotonicUs() - sinceUs,
    };
    answered?.(read);
    net.send(connection, reply);
    this.#uncounted.push(read);
    for (const [at, key] of request.keys.entries()) {
      if (records[at] === null || request.command === 'exists') continue;
      this.#found?.push(hashOf(tables[request.database]!, key).high | 0, request.database);
    }
    this.reads++;
    reads.shift();
    loan.input = loan.input.subarray(request.bytes);
    return null;
  }

  #end(loan: Loan, reason: ReturnReason | null, isConfirmed = false): void {
    const { deliver, observer } = this.#options;
    const { connection, input, reads } = loan;
    this.#loans.delete(connection);
    this.#busy.delete(loan);
    if (reason !== null && reads.length > 0) {
      const waitedMs = this.#waitedMs(reads[0]!);
      observer?.returned(reason);
      deliver({ kind: 'reads-returned', connection, reason, waitedMs });
    }
    if (isConfirmed) this.#confirm(loan);
    if (input.length > 0) this.#deliverBytes(connection, input);
  }

  #confirm({ connection, reads }: Loan): void {
    const { term } = this.#permit!;
    const { answered, number } = reads.at(-1)!;
    const requests = reads.reduce((sum, { count }) => sum + count, 0);
    const round = this.#confirmed(number);
    answered?.({ connection, term, requests, confirmedIndex: round?.index ?? null });
    const stamp = Math.ceil(round?.stamp ?? 0);
    const waitedMs = this.#waitedMs(reads[0]!);
    this.#options.deliver({ kind: 'reads-confirmed', connection, term, stamp, waitedMs });
  }

  #waitedMs({ sinceUs }: WaitingRead): number {
    return Math.floor((this.#options.clock.monotonicUs() - sinceUs) / 1_000);
  }

  #deliverBytes(connection: ConnectionId, bytes: Uint8Array): void {
    const before = this.#delivered.get(connection);
    if (before !== undefined) this.#delivered.set(connection, before + bytes.length);
    this.#options.deliver({ kind: 'received', connection, bytes });
  }
}

/** When the loan's first read has waited for too long, on the monotonic clock. */
const lateAt = ({ reads, terms }: Loan): number =>
  Math.ceil(reads[0]!.sinceUs / 1_000 + terms.waitMs);

function isGranted({ keys, database }: ReadRequest, { grants }: Terms): boolean {
  const here = grants.filter((grant) => grant.database === -1 || grant.database === database);
  return keys
    .map(latin1)
    .every((key) => here.some((it) => (it.isPrefix ? key.startsWith(it.name) : key === it.name)));
}

const word = (): Uint32Array => new Uint32Array(1);

function hashOf({ seed }: ReadTable, key: Uint8Array): Wyhash {
  const hash = new Wyhash(seed.seedHigh, seed.seedLow, seed.hasOwnSecrets);
  hash.hash(key, 0, key.length);
  return hash;
}

function findRecord(table: ReadTable | null, key: Uint8Array): RecordView | null {
  if (table === null) return null;
  const { layout } = table;
  const hash = hashOf(table, key);
  const found = { high: Uint32Array.of(hash.high), low: word(), slot: word(), address: word() };
  findInMap(layout, key, found, 0);
  const address = found.address[0]!;
  if (address === 0) return null;
  const record = newRecordView();
  const at = (address & (2 ** layout.unitShift - 1)) * UNIT_BYTES;
  readRecord(layout.regions[address >>> layout.unitShift]!, at, record, HEAD_ONLY);
  if (!record.isCold) return record;
  // The native reader knows no stubs: it sees a large value, which starts at the next multiple of 16.
  record.valueBytes |= STUB;
  record.valueAt = valueStart(record.keyAt + record.keyBytes, record.valueBytes);
  return record;
}

/** The net port as the node sees it. The reader may run at each call. */
export function netBehind(reader: SimulatedReader, net: NetPort): NetPort {
  return {
    ...net,
    sendPeer(target, frame) {
      net.sendPeer(target, frame);
      reader.interleave();
    },
    send(connection, bytes) {
      reader.interleave();
      reader.endLoan(connection);
      net.send(connection, bytes);
    },
    close(connection, reset) {
      reader.interleave();
      reader.endLoan(connection);
      net.close(connection, reset);
    },
  };
}
