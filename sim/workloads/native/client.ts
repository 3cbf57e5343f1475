/**
 * A client that sends random requests. It speaks the real wire protocol over a simulated
 * connection, keeps several requests in flight, and records requests and replies.
 *
 * 1. Every value it writes is unique, so a read identifies the write it saw.
 * 2. When a connection ends, unanswered writes have an unknown outcome. A client with a session
 *    retries them with the same sequence until it gets a reply.
 * 3. It sometimes closes an idle session and opens another.
 */

import { errorRow, isErrorCode } from '../../../src/base/errors.ts';
import { asciiBytes, decodeUtf8 } from '../../../src/base/text.ts';
import type { NodeId } from '../../../src/base/units.ts';
import {
  newRequestView,
  type RequestView,
  writeRequest,
} from '../../../src/core/protocol/client.ts';
import { FrameWriter } from '../../../src/core/protocol/frame-writer.ts';
import { NO_STATUS, ReplyReader, readRefusal } from '../../../src/core/protocol/replies.ts';
import { FLAG, REPLY, REQUEST } from '../../../src/core/protocol/wire.ts';
import { STATUS } from '../../../src/core/types.ts';
import { violate } from '../../check/online/violate.ts';
import type { ClientProbes, Retry } from '../../check/probes/clients.ts';
import type { WorkloadConfig } from '../../run/config.ts';
import type { SimulatedNet } from '../../world/net.ts';
import type { ClientConnection } from '../../world/net-clients.ts';
import type { Scheduler } from '../../world/scheduler.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import type { History, Pending } from '../replies/history.ts';
import {
  checkFresh,
  checkNoLaterWrite,
  checkRefusal,
  readReplies,
} from '../replies/reply-checks.ts';
import { drawAction, GROWING, put, resultOf, statusNamed } from './actions.ts';
import { ClientSession } from './client-session.ts';
import { ReadPauses } from './read-pauses.ts';
import { RequestNumbers } from './request-numbers.ts';
import { Retries } from './retries.ts';

const CLIENT_EVENT = eventKind('client');
const CONNECT_MS_MAX = 1_000;
const CLOSE_PERMILLE = 20;
const NO_BYTES = new Uint8Array(0);
/** The chance that a refused client switches nodes. After faults end, it always does. */
const MOVE_PERMILLE = 150;

/** A request without an answer. */
interface Asked {
  readonly seq: number;
  /** Position in the session; 0: sessionless. */
  readonly sequence: number;
  readonly view: RequestView;
  /** Null for what is not part of the history: opening or closing a session, stale reads. */
  readonly pending: Pending | null;
  askedAtMs: number;
  /** Null: not retried. */
  retry: Retry | null;
  tries: number;
}

export interface ClientOptions {
  readonly name: string;
  readonly net: SimulatedNet;
  readonly scheduler: Scheduler;
  readonly stream: Stream;
  /** A separate stream that decides when the client stops reading. */
  readonly readPauses: Stream;
  readonly workload: WorkloadConfig;
  /** Whether its counters start where they would be after years. */
  readonly isOld: boolean;
  readonly nodes: readonly NodeId[];
  readonly history: History;
  readonly probes: ClientProbes;
  /** Returns a number that is unique in the run. */
  readonly nextOrder: () => number;
}

export class SimulatedClient {
  readonly #options: ClientOptions;
  readonly #writer = new FrameWriter(7);
  #reader = new ReplyReader();
  #connection: ClientConnection | null = null;
  #connectingSinceMs = 0;
  #connectionOrder = 0;
  #asked: Asked[] = [];
  readonly #seqs: RequestNumbers;
  #serial = 0;
  readonly #retries = new Retries<Asked>();
  readonly #readPauses: ReadPauses;
  readonly #usesSession: boolean;
  readonly #session: ClientSession;
  /** The value that the last read of each key returned. */
  readonly #lastSeen = new Map<string, string | null>();
  #isRefused = false;
  isStopped = false;
  /** What is still to be probed; null: an ordinary client. */
  #probes: { readonly key: string; readonly isWrite: boolean }[] | null = null;

