/**
 * The reference for transactions, written from docs/protocol/transactions.md. It runs the commands
 * on a copy of all keys.
 *
 * It shares floats and patterns with the real store. Their own tests compare them with C and Redis.
 * It does not count a transaction's work, since no simulated one comes near that limit.
 */
import { matchesGlob } from '../../../src/base/glob.ts';
import {
  addLongDoubles,
  formatLongDouble,
  parseLongDouble,
} from '../../../src/base/long-double.ts';
import { CONDITION, EXPIRY, TX, TX_FLAG } from '../../../src/core/transaction.ts';
import { STATUS } from '../../../src/core/types.ts';
import { bytesOf } from './commands.ts';
import { integerOf } from './operands.ts';
import type { Answer, StoredKey } from './store.ts';
import type { TextTransaction, TextTxCommand } from './transaction-payload.ts';

const NEVER = Number.POSITIVE_INFINITY;
const VALUE_BYTES_MAX = 8 * 1024 * 1024;
const RESULT_BYTES_MAX = 15 * 1024 * 1024;
const PAGE_KEYS_MAX = 65_536;
const PAGE_BYTES_MAX = 1024 * 1024;

/** The state before a transaction. */
export interface KeySpace {
  /** Includes expired keys that are not yet removed. */
  readonly keys: ReadonlyMap<string, StoredKey>;
  readonly time: number;
  readonly revision: number;
  hashOf(key: string): bigint;
}

export interface TransactionOutcome {
  readonly answer: Answer;
  /** The keys afterwards, if anything changed. The caller still has to check the quota. */
  readonly keys: Map<string, StoredKey> | null;
}

/** `now`: the time that TTL counts from. */
export function runReference(
  before: KeySpace,
  { conditions, commands }: TextTransaction,
  now = before.time,
): TransactionOutcome {
  const run = new Run(before, now);
  const failed = conditions.findIndex((condition) => !run.holds(condition));
  if (failed >= 0) {
    const revision = run.revisionOf(conditions[failed]!.key);
    const answer = { status: STATUS.CONDITION_FAILED, revision, value: bigEndian(failed, 4) };
    return { answer, keys: null };
  }
  const rows: string[] = [];
  for (const [position, command] of commands.entries()) {
    if (position < rows.length) continue;
    const isSkipping = command.operation === TX.CHECK && !run.holds(command);
    rows.push(run.execute(command));
    for (let n = 0; isSkipping && n < command.number; n++) rows.push(row(STATUS.SKIPPED));
  }
  const value = rows.join('');
  if (value.length > RESULT_BYTES_MAX) {
    return { answer: { status: STATUS.TRANSACTION_TOO_LARGE, revision: 0, value: '' }, keys: null };
  }
  const revision = run.changed === null ? 0 : before.revision + 1;
  return { answer: { status: STATUS.VALUE, revision, value }, keys: run.changed };
}

function bigEndian(value: number | bigint, bytes: number): string {
  let text = '';
  for (let byte = bytes - 1; byte >= 0; byte--) {
    text += String.fromCharCode(Number((BigInt(value) >> BigInt(8 * byte)) & 0xffn));
  }
  return text;
}

const sized = (text: string): string => bigEndian(text.length, 4) + text;

const row = (status: number, revision = 0, value: string | number = ''): string =>
  `${String.fromCharCode(status)}\0\0\0${bigEndian(revision, 8)}${sized(`${value}`)}`;

const floatOf = (text: string) => parseLongDouble(bytesOf(text), 0, text.length);

class Run {
  /** Null until a command changes something. */
  changed: Map<string, StoredKey> | null = null;
  readonly #before: KeySpace;
  readonly #revision: number;
  readonly #now: number;

  constructor(before: KeySpace, now: number) {
    this.#before = before;
    this.#revision = before.revision + 1;
    this.#now = now;
  }

