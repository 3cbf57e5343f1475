/**
 * A native poller's tables: reads records from one pair and writes orders to the other.
 *
 *   wake-up ─▶ records ─▶ handler … the turn … ─▶ orders ─▶ exchange ─▶ release
 *
 * 1. One call from the addon per wake-up, and one call into it per turn. A turn that overflows the
 *    tables makes more. Orders from outside a turn are exchanged in a microtask.
 * 2. Callbacks are never reentrant: the records of an exchange are delivered after the turn.
 * 3. A record's bytes stay valid until the turn for its wake-up has run, which mostly happens at once
 *    (turn-loop.ts). Otherwise `setImmediate` schedules the turn and then the release. A release
 *    scheduled before the wake-up would run too early, so it is rescheduled. The same holds for an
 *    exchange that gives back reads.
 */
import { getSystemErrorName } from 'node:util';
import { assert } from '../../base/assert.ts';
import { BytePool } from '../../base/byte-pool.ts';
import { concatBytes } from '../../base/bytes.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/text.ts';
import type { Output, WakeUps } from '../turn-loop.ts';
import {
  DIALLED_IDS,
  IN_BYTES,
  type Listener,
  type NetBinding,
  ORDER,
  ORDERS_MAX,
  OUT_BYTES,
  type PollerHandle,
  pollerConfig,
  RECORD,
  RECORDS_MAX,
  ROW_NUMBERS,
  STAT,
  STAT_COUNT,
} from './net-binding.ts';
import type { NativeTlsSettings } from './tls.ts';

/** Most peer frames are short, and a buffer for each would cost more than reading it. */
const COPIES_BYTES = 16 * 1024;

/** Called with each record: its kind and its three numbers. */
export type RecordHandler = (kind: number, id: number, a: number, b: number) => void;

export interface PollerOptions {
  readonly silentMs: number;
  readonly lingerMs: number;
  /** On a thread of its own. */
  readonly isThreaded: boolean;
}

export class NativePoller implements Output {
  readonly isThreaded: boolean;
  readonly #net: NetBinding;
  readonly #records = new Float64Array(RECORDS_MAX * ROW_NUMBERS);
  readonly #inBytes = new Uint8Array(IN_BYTES);
  readonly #orders = new Float64Array(ORDERS_MAX * ROW_NUMBERS);
  readonly #outBytes = new Uint8Array(OUT_BYTES);
  readonly #copies = new BytePool(COPIES_BYTES);
  readonly #stats = new Float64Array(STAT_COUNT);
  /** Unsent bytes by connection. A connection with none has no entry. */
  readonly #unsent = new Map<number, number>();
  #handle: PollerHandle | null;
  #handler: RecordHandler = () => {};
  #wakeUps: WakeUps | null = null;
  /** Records delivered, and records scanned for `unsentBytes`. */
  #delivered = 0;
  #noted = 0;
  #count = 0;
  #orderCount = 0;
  #outUsed = 0;
  #isFlushPlanned = false;
  #plannedRelease: NodeJS.Immediate | null = null;
  /** One function for all releases. */
  readonly #onRelease = (): void => this.#release();
  /** OpenSSL frees its global state at exit, so the thread must be gone by then. */
  readonly #onExit = (): void => this.#close();
  #isEnding = false;
  readonly #ended = Promise.withResolvers<void>();
  #dialled = 0;

  constructor(net: NetBinding, { silentMs, lingerMs, isThreaded }: PollerOptions) {
    this.#net = net;
    this.isThreaded = isThreaded;
    const handle = net.open(
      pollerConfig(silentMs, lingerMs),
      this.#records,
      this.#inBytes,
      this.#orders,
      this.#outBytes,
      (records) => this.#woken(records),
      isThreaded,
    );
    if (typeof handle === 'number') throw systemError(isThreaded ? 'thread' : 'epoll', handle);
    this.#handle = handle;
  }

  /** Starts accepting connections and delivering records to `handler`. */
  start(handler: RecordHandler, wakeUps: WakeUps | null = null): void {
    this.#handler = handler;
    this.#wakeUps = wakeUps;
    this.#net.start(this.#open());
  }

  /** Returns the port, or throws. */
  openListener(listener: Listener, at: { ip: string; port: number; mayBePeer: boolean }): number {
    const port = this.#net.openListener(this.#open(), listener, at.ip, at.port, at.mayBePeer);
    if (port < 0) throw systemError('listen', port, at.port);
    return port;
  }