  constructor(options: ClientOptions) {
    this.#options = options;
    this.#seqs = new RequestNumbers(options.isOld);
    this.#session = new ClientSession(options.isOld);
    this.#readPauses = new ReadPauses(options.readPauses, options.workload.dawdlePermille);
    this.#usesSession =
      options.name !== 'probe' && options.stream.permille(options.workload.sessionPermille);
  }

  start(): void {
    this.#tickAfter(this.#options.stream.below(5_000));
  }

  /** Reads and then writes once for each of `keys`. Retries refused and lost requests. */
  startProbing(keys: readonly string[]): void {
    this.#probes = keys.flatMap((key) => [
      { key, isWrite: false },
      { key: `p${key}`, isWrite: true },
    ]);
    this.start();
  }

  /** Whether the session is this client's, or may be the one that it is opening. */
  mayOwn = (id: number): boolean => this.#session.mayBe(id);

  /** Nothing waits for an answer. */
  get isIdle(): boolean {
    return this.#asked.length === 0 && this.#retries.waiting.length === 0;
  }

  isDone(): boolean {
    return this.#probes !== null && this.#probes.length === 0 && this.#asked.length === 0;
  }

  #nowMs(): number {
    return Math.floor(this.#options.scheduler.nowUs() / 1_000);
  }

  #tickAfter(delayUs: number): void {
    this.#options.scheduler.after(delayUs, CLIENT_EVENT, 0, () => this.#tick());
  }

  #tick(): void {
    const { stream, workload } = this.#options;
    if (this.isDone() || (this.isStopped && this.isIdle)) return;
    if (this.#connection === null) this.#connect();
    else if (this.#isReadPaused(this.#connection)) this.#ask();
    else if (!this.#connection.isConnected) this.#wait();
    else if (this.#hasTimedOut()) this.#drop(true);
    else if (this.#probes !== null) this.#askProbe(this.#probes);
    else this.#askOn();
    // A probing client has no think time.
    const thinkMs = this.#probes === null ? workload.thinkMs : 0;
    this.#tickAfter(500 + stream.below(Math.max(1, thinkMs * 2_000)));
  }

  #askOn(): void {
    this.#askAgain();
    if (!this.isStopped) this.#ask();
  }

  #isReadPaused(connection: ClientConnection): boolean {
    if (!connection.isConnected || this.#probes !== null) return false;
    if (!this.isStopped) return this.#readPauses.isPaused(connection, this.#nowMs());
    this.#readPauses.end(connection);
    return false;
  }

  /** Abandons a connection that the node neither accepts nor refuses. */
  #wait(): void {
    const patienceMs = Math.min(this.#options.workload.patienceMs, CONNECT_MS_MAX);
    if (this.#nowMs() - this.#connectingSinceMs > patienceMs) this.#drop(true);
  }

  #hasTimedOut(): boolean {
    const oldest = this.#asked[0];
    if (oldest === undefined) return false;
    return this.#nowMs() - oldest.askedAtMs > this.#options.workload.patienceMs;
  }

  #connect(): void {
    const { net, stream, nodes, name } = this.#options;
    this.#reader = new ReplyReader();
    this.#connectingSinceMs = this.#nowMs();
    this.#connectionOrder = this.#options.nextOrder();
    this.#connection = net.connect(stream.pick(nodes), name, {
      connected: () => this.#resume(),
      received: (bytes) => this.#receive(bytes),
      closed: () => this.#drop(false),
    });
  }

  /** On a new connection, resends the session's requests in order, with the same sequences. */
  #resume(): void {
    for (const asked of this.#asked) {
      asked.askedAtMs = this.#nowMs();
      asked.retry ??= this.#options.probes.retried(asked.view.key);
      writeRequest(this.#writer, asked.view);
    }
    this.#flush();
  }

  /** Retries the refused requests of this session with the same sequences. */
  #askAgain(): void {
    if (this.#retries.waiting.length === 0) return;
    for (const asked of this.#retries.take()) {
      if (asked.view.session !== this.#session.id) this.#options.history.lost(asked.pending!);
      else this.#sendAgain(asked);
    }
    this.#flush();
  }

  #sendAgain(asked: Asked): void {
    const seq = this.#seqs.take();
    asked.view.seq = seq;
    asked.retry ??= this.#options.probes.retried(asked.view.key);
    this.#asked.push({ ...asked, seq, askedAtMs: this.#nowMs() });
    writeRequest(this.#writer, asked.view);
  }

  /** Ends the connection. Writes without a session now have an unknown outcome. */
  #drop(isOurs: boolean): void {
    const { history, stream } = this.#options;
    this.#readPauses.reset();
    if (isOurs) this.#connection?.close(stream.permille(500));
    this.#connection = null;
    const kept: Asked[] = [];
    for (const asked of this.#asked) {
      if (asked.sequence > 0 && asked.view.session === this.#session.id) kept.push(asked);
      else if (asked.pending !== null) history.lost(asked.pending);
    }
    this.#asked = kept;
    this.#session.isOpening = false;
  }

  #ask(): void {
    const { stream, workload } = this.#options;
    const capacity = workload.pipeline - this.#asked.length - this.#retries.waiting.length;
    const session = this.#session;
    if (capacity <= 0 || session.isClosing) return;
    if (session.id !== 0 && this.isIdle && stream.permille(CLOSE_PERMILLE)) {
      const view = session.close();
      this.#sendNow({ view, pending: null, sequence: view.sequence });
      return;
    }
    if (this.#usesSession && session.id === 0) {
      const mayOpen = !session.isOpening && this.#asked.length === 0;
      if (mayOpen) this.#sendNow({ view: session.open(), pending: null, sequence: 0 });
      return;
    }
    const count = stream.between(1, capacity);
    for (let n = 0; n < count; n++) this.#askOne();
    this.#flush();
  }

  /** Sends one probe at a time. Its reply removes it from the list. */
  #askProbe(probes: { readonly key: string; readonly isWrite: boolean }[]): void {
    const next = probes[0];
    if (next === undefined || this.#asked.length > 0) return;
    const view = newRequestView();
    view.command = next.isWrite ? REQUEST.PUT : REQUEST.GET;
    view.key = asciiBytes(next.key);
    const value = `${this.#options.name}.${++this.#serial}`;
    view.value = asciiBytes(value);
    const call = next.isWrite ? put(value) : ({ name: 'get' } as const);
    const pending = this.#options.history.call(
      this.#options.name,
      next.key,
      call,
      this.#connectionOrder,
    );
    this.#send({ view, pending, sequence: 0 });
    this.#flush();
  }

  #askOne(): void {
    const { stream, workload, history, name } = this.#options;
    const serial = `${name}.${++this.#serial}`;
    const action = drawAction(stream, workload, serial, this.#lastSeen);
    const view = newRequestView();
    view.command = action.command;
    view.flags = action.flags;
    view.key = asciiBytes(action.key);
    view.value = asciiBytes(action.value);
    view.expected = action.expected === null ? null : asciiBytes(action.expected);
    let sequence = 0;
    if (this.#session.id > 0 && action.isWrite) {
      sequence = this.#session.use(view);
      view.lowestUnacknowledged = this.#lowestSequence(sequence);
    }
    const isStale = (view.flags & FLAG.STALE) !== 0;
    // A request in a session may be retried, so it has no order relative to others.
    const order = sequence > 0 ? this.#options.nextOrder() : this.#connectionOrder;
    const pending = isStale ? null : history.call(name, action.key, action.call, order);
    this.#send({ view, pending, sequence });
  }

  #lowestSequence(fallback: number): number {
    let lowest = fallback;
    for (const { sequence } of [...this.#asked, ...this.#retries.waiting]) {
      if (sequence > 0 && sequence < lowest) lowest = sequence;
    }
    return lowest;
  }

  #sendNow(request: Omit<Asked, 'seq' | 'askedAtMs' | 'retry' | 'tries'>): void {
    this.#send(request);
    this.#flush();
  }

  #send(request: Omit<Asked, 'seq' | 'askedAtMs' | 'retry' | 'tries'>): void {
    const seq = this.#seqs.take();
    request.view.seq = seq;
    this.#asked.push({ ...request, seq, askedAtMs: this.#nowMs(), retry: null, tries: 0 });
    writeRequest(this.#writer, request.view);
  }

  #flush(): void {
    if (this.#writer.pendingBytes > 0) this.#connection?.send(this.#writer.take());
  }

  #receive(bytes: Uint8Array): void {
    this.#isRefused = false;
    readReplies(this.#reader, bytes, (row) => this.#take(row));
    if (this.#isRefused && this.#isToMove()) this.#drop(true);
  }

  #isToMove(): boolean {
    if (this.isStopped) return true;
    return this.#asked.length === 0 && this.#options.stream.permille(MOVE_PERMILLE);
  }

  #take(row: number): void {
    const reader = this.#reader;
    const at = this.#asked.findIndex(({ seq }) => seq === reader.seq[row]);
    if (at !== 0) violate('program-order', 'a reply out of order, or without a request');
    const asked = this.#asked.shift()!;
    const isDone = reader.status[row] === STATUS.OK;
    const { command } = asked.view;
    if (this.#session.answered(command, isDone, reader.revision[row]!)) return;
    this.#record(asked, row);
  }

  #record(asked: Asked, row: number): void {
    const reader = this.#reader;
    const { history, probes } = this.#options;
    const status = reader.status[row]!;
    if (status === NO_STATUS) {
      this.#recordRefusal(asked, row);
      return;
    }
    const { call } = asked.pending ?? { call: { name: 'get' as const } };
    const result = resultOf(call, status, reader.value(row));
    checkFresh(asked.view.flags, reader.staleMs[row]!);
    if (this.#probes !== null) this.#probes.shift();
    if (call.name === 'get') this.#lastSeen.set(decodeUtf8(asked.view.key), result);
    checkNoLaterWrite(reader.value(row), asked.view, this.#asked);
    history.revisions.check(asked.view, reader, row);
    probes.answered(reader.revision[row]!, asked.retry);
    if (GROWING.has(call.name)) probes.grew(asked.view.key);
    if (asked.pending !== null) history.answered(asked.pending, result);
    else history.staleReads++;
  }

  #recordRefusal(asked: Asked, row: number): void {
    const { history, probes } = this.#options;
    const { code, outcome } = readRefusal(this.#reader, row);
    probes.refused(code, asked.view.key);
    checkRefusal(code, outcome);
    if (this.#reader.command[row] !== REPLY.ERROR && this.#reader.command[row] !== REPLY.FAILURE) {
      violate('program-order', `an unexpected reply to ${asked.view.command}`);
    }
    this.#isRefused = true;
    if (code === 'SESSION_EXPIRED') this.#session.expired(asked.view.session);
    // A quota refusal counts as served.
    if (code === 'QUOTA_EXCEEDED') this.#probes?.shift();
    if (asked.pending === null || this.#retries.keep(asked, this.#session.id, code)) return;
    const { call } = asked.pending;
    const seen = resultOf(call, statusNamed(code), NO_BYTES);
    if (seen !== null && call.name !== 'get') history.answered(asked.pending, seen);
    else if (isErrorCode(code) && errorRow(code).outcome === 'not-applied') {
      // A retry under a session may be refused though the first attempt was executed.
      if (asked.sequence > 0) history.lost(asked.pending);
      else if (code === 'QUOTA_EXCEEDED') history.declined(asked.pending);
      else history.void(asked.pending);
    } else history.lost(asked.pending);
  }
}