  get #keys(): ReadonlyMap<string, StoredKey> {
    return this.changed ?? this.#before.keys;
  }

  #find(key: string): StoredKey | null {
    const stored = this.#keys.get(key);
    return stored === undefined || stored.deadline < this.#before.time ? null : stored;
  }

  revisionOf(key: string): number {
    return this.#find(key)?.revision ?? 0;
  }

  holds({ condition, key, expected, second }: TextTxCommand): boolean {
    const stored = this.#find(key);
    if (condition === CONDITION.ABSENT) return stored === null;
    if (condition === CONDITION.PRESENT) return stored !== null;
    if (condition === CONDITION.EQUALS) return stored?.value === expected;
    if (condition === CONDITION.DIFFERS) return stored?.value !== expected;
    return condition !== CONDITION.REVISION || BigInt(this.revisionOf(key)) === second;
  }

  /** Returns the command's row. */
  execute(command: TextTxCommand): string {
    const { operation, key, value } = command;
    if (!this.holds(command)) return row(STATUS.CONDITION_FAILED, this.revisionOf(key));
    const stored = this.#find(key);
    switch (operation) {
      case TX.CHECK:
        return row(STATUS.OK, this.revisionOf(key));
      case TX.COUNT:
        return row(STATUS.VALUE, 0, this.#live([...this.#keys.keys()]).length);
      case TX.SCAN:
        return row(STATUS.VALUE, 0, this.#page(command));
      case TX.RANDOM_KEY: {
        const [found] = this.#live([...this.#from(command.number), ...this.#from(0n)]);
        return found === undefined ? row(STATUS.NOT_FOUND) : row(STATUS.VALUE, 0, found);
      }
      case TX.FLUSH:
        if (this.#keys.size > 0) this.changed = new Map();
        return row(STATUS.OK, this.changed === null ? 0 : this.#revision);
      case TX.SET:
        if (command.expiry !== EXPIRY.KEEP) return this.#set(key, value, this.#deadline(command));
        this.#put(key, value, stored?.deadline ?? NEVER);
        return row(STATUS.OK, this.#revision);
      case TX.INCREMENT:
      case TX.INCREMENT_FLOAT:
        return this.#add(command, stored?.value ?? '0');
      case TX.APPEND:
        return this.#overwrite(command, stored?.value.length ?? 0);
      case TX.SET_RANGE:
        if (value !== '') return this.#overwrite(command, Number(command.number));
        return row(STATUS.VALUE, this.revisionOf(key), stored?.value.length ?? 0);
      default:
        return stored === null ? row(STATUS.NOT_FOUND) : this.#onExisting(command, stored);
    }
  }

  #onExisting(command: TextTxCommand, stored: StoredKey): string {
    const { operation, key } = command;
    const { value, revision, deadline } = stored;
    switch (operation) {
      case TX.GET:
        return row(STATUS.VALUE, revision, value);
      case TX.LENGTH:
        return row(STATUS.VALUE, revision, value.length);
      case TX.GET_RANGE:
        return row(STATUS.VALUE, revision, rangeOf(value, command));
      case TX.TTL:
        return row(
          STATUS.VALUE,
          revision,
          deadline === NEVER ? -1 : Math.max(1, deadline - this.#now),
        );
      case TX.EXPIRE_TIME:
        return row(STATUS.VALUE, revision, deadline === NEVER ? -1 : deadline);
      case TX.DELETE:
        return this.#set(key, value, 0);
      case TX.EXPIRE:
        if (!this.#mayExpire(command, deadline)) return row(STATUS.CONDITION_FAILED, revision);
        return this.#set(key, value, this.#deadline(command));
      case TX.PERSIST:
        return deadline === NEVER
          ? row(STATUS.CONDITION_FAILED, revision)
          : this.#set(key, value, NEVER);
      default:
        return this.#move(command, stored);
    }
  }

  #put(key: string, value: string, deadline: number): void {
    this.changed ??= new Map(this.#before.keys);
    this.changed.set(key, { value, revision: this.#revision, deadline });
  }

  /** A deadline that is not in the future deletes the key. */
  #set(key: string, value: string, deadline: number): string {
    const isPast = deadline <= this.#before.time;
    if (isPast && this.#find(key) === null) return row(STATUS.OK);
    this.#put(key, value, deadline);
    if (isPast) this.changed!.delete(key);
    return row(STATUS.OK, this.#revision);
  }

  #deadline({ expiry, number }: TextTxCommand): number {
    if (expiry === EXPIRY.NONE) return NEVER;
    const deadline = number + BigInt(expiry === EXPIRY.AFTER ? this.#before.time : 0);
    return Math.min(Number(deadline), Number.MAX_SAFE_INTEGER);
  }

  #mayExpire(command: TextTxCommand, current: number): boolean {
    const has = (flag: number): boolean => (command.flags & flag) !== 0;
    const left = (deadline: number): number => {
      const ms = deadline - this.#before.time;
      if (ms <= 0) return -1;
      return has(TX_FLAG.IN_SECONDS) && ms !== NEVER ? Number((BigInt(ms) + 500n) / 1000n) : ms;
    };
    const [before, after] = [left(current), left(this.#deadline(command))];
    if (has(current === NEVER ? TX_FLAG.IF_EXPIRY : TX_FLAG.IF_NO_EXPIRY)) return false;
    return (
      (!has(TX_FLAG.IF_LATER) || after > before) && (!has(TX_FLAG.IF_EARLIER) || after < before)
    );
  }

  #move({ operation, key, value: target, flags }: TextTxCommand, stored: StoredKey): string {
    if (flags === TX_FLAG.IF_NEW && this.#find(target) !== null) {
      return row(STATUS.CONDITION_FAILED, stored.revision);
    }
    if (target === key) return row(STATUS.OK, stored.revision);
    this.#put(target, stored.value, stored.deadline);
    if (operation === TX.RENAME) this.changed!.delete(key);
    return row(STATUS.OK, this.#revision);
  }

  #add({ operation, key, value }: TextTxCommand, current: string): string {
    const sum = operation === TX.INCREMENT ? integerSum(current, value) : floatSum(current, value);
    if (typeof sum === 'number') return row(sum, this.revisionOf(key));
    this.#put(key, sum, this.#find(key)?.deadline ?? NEVER);
    return row(STATUS.VALUE, this.#revision, sum);
  }

  #overwrite({ key, value }: TextTxCommand, offset: number): string {
    const end = offset + value.length;
    if (end > VALUE_BYTES_MAX) return row(STATUS.VALUE_TOO_LARGE, this.revisionOf(key));
    const stored = this.#find(key);
    const old = (stored?.value ?? '').padEnd(offset, '\0');
    const whole = old.slice(0, offset) + value + old.slice(end);
    this.#put(key, whole, stored?.deadline ?? NEVER);
    return row(STATUS.VALUE, this.#revision, whole.length);
  }

  #live(keys: readonly string[]): string[] {
    return keys.filter((key) => this.#find(key) !== null);
  }

  /** The keys whose hash is at least `cursor`, by (hash, key). */
  #from(cursor: bigint): string[] {
    return [...this.#keys.keys()]
      .map((key) => ({ key, hash: this.#before.hashOf(key) }))
      .filter(({ hash }) => hash >= BigInt.asUintN(64, cursor))
      .sort((a, b) => Number(a.hash - b.hash) || (a.key < b.key ? -1 : 1))
      .map(({ key }) => key);
  }

  #page({ number, second, value: pattern, expected: prefix }: TextTxCommand): string {
    const rest = this.#from(number);
    const visited: string[] = [];
    let bytes = 0;
    let cursor = 0n;
    for (const key of rest) {
      const isFull =
        visited.length >= Math.min(Number(second), PAGE_KEYS_MAX) || bytes >= PAGE_BYTES_MAX;
      if (isFull && this.#before.hashOf(key) !== this.#before.hashOf(visited.at(-1)!)) {
        cursor = this.#before.hashOf(key);
        break;
      }
      visited.push(key);
      bytes += key.length;
    }
    const found = this.#live(visited).filter(
      (key) => key.startsWith(prefix) && matchesGlob(bytesOf(pattern), bytesOf(key), 0, key.length),
    );
    return bigEndian(cursor, 8) + bigEndian(found.length, 4) + found.map(sized).join('');
  }
}

/** The sum as text, or the status of the failure. */
function integerSum(left: string, right: string): string | number {
  const [a, b] = [integerOf(left), integerOf(right)];
  if (a === null || b === null) return STATUS.NOT_AN_INTEGER;
  return BigInt.asIntN(64, a + b) === a + b ? `${a + b}` : STATUS.OUT_OF_RANGE;
}

function floatSum(left: string, right: string): string | number {
  const [a, b] = [floatOf(left), floatOf(right)];
  if (a === null || b === null) return STATUS.NOT_A_FLOAT;
  const sum = addLongDoubles(a, b);
  return sum === 'infinite' ? STATUS.OUT_OF_RANGE : formatLongDouble(sum);
}

function rangeOf(value: string, { number, second }: TextTxCommand): string {
  if (number < 0n && second < 0n && number > second) return '';
  const place = (n: bigint): number => Math.max(0, Number(n) + (n < 0n ? value.length : 0));
  return value.slice(place(number), place(second) + 1);
}