  closeListener(listener: Listener): void {
    if (this.#handle !== null) this.#net.closeListener(this.#handle, listener);
  }

  isListenerOpen(listener: Listener): boolean {
    return this.#handle !== null && this.#net.isListenerOpen(this.#handle, listener);
  }

  /** Returns the port, or throws. */
  openGossip(ip: string, port: number): number {
    const bound = this.#net.openGossip(this.#open(), ip, port);
    if (bound < 0) throw systemError('bind', bound, port);
    return bound;
  }

  closeGossip(): void {
    if (this.#handle !== null) this.#net.closeGossip(this.#handle);
  }

  isGossipOpen(): boolean {
    return this.#handle !== null && this.#net.isGossipOpen(this.#handle);
  }

  /** Where datagrams for `target` go from now on. False: `ip` is no address. */
  setTarget(target: number, ip: string, port: number): boolean {
    return this.#handle !== null && this.#net.setTarget(this.#handle, target, ip, port) === 0;
  }

  /** Returns why the settings are unusable, or ''. */
  setTls(settings: NativeTlsSettings): string {
    if (this.#handle === null) return '';
    if (this.isThreaded) process.off('exit', this.#onExit).once('exit', this.#onExit);
    return this.#net.setTls(this.#handle, settings);
  }

  openReader(shared: Float64Array): void {
    this.#net.openReader(this.#open(), shared);
  }

  awaitReader(): void {
    if (this.#handle !== null) this.#net.awaitReader(this.#handle);
  }

  /** Null after the end. */
  takeReadCounts(): Float64Array | null {
    return this.#handle && new Float64Array(this.#net.takeReadCounts(this.#handle));
  }

  /** Returns the connection's id, or null after the end. LINK_UP or CLOSED follows. */
  dial(ip: string, port: number, isTls = false): number | null {
    if (this.#handle === null || this.#isEnding) return null;
    const id = DIALLED_IDS + this.#dialled++;
    const where = concatBytes([Uint8Array.of(port >>> 8, port & 255), encodeUtf8(ip)]);
    this.orderWhole(isTls ? ORDER.DIAL_TLS : ORDER.DIAL, id, where);
    return id;
  }

  /** False: the thread has died, and all I/O has stopped. */
  isUp(): boolean {
    return this.#handle === null || this.#net.isUp(this.#handle);
  }

  /** Copies `bytes`, in as many pieces as the tables ask for. */
  send(id: number, bytes: Uint8Array): void {
    let from = 0;
    while (from < bytes.length) {
      if (this.#outUsed === OUT_BYTES) this.#exchange();
      const size = Math.min(bytes.length - from, OUT_BYTES - this.#outUsed);
      const piece = size === bytes.length ? bytes : bytes.subarray(from, from + size);
      this.orderWhole(ORDER.SEND, id, piece);
      from += size;
    }
  }

  /** Best effort, like the datagram. */
  sendGossip(target: number, datagram: Uint8Array): void {
    if (datagram.length <= OUT_BYTES) this.orderWhole(ORDER.GOSSIP, target, datagram);
  }

  order(kind: number, id: number): void {
    this.orderNumbers(kind, id, 0, 0);
  }

  orderNumbers(kind: number, id: number, a: number, b: number): void {
    if (this.#handle === null) return;
    if (this.#orderCount === ORDERS_MAX) this.#exchange();
    const row = this.#orderCount++ * ROW_NUMBERS;
    const orders = this.#orders;
    orders[row] = kind;
    orders[row + 1] = id;
    orders[row + 2] = a;
    orders[row + 3] = b;
    if (this.#isFlushPlanned) return;
    this.#isFlushPlanned = true;
    queueMicrotask(this.flush);
  }

  /** Copies `bytes`, which must fit OUT_BYTES. */
  orderWhole(kind: number, id: number, bytes: Uint8Array): void {
    if (this.#handle === null) return;
    const isFull = this.#orderCount === ORDERS_MAX || this.#outUsed + bytes.length > OUT_BYTES;
    if (isFull) this.#exchange();
    this.#outBytes.set(bytes, this.#outUsed);
    this.orderNumbers(kind, id, this.#outUsed, bytes.length);
    this.#outUsed += bytes.length;
  }

  /** What the kernel had not taken when it was last tried. */
  unsentBytes(id: number): number {
    return this.#unsent.get(id) ?? 0;
  }

  /** A view of a record's bytes, valid until the turn ends. */
  bytes(at: number, size: number): Uint8Array {
    return this.#inBytes.subarray(at, at + size);
  }

  /** A record's bytes to keep for a while. Short ones share a buffer, which they keep alive. */
  copy(at: number, size: number): Uint8Array {
    return this.#copies.copy(this.#inBytes.subarray(at, at + size));
  }

  text(at: number, size: number): string {
    return decodeUtf8(this.bytes(at, size));
  }

  stat(stat: (typeof STAT)[keyof typeof STAT]): number {
    if (this.#handle !== null) this.#net.stats(this.#handle, this.#stats);
    return this.#stats[stat]!;
  }

  /**
   * Shuts down, and delivers further records only to `handler`. `flush` sends queued bytes first.
   * Resolves when no connection is left; some may close without a record.
   */
  end(flush: boolean, handler: RecordHandler = () => {}): Promise<void> {
    if (this.#handle === null || this.#isEnding) return this.#ended.promise;
    this.#isEnding = true;
    this.#handler = handler;
    if (flush) this.#exchange();
    this.#net.shutDown(this.#handle, flush);
    this.#closeIfIdle();
    return this.#ended.promise;
  }

  #open(): PollerHandle {
    assert(this.#handle !== null, 'internal', 'the poller has ended');
    return this.#handle;
  }

  /** In the middle of a turn. The records of this exchange wait for its end (rule 2). */
  sendNow(): void {
    this.#exchange();
  }

  hold(): void {
    this.#isFlushPlanned = true;
  }

  readonly flush = (): void => {
    this.#isFlushPlanned = false;
    this.#exchange();
    if (this.#delivered < this.#count) this.#deliverNew();
  };

  #exchange(): void {
    if (this.#handle === null || this.#orderCount === 0) return;
    this.#count = this.#net.exchange(this.#handle, this.#orderCount);
    this.#orderCount = 0;
    this.#outUsed = 0;
    this.#note();
  }

  #woken(count: number): void {
    this.#count = count;
    this.#note();
    this.#wakeUps?.beginWakeUp();
    this.#deliver();
    const isTaken = this.#wakeUps?.endWakeUp() ?? false;
    this.#cancelRelease();
    if (isTaken) this.#release();
    else this.#planRelease();
    if (this.#isEnding) this.#closeIfIdle();
  }

  #note(): void {
    const records = this.#records;
    for (; this.#noted < this.#count; this.#noted++) {
      const row = this.#noted * ROW_NUMBERS;
      const kind = records[row]!;
      const id = records[row + 1]!;
      const unsent = records[row + 2]!;
      if (kind === RECORD.CLOSED || (kind === RECORD.UNSENT && unsent === 0)) {
        this.#unsent.delete(id);
      } else if (kind === RECORD.UNSENT) this.#unsent.set(id, unsent);
    }
  }

  #deliver(): void {
    const records = this.#records;
    while (this.#delivered < this.#count) {
      const row = this.#delivered++ * ROW_NUMBERS;
      if (records[row] === RECORD.RECEIVED) this.#cancelRelease();
      // V8 reads a double here. Objects that hold a connection would all change their shape for it.
      const id = records[row + 1]! < 2 ** 31 ? records[row + 1]! | 0 : records[row + 1]!;
      this.#handler(records[row]!, id, records[row + 2]!, records[row + 3]!);
    }
  }

  /** For records that came without a wake-up. */
  #deliverNew(): void {
    this.#deliver();
    this.#planRelease();
  }

  #planRelease(): void {
    this.#plannedRelease ??= setImmediate(this.#onRelease);
  }

  #cancelRelease(): void {
    if (this.#plannedRelease === null) return;
    clearImmediate(this.#plannedRelease);
    this.#plannedRelease = null;
  }

  #release(): void {
    this.#plannedRelease = null;
    if (this.#handle === null) return;
    // An exchange may have left records that a microtask is about to deliver.
    if (this.#delivered === this.#count) {
      this.#count = this.#net.release(this.#handle);
      this.#delivered = 0;
      this.#noted = 0;
    }
    if (this.#count === 0) return;
    this.#note();
    this.#deliverNew();
  }

  #closeIfIdle(): void {
    if (this.stat(STAT.CONNECTIONS) === 0) this.#close();
  }

  #close(): void {
    if (this.#handle === null) return;
    process.off('exit', this.#onExit);
    this.#net.close(this.#handle);
    this.#handle = null;
    this.#ended.resolve();
  }
}

export function systemError(call: string, error: number, port: number | null = null): Error {
  const code = getSystemErrorName(error);
  return Object.assign(new Error(`${call} ${code}`), { code, port });
}
