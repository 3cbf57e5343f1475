/**
 * The reference store: a naive implementation over Maps, written from the rules of src/core/store
 * and not from its code. The simulator and the store's property tests compare the real store with
 * it. Keys and values are Latin-1 strings.
 *
 * For each log entry, call `beginEntry`, then `apply` for each command.
 *
 * To add an operation, add a row to `RULES` in operands.ts and a case to `#execute`, or to
 * `#executeOnKey` if it has one key. To cover it in the property tests, generate it in
 * src/core/store/plan.ts.
 */
import { Wyhash } from '../../../src/base/hash.ts';
import { COMMAND_FLAG } from '../../../src/core/command.ts';
import { OPERATION, type Settings, STATUS, VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import { bytesOf, type TextCommand } from './commands.ts';
import { integerOf, isValidCommand, settingsAfter } from './operands.ts';
import { runReference } from './transaction.ts';
import { transactionOf } from './transaction-payload.ts';

const { DEADLINE, IF_ABSENT, IF_PRESENT, KEEP_DEADLINE, RETURN_OLD, SESSION } = COMMAND_FLAG;

/** A command's result. In a session's cache, `value` is null if it was too large to keep. */
export interface Answer {
  readonly status: number;
  readonly revision: number;
  readonly value: string | null;
}

export interface StoredKey {
  readonly value: string;
  readonly revision: number;
  readonly deadline: number;
}

export interface StoredSession {
  floor: number;
  usedTime: number;
  readonly results: Map<number, Answer>;
}

const answer = (status: number, revision = 0, value: string | null = ''): Answer => ({
  status,
  revision,
  value,
});

// Repeated here on purpose: a change to the real store's constants must fail the comparison.
const KEY_OVERHEAD = 64;
const SESSIONS_LEVEL = 2;
const TRANSACTIONS_LEVEL = 3;
const SESSION_WINDOW = 1024;
const SESSION_RESULT_BYTES_MAX = 4096;
const ABSENT = 0xffff_ffff;

export class ReferenceStore {
  keys = new Map<string, StoredKey>();
  /** In the order of last use. */
  readonly sessions = new Map<number, StoredSession>();
  revision = 0;
  time = 0;
  /** Advances with `time`, but by at most a quarter of the idle timeout per entry. */
  #sessionTime = 0;
  #term = 0;
  readonly #group: number;
  readonly #expiredPerEntryMax: number;
  #settings: Settings;
  readonly #hash: Wyhash;
  /** Every scan sorts all keys by their hashes. */
  readonly #hashes = new Map<string, bigint>();

  constructor(settings: Settings, group: number, expiredPerEntryMax: number) {
    this.#group = group;
    const seed = settings.tableSeed;
    const high = Number.parseInt(seed.slice(0, 8), 16);
    this.#hash = new Wyhash(high, Number.parseInt(seed.slice(8), 16));
    this.#settings = settings;
    this.#expiredPerEntryMax = expiredPerEntryMax;
  }

  get logicalBytes(): number {
    return sizeOfAll(this.keys);
  }

  /** Advances log time. Removes a bounded number of expired keys and sessions, oldest first. */
  beginEntry({ term, stamp }: { readonly term: number; readonly stamp: number }): void {
    const { featureLevel, sessionIdleMs } = this.#settings;
    const isBound = featureLevel >= SESSIONS_LEVEL;
    const most = isBound ? Math.ceil(sessionIdleMs / 4) : Number.POSITIVE_INFINITY;
    this.#sessionTime += Math.min(stamp - this.time, most);
    this.#term = term;
    this.time = stamp;
    const due: [string, StoredKey][] = [];
    for (const [key, stored] of this.keys)
      if (this.#isExpired(stored.deadline)) due.push([key, stored]);
    due.sort(([left, a], [right, b]) => a.deadline - b.deadline || this.#inOrder(left, right));
    for (const [key] of due.slice(0, this.#expiredPerEntryMax)) this.keys.delete(key);
    let ended = 0;
    for (const [id, session] of this.sessions) {
      const isTooMany = this.sessions.size > this.#settings.sessionsMax;
      if (ended === this.#expiredPerEntryMax || !(this.#isIdle(session) || isTooMany)) break;
      this.sessions.delete(id);
      ended++;
    }
  }

  /**
   * Calls `look` with the next entry's time, before that entry removes anything. A read that waited
   * for a key's expiry runs in this state. Its scans still visit the expired keys.
   */
  atTime(stamp: number, look: () => void): void {
    const { time } = this;
    this.time = stamp;
    look();
    this.time = time;
  }

  /** The result of a GET at the current log time. */
  get(key: string): Answer {
    const stored = this.keys.get(key);
    if (stored === undefined || this.#isExpired(stored.deadline)) return answer(STATUS.NOT_FOUND);
    return answer(STATUS.VALUE, stored.revision, stored.value);
  }

  /** The result of a READ. `now`: the time that TTL counts from. */
  read(payload: string, now = this.time): Answer {
    const transaction = transactionOf(payload);
    const isRead = transaction?.commands.every(({ operation }) => operation < 16) === true;
    return isRead ? runReference(this, transaction!, now).answer : answer(STATUS.MALFORMED);
  }

  hashOf(key: string): bigint {
    const hash = this.#hashes.get(key) ?? this.#hashOf(bytesOf(key));
    this.#hashes.set(key, hash);
    return hash;
  }

  apply(command: TextCommand): Answer {
    if ((command.flags & SESSION) === 0) return this.#execute(command);
    const session = this.sessions.get(command.session);
    this.sessions.delete(command.session);
    if (session === undefined || this.#isIdle(session)) return answer(STATUS.SESSION_EXPIRED);
    if (command.operation === OPERATION.CLOSE_SESSION && isValidCommand(command)) {
      return answer(STATUS.OK, ++this.revision);
    }
    this.sessions.set(command.session, session);
    session.usedTime = this.#sessionTime;
    session.floor = Math.max(session.floor, command.lowestUnacknowledged);
    for (const stored of [...session.results.keys()]) {
      if (stored < session.floor) session.results.delete(stored);
    }
    return this.#applyOnce(session, command);
  }

  #applyOnce(session: StoredSession, command: TextCommand): Answer {
    const { sequence } = command;
    if (sequence < session.floor) return answer(STATUS.SEQUENCE_BELOW_FLOOR);
    if (sequence > session.floor + SESSION_WINDOW - 1) {
      return answer(STATUS.SEQUENCE_BEYOND_WINDOW);
    }
    const before = session.results.get(sequence);
    if (before !== undefined) return retryAnswer(before);
    const now = this.#execute(command);
    session.results.set(sequence, this.#mayKeep(now) ? now : { ...now, value: null });
    return now;
  }

  #mayKeep({ value }: Answer): boolean {
    const size = value!.length;
    let stored = 0;
    for (const { results } of this.sessions.values()) {
      for (const kept of results.values()) stored += kept.value?.length ?? 0;
    }
    const fits = stored + size <= this.#settings.sessionResultBytesMax;
    return size === 0 || (size <= SESSION_RESULT_BYTES_MAX && fits);
  }

  #isExpired(deadline: number): boolean {
    return this.time > deadline;
  }

  #isIdle({ usedTime }: StoredSession): boolean {
    return this.#sessionTime - usedTime > this.#settings.sessionIdleMs;
  }

  #inOrder(left: string, right: string): number {
    const [a, b] = [this.hashOf(left), this.hashOf(right)];
    return a < b ? -1 : a > b ? 1 : left < right ? -1 : 1;
  }

  #hashOf(bytes: Uint8Array): bigint {
    this.#hash.hash(bytes, 0, bytes.length);
    return (BigInt(this.#hash.high) << 32n) | BigInt(this.#hash.low);
  }

  #execute(command: TextCommand): Answer {
    if (!isValidCommand(command)) return answer(STATUS.MALFORMED);
    switch (command.operation) {
      case OPERATION.FLUSH_ALL:
        if (this.keys.size === 0) return answer(STATUS.OK);
        this.keys.clear();
        return answer(STATUS.OK, ++this.revision);
      case OPERATION.TRANSACTION:
        return this.#transact(command.value);
      case OPERATION.OPEN_SESSION:
        return this.#open();
      case OPERATION.SETTINGS:
        return this.#change(command.value);
      case OPERATION.CLOSE_SESSION:
        return answer(STATUS.MALFORMED);
      default:
        return this.#executeOnKey(command, command.key);
    }
  }

  #transact(payload: string): Answer {
    const isKnown = this.#settings.featureLevel >= TRANSACTIONS_LEVEL;
    const transaction = isKnown ? transactionOf(payload) : null;
    if (transaction === null) return answer(STATUS.MALFORMED);
    const { answer: result, keys } = runReference(this, transaction);
    if (keys === null) return result;
    const allowed = Math.max(this.logicalBytes, this.#settings.quotaBytes);
    if (sizeOfAll(keys) > allowed) return answer(STATUS.QUOTA_EXCEEDED);
    this.keys = keys;
    this.revision++;
    return result;
  }

  #open(): Answer {
    if (this.sessions.size >= this.#settings.sessionsMax) {
      this.sessions.delete([...this.sessions.keys()][0]!);
    }
    this.revision++;
    const id = this.#settings.featureLevel < SESSIONS_LEVEL ? this.revision : this.#drawId();
    this.sessions.set(id, { floor: 0, usedTime: this.#sessionTime, results: new Map() });
    return answer(STATUS.OK, id);
  }

  /** The first free id at or after a 53-bit hash of group, term, log time and revision. */
  #drawId(): number {
    const words = new BigUint64Array(4);
    words.set([this.#group, this.#term, this.time, this.revision].map(BigInt));
    let id = Number(BigInt.asUintN(53, this.#hashOf(new Uint8Array(words.buffer))));
    while (id === 0 || this.sessions.has(id)) id = id === 2 ** 53 - 1 ? 1 : id + 1;
    return id;
  }

  #change(value: string): Answer {
    const settings = settingsAfter(this.#settings, value);
    if (settings === null) return answer(STATUS.MALFORMED);
    this.#settings = settings;
    return answer(STATUS.OK, ++this.revision);
  }

  #executeOnKey(command: TextCommand, key: string): Answer {
    const { operation, flags, value, deadline } = command;
    const isSplit = operation !== OPERATION.COMPARE_AND_SWAP || splitSwap(value) !== null;
    if (!isSplit) return answer(STATUS.MALFORMED);
    const found = this.keys.get(key);
    if (found !== undefined && this.#isExpired(found.deadline)) this.keys.delete(key);
    const stored = this.keys.get(key);
    switch (operation) {
      case OPERATION.PUT: {
        const forbidden = stored === undefined ? IF_PRESENT : IF_ABSENT;
        return (flags & forbidden) !== 0 ? failed(stored) : this.#write(command, value);
      }
      case OPERATION.COMPARE_AND_SWAP: {
        const { expected, next } = splitSwap(value)!;
        return (stored?.value ?? null) === expected ? this.#write(command, next) : failed(stored);
      }
      case OPERATION.DELETE:
        if (stored === undefined) return answer(STATUS.NOT_FOUND);
        this.keys.delete(key);
        return changed(++this.revision, flags, stored);
      case OPERATION.INCREMENT:
        return this.#increment(key, stored, value);
      case OPERATION.APPEND: {
        const whole = (stored?.value ?? '') + value;
        if (whole.length > VALUE_BYTES_MAX) return answer(STATUS.VALUE_TOO_LARGE);
        return this.#rewrite(key, whole, `${whole.length}`);
      }
      case OPERATION.EXPIRE:
        return this.#expire(key, stored, deadline);
      case OPERATION.PERSIST:
        return this.#persist(key, stored);
      default:
        throw new Error(`the reference store does not implement operation ${operation}`);
    }
  }

  #increment(key: string, stored: StoredKey | undefined, by: string): Answer {
    const current = integerOf(stored?.value ?? '0');
    const delta = integerOf(by);
    if (current === null || delta === null) return answer(STATUS.NOT_AN_INTEGER);
    const sum = current + delta;
    if (BigInt.asIntN(64, sum) !== sum) return answer(STATUS.OUT_OF_RANGE);
    return this.#rewrite(key, `${sum}`, `${sum}`);
  }

  #expire(key: string, stored: StoredKey | undefined, deadline: number): Answer {
    if (stored === undefined) return answer(STATUS.NOT_FOUND);
    const revision = ++this.revision;
    if (this.#isExpired(deadline)) this.keys.delete(key);
    else this.keys.set(key, { ...stored, revision, deadline });
    return answer(STATUS.OK, revision);
  }

  #persist(key: string, stored: StoredKey | undefined): Answer {
    if (stored === undefined) return answer(STATUS.NOT_FOUND);
    if (stored.deadline === Number.POSITIVE_INFINITY) {
      return answer(STATUS.CONDITION_FAILED, stored.revision);
    }
    const revision = ++this.revision;
    this.keys.set(key, { ...stored, revision, deadline: Number.POSITIVE_INFINITY });
    return answer(STATUS.OK, revision);
  }

  #write({ key, flags, deadline: asked }: TextCommand, value: string): Answer {
    const stored = this.keys.get(key);
    const keeps = (flags & KEEP_DEADLINE) !== 0 && stored !== undefined;
    const given = (flags & DEADLINE) !== 0 ? asked : Number.POSITIVE_INFINITY;
    const deadline = keeps ? stored.deadline : given;
    if (this.#isExpired(deadline)) {
      if (stored === undefined) return answer(STATUS.OK);
      this.keys.delete(key);
      return changed(++this.revision, flags, stored);
    }
    const refusal = this.#refusalOf(key, value);
    if (refusal !== null) return refusal;
    const revision = ++this.revision;
    this.keys.set(key, { value, revision, deadline });
    return changed(revision, flags, stored);
  }

  #rewrite(key: string, value: string, reply: string): Answer {
    const refusal = this.#refusalOf(key, value);
    if (refusal !== null) return refusal;
    const deadline = this.keys.get(key)?.deadline ?? Number.POSITIVE_INFINITY;
    const revision = ++this.revision;
    this.keys.set(key, { value, revision, deadline });
    return answer(STATUS.VALUE, revision, reply);
  }

  #refusalOf(key: string, value: string): Answer | null {
    if (value.length > VALUE_BYTES_MAX) return answer(STATUS.VALUE_TOO_LARGE);
    const stored = this.keys.get(key);
    const raised = sizeOf(key, value) - (stored === undefined ? 0 : sizeOf(key, stored.value));
    const fits = raised <= 0 || this.logicalBytes + raised <= this.#settings.quotaBytes;
    return fits ? null : answer(STATUS.QUOTA_EXCEEDED);
  }
}

const sizeOf = (key: string, value: string): number => key.length + value.length + KEY_OVERHEAD;

function sizeOfAll(keys: ReadonlyMap<string, StoredKey>): number {
  let sum = 0;
  for (const [key, { value }] of keys) sum += sizeOf(key, value);
  return sum;
}

/** The response to a retry, given the cached result. */
function retryAnswer(kept: Answer): Answer {
  if (kept.value !== null) return kept;
  const hasFailed = kept.status === STATUS.CONDITION_FAILED;
  const status = hasFailed ? STATUS.CONDITION_FAILED_VALUE_DROPPED : STATUS.APPLIED_RESULT_DROPPED;
  return answer(status, kept.revision);
}

function failed(stored: StoredKey | undefined): Answer {
  if (stored === undefined) return answer(STATUS.CONDITION_FAILED);
  return answer(STATUS.CONDITION_FAILED, stored.revision, stored.value);
}

function changed(revision: number, flags: number, before: StoredKey | undefined): Answer {
  if ((flags & RETURN_OLD) === 0 || before === undefined) return answer(STATUS.OK, revision);
  return answer(STATUS.VALUE, revision, before.value);
}

/** Returns null if the value is malformed. */
function splitSwap(value: string): { expected: string | null; next: string } | null {
  if (value.length < 4) return null;
  const bytes = bytesOf(value.slice(0, 4));
  const length = new DataView(bytes.buffer).getUint32(0, true);
  if (length === ABSENT) return { expected: null, next: value.slice(4) };
  if (4 + length > value.length) return null;
  return { expected: value.slice(4, 4 + length), next: value.slice(4 + length) };
}
