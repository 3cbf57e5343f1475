/**
 * The reader port on the native helper (native/reader).
 *
 *   gate, permit, tables ──► shared memory       loans ──► the poller's orders
 *
 * 1. It calls into the addon only to wait for a read that is under way, and to take counts.
 * 2. The reader gets the addresses of a table's arrays. This port keeps those arrays alive until it
 *    publishes others.
 */
import { putU16, putU32 } from '../../base/bytes.ts';
import { DATABASES } from '../../core/types.ts';
import type { ConfirmedCounts, Mandate } from '../../ports/mandate.ts';
import type { ConnectionId } from '../../ports/net.ts';
import type {
  LoanCounts,
  Permit,
  ReadCommand,
  ReadCounts,
  ReaderEvent,
  ReaderPort,
  ReadTable,
  ReturnReason,
  Terms,
} from '../../ports/reader.ts';
import type { Addon } from './addon.ts';
import { MANDATE_NUMBERS, NativeMandate } from './mandate.ts';
import { ORDER, OUT_BYTES } from './net-binding.ts';
import type { NativePoller } from './poller.ts';

/** native/reader/shared.h has the same layout: four 32-bit words, then doubles. */
const WORD = { GATE: 0, EPOCH: 1, HAS_COUNTS: 2, IS_LEADER: 3 } as const;
const NUMBER = {
  ORIGIN: 2,
  END: 3,
  WALL_OFFSET: 4,
  TICKET: 5,
  HORIZON: 6,
  APPLIED: 7,
  TERM: 8,
  TABLES: 9,
} as const;
const TABLE_NUMBERS = 8;
/** The found keys follow the tables, as 32-bit words. */
const FOUND_AT = NUMBER.TABLES + DATABASES * TABLE_NUMBERS;
const FOUND = { IS_WANTED: 0, COUNT: 1, RING: 2 } as const;
const FOUND_KEYS = 32 * 1024;
const MANDATE_AT = FOUND_AT + 1 + FOUND_KEYS;
const GATE = { CLOSED: 1, READING: 2, PERMIT: 4, WAITING: 8 } as const;

/** native/reader/request.h has the same orders. Its reasons count from 1. */
const PROTOCOLS: readonly Terms['protocol'][] = ['resp2', 'resp3', 'frames'];
const COMMANDS: readonly ReadCommand[] = [
  'get',
  'mget',
  'exists',
  'hget',
  'hmget',
  'hgetall',
  'hexists',
  'sismember',
  'smembers',
];
const REASONS: readonly ReturnReason[] = [
  'unusual',
  'expiring',
  'large',
  'unread',
  'late',
  'revoked',
  'collection',
];

const TERMS_BYTES = 13;
const GRANT_BYTES = 6;
const CLOCK_SAMPLES = 8;

/** What the net keeps for each client. */
export interface Borrower {
  readonly isClosing: boolean;
  /** Those that the poller has. */
  terms: Terms | null;
}

export interface NativeReaderOptions {
  readonly poller: NativePoller;
  readonly clients: ReadonlyMap<ConnectionId, Borrower>;
  readonly placeOf: Addon['placeOf'];
  readonly deliver: (event: ReaderEvent) => void;
}

export class NativeReader implements ReaderPort {
  readonly #options: NativeReaderOptions;
  readonly #poller: NativePoller;
  readonly #numbers = new Float64Array(new SharedArrayBuffer((MANDATE_AT + MANDATE_NUMBERS) * 8));
  readonly #found = new Int32Array(this.#numbers.buffer, FOUND_AT * 8, FOUND.RING + 2 * FOUND_KEYS);
  readonly #mandate: NativeMandate;
  #foundTaken = 0;
  readonly #words = new Int32Array(this.#numbers.buffer);
  /** By database. A layout's `regionPlaces` may be replaced at any time. */
  readonly #tables = new Array<ReadTable | null>(DATABASES).fill(null);
  readonly #regionPlaces = new Array<Float64Array | null>(DATABASES).fill(null);
  #isOpen = false;
  #hasPermit = false;
  /** The wait in the last record READS_RETURNED. */
  #waitedMs = 0;
  #epoch = 0;

