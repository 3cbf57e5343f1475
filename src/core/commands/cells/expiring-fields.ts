/**
 * The fields of a hash in which some have deadlines (ADR 0032). Those have a cell in two more sequences.
 *
 *   0  field → value          1  field → deadline          2  deadline, field → nothing
 *
 * 1. A deadline is a big-endian u64 in log time. A field has expired once log time is greater.
 * 2. Only an entry removes expired fields, a bounded number at a time. Until then they are stored, and
 *    this class hides them. They are the first cells of sequence 2, so counting them is one search.
 */
import { getU64BE, putU64BE } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { type Cells, EMPTY, type Span } from '../collection.ts';

const DEADLINE_BYTES = 8;
export const NO_DEADLINE = Number.POSITIVE_INFINITY;
/** Scratch space for the key of a cell. It holds nothing between calls. */
const SHORT_KEY = new Uint8Array(256);

/** What a hash's commands use of its fields, with or without deadlines. */
export type Fields = Pick<
  Cells,
  'count' | 'value' | 'find' | 'findKey' | 'put' | 'add' | 'setValue' | 'remove'
>;

export interface Times {
  readonly logTime: number;
  /** The time that a time to live counts from. Between entries it is later than log time. */
  readonly now: number;
  /** Log time minus the clocks' time. */
  readonly clockOffset: number;
}

/** A key of sequence 2. It is valid until the next call. */
function queueKey(deadline: number, { source, at, bytes }: Span): Span {
  const size = DEADLINE_BYTES + bytes;
  const key = size <= SHORT_KEY.length ? SHORT_KEY : new Uint8Array(size);
  putU64BE(key, 0, deadline);
  copyBytes(key, DEADLINE_BYTES, source, at, bytes);
  return { source: key, at: 0, bytes: size };
}

const deadlineIn = ({ source, at }: Span): number => getU64BE(source, at);

const fieldIn = ({ source, at, bytes }: Span): Span => ({
  source,
  at: at + DEADLINE_BYTES,
  bytes: bytes - DEADLINE_BYTES,
});

export class ExpiringFields implements Fields {
  readonly times: Times;
  readonly #cells: Cells;
  readonly #deadlines: Cells;
  readonly #queue: Cells;
  /** Older feature levels search for a deadline twice, and replace its cell. */
  readonly #isLean: boolean;
  /** The number of expired fields, or null until they have been counted. */
  #expired: number | null = null;

  constructor(sequences: readonly Cells[], times: Times, isLean: boolean) {
    this.#isLean = isLean;
    this.times = times;
    this.#cells = sequences[0]!;
    this.#deadlines = sequences[1]!;
    this.#queue = sequences[2]!;
  }

  /** The stored fields that have expired. */
  get expiredCount(): number {
    this.#expired ??= this.#queue.seekFrom(queueKey(this.times.logTime, EMPTY));
    return this.#expired;
  }

  get count(): number {
    return this.#cells.count - this.expiredCount;
  }

  /** No stored field has a deadline. */
  get isUnused(): boolean {
    return this.#queue.count === 0;
  }

  /** Whether a field that has not expired has a deadline. */
  get hasDeadlines(): boolean {
    return this.#queue.count > this.expiredCount;
  }

  /** The earliest deadline that is stored. */
  get firstDeadline(): number {
    return this.#queue.seek(0) ? deadlineIn(this.#queue.key) : NO_DEADLINE;
  }

  /** The time after which no field is left. */
  get lastDeadline(): number {
    const queue = this.#queue;
    return queue.seek(this.#cells.count - 1) ? deadlineIn(queue.key) : NO_DEADLINE;
  }

  get value(): Span {
    return this.#cells.value;
  }

  /** This and the next two leave the current cell of the fields alone. */
  deadlineOf(field: Span): number {
    return this.#deadlines.find(field) ? deadlineIn(this.#deadlines.value) : NO_DEADLINE;
  }

  /** When the field expires, in Unix milliseconds. Null: it never does. */
  expiresAt(field: Span): number | null {
    const deadline = this.deadlineOf(field);
    return deadline === NO_DEADLINE ? null : Math.max(0, deadline - this.times.clockOffset);
  }

  isExpired(field: Span): boolean {
    return this.expiredCount > 0 && this.deadlineOf(field) < this.times.logTime;
  }

  find(field: Span): boolean {
    return this.#cells.find(field) && !this.isExpired(field);
  }

  findKey(field: Span): boolean {
    return this.#cells.findKey(field) && !this.isExpired(field);
  }

  /** Also removes the field's deadline. `setValue` keeps it. */
  put(field: Span, value: Span): boolean {
    const hadExpired = this.#dropDeadline(field) < this.times.logTime;
    return this.#cells.put(field, value) || hadExpired;
  }

  add(field: Span, value: Span): boolean {
    return !this.find(field) && this.put(field, value);
  }

  setValue(value: Span): void {
    this.#cells.setValue(value);
  }

  remove(): void {
    this.#dropDeadline(this.#cells.key);
    this.#cells.remove();
  }

  /** The field exists. A deadline that is not in the future removes it. */
  setDeadline(field: Span, deadline: number): void {
    const keepsCell = this.#isLean && deadline > this.times.logTime && deadline !== NO_DEADLINE;
    const before = this.#dropDeadline(field, keepsCell);
    if (deadline <= this.times.logTime) {
      this.#cells.find(field);
      this.#cells.remove();
    } else if (deadline !== NO_DEADLINE) {
      const key = queueKey(deadline, field);
      this.#queue.add(key, EMPTY);
      const value = { source: key.source, at: 0, bytes: DEADLINE_BYTES };
      if (keepsCell && before !== NO_DEADLINE) this.#deadlines.setValue(value);
      else this.#deadlines.add(field, value);
    }
  }

  /** Removes the deadline of a field that exists. False: it had none. */
  persist(field: Span): boolean {
    if (!this.#isLean && this.deadlineOf(field) === NO_DEADLINE) return false;
    return this.#dropDeadline(field) !== NO_DEADLINE;
  }

  /** The deadline of a time by the clocks. */
  deadlineAt(unixMs: number): number {
    return Math.min(unixMs + this.times.clockOffset, Number.MAX_SAFE_INTEGER);
  }

  expireAt(field: Span, unixMs: number): void {
    this.setDeadline(field, this.deadlineAt(unixMs));
  }

  /** The place among the stored fields of expired field number `n`. */
  rankOfExpired(n: number): number {
    this.#queue.seek(n);
    this.#cells.find(fieldIn(this.#queue.key));
    return this.#cells.rank;
  }

  /** Removes the field that has expired first. Returns the length of its name. */
  removeExpired(): number {
    this.#queue.seek(0);
    this.#cells.find(fieldIn(this.#queue.key));
    const { bytes } = this.#cells.key;
    this.remove();
    return bytes;
  }

  /** Returns the deadline that the field had. With `keepsCell`, the caller overwrites it in sequence 1. */
  #dropDeadline(field: Span, keepsCell = false): number {
    const deadline = this.deadlineOf(field);
    if (deadline === NO_DEADLINE) return deadline;
    if (deadline < this.times.logTime) this.#expired = this.expiredCount - 1;
    if (!keepsCell) this.#deadlines.remove();
    this.#queue.find(queueKey(deadline, field));
    this.#queue.remove();
    return deadline;
  }
}