  constructor(options: NativeReaderOptions) {
    this.#options = options;
    this.#poller = options.poller;
    this.#mandate = new NativeMandate(options.poller, this.#numbers.subarray(MANDATE_AT));
    this.#words[WORD.GATE] = GATE.CLOSED;
    this.#numbers[NUMBER.ORIGIN] = clockOrigin();
    this.#poller.openReader(this.#numbers);
  }

  lend(connection: ConnectionId, consumedBytes: number, terms: Terms): void {
    const client = this.#options.clients.get(connection);
    if (client === undefined || client.isClosing) return;
    if (client.terms !== terms) {
      const bytes = encodeTerms(terms);
      if (bytes.length > OUT_BYTES) return;
      this.#poller.orderWhole(ORDER.TERMS, connection, bytes);
      client.terms = terms;
    }
    this.#poller.orderNumbers(ORDER.LEND, connection, consumedBytes, this.#epoch);
  }

  revoke(): void {
    this.closeGate();
    this.#epoch = (this.#epoch + 1) % 2 ** 30;
    Atomics.store(this.#words, WORD.EPOCH, this.#epoch);
    this.#numbers[NUMBER.TICKET] = 0;
    for (let database = 0; database < DATABASES; database++) this.#setTable(database, null);
    this.#setGate(GATE.CLOSED);
  }

  closeGate(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#hasPermit = false;
    const before = Atomics.or(this.#words, WORD.GATE, GATE.CLOSED);
    if ((before & GATE.READING) !== 0) this.#poller.awaitReader();
  }

  publish(permit: Permit): void {
    this.closeGate();
    const numbers = this.#numbers;
    numbers[NUMBER.END] = permit.end;
    numbers[NUMBER.WALL_OFFSET] = permit.wallOffset;
    numbers[NUMBER.TICKET] = permit.ticket;
    numbers[NUMBER.HORIZON] = permit.horizon;
    numbers[NUMBER.APPLIED] = permit.appliedIndex;
    numbers[NUMBER.TERM] = permit.term;
    this.#words[WORD.IS_LEADER] = permit.isLeader ? 1 : 0;
    for (let database = 0; database < DATABASES; database++) {
      const table = permit.tables[database] ?? null;
      const isSame =
        table === this.#tables[database] &&
        (table === null || table.layout.regionPlaces === this.#regionPlaces[database]);
      if (!isSame) this.#setTable(database, table);
    }
    this.#isOpen = true;
    this.#hasPermit = permit.end > 0;
    this.#setGate(this.#hasPermit ? GATE.PERMIT : 0);
  }

  withdraw(): void {
    if (!this.#hasPermit) return;
    this.#hasPermit = false;
    Atomics.and(this.#words, WORD.GATE, ~GATE.PERMIT);
  }

  setMandate(mandate: Mandate): void {
    this.#mandate.setMandate(mandate);
  }

  takeConfirmed(): ConfirmedCounts | null {
    return this.#mandate.takeConfirmed();
  }

  takeCounts(): ReadCounts | null {
    if (Atomics.load(this.#words, WORD.HAS_COUNTS) === 0) return null;
    const numbers = this.#poller.takeReadCounts();
    return numbers && decodeCounts(numbers);
  }

  noteFoundKeys(isWanted: boolean): void {
    Atomics.store(this.#found, FOUND.IS_WANTED, Number(isWanted));
    this.#foundTaken = Atomics.load(this.#found, FOUND.COUNT);
  }

  /** The reader may overwrite a key meanwhile. That only spoils one count. */
  takeFoundKeys(): Int32Array | null {
    const count = Atomics.load(this.#found, FOUND.COUNT);
    const keys = Math.min((count - this.#foundTaken) >>> 0, FOUND_KEYS);
    this.#foundTaken = count;
    if (keys === 0) return null;
    const first = FOUND.RING + 2 * ((count - keys) & (FOUND_KEYS - 1));
    const older = this.#found.subarray(first, first + 2 * keys);
    const taken = new Int32Array(2 * keys);
    taken.set(older);
    taken.set(this.#found.subarray(FOUND.RING, FOUND.RING + 2 * keys - older.length), older.length);
    return taken;
  }

  /** The poller's record READS_WAITING. */
  waiting(number: number, reads: number): void {
    this.#options.deliver({ kind: 'reads-waiting', number, reads });
  }

  /** The poller's record COMMIT_WANTED. */
  commitWanted(peer: number): void {
    this.#options.deliver({ kind: 'commit-wanted', peer });
  }

  /** The poller's record READS_RETURNED. */
  returned(connection: ConnectionId, reason: number, waitedMs: number): void {
    this.#waitedMs = waitedMs;
    if (reason === 0) return;
    const name = REASONS[reason - 1]!;
    this.#options.deliver({ kind: 'reads-returned', connection, reason: name, waitedMs });
  }

  /** The poller's record READS_CONFIRMED. */
  confirmed(connection: ConnectionId, term: number, stamp: number): void {
    const waitedMs = this.#waitedMs;
    this.#options.deliver({ kind: 'reads-confirmed', connection, term, stamp, waitedMs });
  }

  /** The gate is closed, so the reader is outside. */
  #setGate(bits: number): void {
    const before = Atomics.exchange(this.#words, WORD.GATE, bits);
    if ((before & GATE.WAITING) !== 0) this.#poller.order(ORDER.RETRY, 0);
  }

  #setTable(database: number, table: ReadTable | null): void {
    const at = NUMBER.TABLES + database * TABLE_NUMBERS;
    this.#tables[database] = table;
    this.#regionPlaces[database] = table?.layout.regionPlaces ?? null;
    this.#numbers[at] = 0;
    if (table === null) return;
    const { slotPlaces, capacities, lengths, regionPlaces, unitShift } = table.layout;
    const arrays = [slotPlaces, capacities, lengths, regionPlaces];
    const places = arrays.map((array) => this.#options.placeOf(array));
    const { seedHigh, seedLow, hasOwnSecrets } = table.seed;
    this.#numbers.set([...places, unitShift, seedHigh, seedLow, Number(hasOwnSecrets)], at);
  }
}

/**
 * What the system's monotonic clock showed when `performance.now()` was 0. Each sample is too low,
 * which makes the reader's clock fast, and a permit shorter.
 */
function clockOrigin(): number {
  const sample = (): number => Number(process.hrtime.bigint()) / 1e6 - performance.now();
  return Math.max(...Array.from({ length: CLOCK_SAMPLES }, sample));
}

/** native/reader/request.h has the layout. */
function encodeTerms(terms: Terms): Uint8Array {
  const { protocol, database, flags, nodeId, waitMs, commands, readNames, grants } = terms;
  const commandBits = commands.reduce((bits, name) => bits | (1 << COMMANDS.indexOf(name)), 0);
  const size = grants.reduce((sum, { name }) => sum + GRANT_BYTES + name.length, TERMS_BYTES);
  const bytes = Buffer.alloc(size + readNames.length);
  bytes.set([PROTOCOLS.indexOf(protocol), database, flags]);
  putU16(bytes, 3, nodeId);
  putU32(bytes, 5, waitMs);
  putU16(bytes, 9, commandBits);
  putU16(bytes, 11, readNames.length);
  let at = TERMS_BYTES + bytes.write(readNames, TERMS_BYTES, 'latin1');
  for (const grant of grants) {
    // The byte of database -1 is 0xff.
    bytes.set([Number(grant.isPrefix), grant.database], at);
    putU32(bytes, at + 2, grant.name.length);
    at += GRANT_BYTES + bytes.write(grant.name, at + GRANT_BYTES, 'latin1');
  }
  return bytes;
}

/** native/reader/counts.h has the layout. */
function decodeCounts(numbers: Float64Array): ReadCounts {
  let at = 0;
  const next = (): number => numbers[at++]!;
  const totals = {
    ticketed: next(),
    hits: next(),
    misses: next(),
    bytesIn: next(),
    bytesOut: next(),
  };
  const durations = Array.from({ length: next() }, () => ({
    command: COMMANDS[next()]!,
    micros: next(),
    reads: next(),
  }));
  const connections: LoanCounts[] = [];
  while (at < numbers.length) {
    connections.push({
      connection: next(),
      reads: next(),
      bytesIn: next(),
      bytesOut: next(),
      consumedBytes: next(),
      at: Math.floor(next()),
      command: COMMANDS[next()]!,
      database: next(),
    });
  }
  return { ...totals, durations, connections };
}
