/**
 * The reference store: a naive implementation over Maps, written from the rules of src/core/engine
 * and not from its code. The simulator and the store's property tests compare the real store with
 * it. Keys and values are Latin-1 strings.
 *
 * For each log entry, call `beginEntry`, then `apply` for each command, then `endEntry`.
 *
 * A new Redis command belongs in words/table.ts. A new operation needs a row in `RULES` of
 * operands.ts and a case in `#run`. src/core/apply/testing/plan.ts generates it for the property tests.
 */

import { SINCE } from '../../../src/core/capabilities.ts';
import type { Ceilings } from '../../../src/core/ceilings.ts';
import { COMMAND_FLAG } from '../../../src/core/command.ts';
import { ringOf } from '../../../src/core/router/ring.ts';
import { OPERATION, type Settings, STATUS } from '../../../src/core/types.ts';
import { type Answer, answer } from './answer.ts';
import { commandListOf, mayWrite, runCommandList } from './command-list.ts';
import { bytesOf, type TextCommand, textIn } from './commands.ts';
import { Draft } from './draft.ts';
import { ReferenceEtcd } from './etcd/store.ts';
import { evict, limitOf, shareOf } from './eviction.ts';
import { buildStep } from './indexes.ts';
import {
  CATALOG,
  endOf,
  KeySpace,
  NEVER,
  type Place,
  SEARCH_RECORD,
  type StoredKey,
  VALUE_BYTES_MAX,
  type Value,
} from './key-space.ts';
import { Lease } from './lease.ts';
import { databaseOf, isValidCommand, settingsAfter, ticketKeyOf } from './operands.ts';
import { Stopped } from './scripts/family.ts';
import { SCRIPTS } from './scripts/library.ts';
import { ReferenceSearch } from './search.ts';
import { ReferenceSessions } from './sessions.ts';
import type { Counted } from './subscribers.ts';
import { record } from './trail.ts';
import { runTransaction } from './transaction.ts';
import { isRequired, transactionOf } from './transaction-payload.ts';
import { type Calculated, integerSum, overwritten } from './values.ts';
import { attemptIn, refusalOf } from './words/backup.ts';
import { fenceRefusalOf, isFollowing, refusesWrites } from './words/follow.ts';
import type { HashValue } from './words/hash-value.ts';

const RESULT_BYTES_MAX = 15 * 1024 * 1024;
const DISK_MARGIN_BYTES = 64 * 1024;
const LEASE_STEP_MS_MAX = 2000;
const ABSENT = 0xffff_ffff;
const MALFORMED = answer(STATUS.MALFORMED);
const RESTORING = answer(STATUS.RESTORING);
const READ_ONLY = answer(STATUS.READ_ONLY);

interface Stamped {
  readonly term: number;
  readonly stamp: number;
}

export class ReferenceStore {
  /** The ceilings of the running entry. */
  ceilings: Ceilings | null = null;
  /** The witness has refused the running command at the pinned ceiling (witness.ts). */
  lacksMemory = false;
  readonly keys: KeySpace;
  readonly sessions: ReferenceSessions;
  readonly etcd: ReferenceEtcd;
  readonly search: ReferenceSearch;
  settings: Settings;
  revision = 0;
  time = 0;
  clockOffset = 0;
  evictedKeys = 0;
  /** Hears of each command that runs. A retry in a session does not run. */
  onExecuted: (command: TextCommand, result: Answer) => void = () => {};
  /** Hears of each key that is about to be evicted. */
  onEvicting: (victim: Place) => void = () => {};
  readonly owns: ((key: string) => boolean) | null;
  readonly group: number;
  #term = 0;
  /** No entry after the first of this term has advanced log time. */
  #isTermFresh = false;

  readonly #expiredPerEntryMax: number;

  constructor(settings: Settings, group: number, expiredPerEntryMax: number) {
    this.keys = new KeySpace(settings);
    this.keys.setLevel(settings.featureLevel);
    this.settings = settings;
    this.sessions = new ReferenceSessions(this);
    this.etcd = new ReferenceEtcd(this, expiredPerEntryMax);
    this.search = new ReferenceSearch(this.keys, settings.featureLevel);
    this.group = group;
    const ring = ringOf(settings);
    this.owns = ring.isSplit ? (key) => ring.ownerOf(bytesOf(key), 0, key.length) === group : null;
    this.#expiredPerEntryMax = expiredPerEntryMax;
  }

  /** Advances log time. Removes a bounded number of expired keys and sessions, oldest first. */
  beginEntry({ term, stamp }: Stamped): void {
    this.sessions.beginEntry(stamp - this.time, this.#expiredPerEntryMax);
    this.keys.extendLeases(this.#sparedMs({ term, stamp }));
    this.etcd.extendLeases(this.#sparedMs({ term, stamp }));
    if (stamp > this.time) this.#isTermFresh = false;
    if (this.#isNew(term)) this.#isTermFresh = this.settings.featureLevel >= SINCE.leaseClock;
    this.#term = term;
    this.time = stamp;
    const due = this.keys.expired(this.expiryTime);
    let left = this.#expiredPerEntryMax;
    for (const place of due)
      if (left > 0) left -= this.#expireFields(place, left) || this.#expire(place);
    if (due.length > 0) this.#noteExpiry();
  }

  /** The formation's term follows no other. */
  #isNew(term: number): boolean {
    return this.#term !== 0 && term !== this.#term;
  }

  /** How much of the time up to this entry does not count against leases. */
  #sparedMs({ term, stamp }: Stamped): number {
    if (this.settings.featureLevel < SINCE.leaseClock) return 0;
    const hadLeader = !this.#isNew(term) && !this.#isTermFresh;
    return Math.max(0, stamp - this.time - (hadLeader ? LEASE_STEP_MS_MAX : 0));
  }

  /** Goes on with an index and with etcd's keys. Returns whether there was an index to build. */
  endEntry(firstFlags = 0): boolean {
    const isFlagged =
      this.settings.featureLevel >= SINCE.memoryLimits &&
      (firstFlags & COMMAND_FLAG.FOR_MEMORY) !== 0;
    const lacksMemory = isFlagged || this.ceilings?.isMemoryShort === true;
    this.lacksMemory = false;
    const draft = new Draft(this);
    buildStep(draft, this.keys, this.#expiredPerEntryMax);
    if (draft.isChanged) this.revision++;
    this.search.settle(this.settings.featureLevel);
    const room =
      this.#copyRoom() ?? this.etcd.ceilingOfOthers(limitOf(this)) - this.keys.logicalBytes;
    const mayIndex = !lacksMemory && !(room > 0 && this.search.waitingStep());
    const isReplaced = mayIndex && !this.search.isBuilding && this.#rebuildStep();
    if (room > 0 && mayIndex) this.search.buildStep(this.#expiredPerEntryMax);
    this.etcd.endEntry();
    return draft.isChanged || isReplaced;
  }

  /** Returns whether a rebuilt search index has taken the place of one of level 7. */
  #rebuildStep(): boolean {
    const { quotaBytes, featureLevel } = this.settings;
    if (featureLevel < SINCE.packedIndexes || this.isRestoring || this.refusesWrites) return false;
    const usedBytes = quotaBytes + this.keys.logicalBytes - this.etcd.ceilingOfOthers(quotaBytes);
    const room = { usedBytes, quotaBytes, targetBytes: shareOf(this) };
    const record = this.search.rebuildStep(this.#expiredPerEntryMax, room);
    if (record === null) return false;
    new Draft(this).put(SEARCH_RECORD, textIn(record, 0, record.length), NEVER, CATALOG);
    this.revision++;
    this.search.recount();
    return true;
  }

  /** Returns what the fields count towards the entry's limit. 0: the whole key has expired. */
  #expireFields({ database, key }: Place, most: number): number {
    const stored = this.keys.databases[database]!.get(key);
    if (stored === undefined || endOf(stored) < this.time) return 0;
    const { value, count } = (stored.value as HashValue).withoutExpired(this.time, most);
    this.keys.set(database, key, { ...stored, value, revision: this.revision + 1 });
    return count;
  }

  /** Returns what it counts towards the entry's limit: a lease also counts the names that it lists. */
  #expire({ database, key }: Place): number {
    const old = this.keys.set(database, key, null);
    if (!(old?.value instanceof Lease)) return Number(old !== null);
    this.#release(database, old);
    return 1 + old.value.attached.size;
  }

  #release(database: number, { value, deadline }: StoredKey): void {
    const stored = this.keys.databases[database]!;
    for (const key of (value as Lease).keysAmong((name) => stored.get(name))) {
      this.keys.set(database, key, null, deadline < this.time);
    }
  }

  /**
   * Calls `look` with the next entry's time, before that entry removes anything. A read that waited
   * for a key's expiry runs in this state. Its scans still visit the expired keys.
   */
  atTime(next: Stamped, look: () => void): void {
    const { time } = this;
    const undo = this.keys.extendLeases(this.#sparedMs(next));
    this.time = next.stamp;
    look();
    undo();
    this.time = time;
  }

  get isRestoring(): boolean {
    return attemptIn(this.keys) !== null;
  }

  get refusesWrites(): boolean {
    return refusesWrites(this.keys);
  }

  get refusesEtcdWrites(): boolean {
    return refusesWrites(this.keys, 'etcd');
  }

  get holdsEtcdLeases(): boolean {
    return isFollowing(this.keys, 'etcd');
  }

  get expiryTime(): number {
    return isFollowing(this.keys) ? 0 : this.time;
  }

  /** The result of a GET at the current log time. */
  get(key: string, database = 0): Answer {
    if (this.isRestoring) return RESTORING;
    const stored = new Draft(this).find(key, database);
    if (stored === null) return answer(STATUS.NOT_FOUND);
    if (typeof stored.value !== 'string') return answer(STATUS.WRONG_TYPE);
    return answer(STATUS.VALUE, stored.revision, stored.value);
  }

  /** The result of a READ. `now`: the time that TTL counts from. */
  read(payload: string, { database = 0, now = this.time } = {}): Answer {
    if (this.isRestoring) return RESTORING;
    const transaction = transactionOf(payload);
    if (transaction?.commands.every(({ operation }) => operation < 16) !== true) return MALFORMED;
    const draft = new Draft(this, now);
    draft.database = database;
    const undo = this.keys.extendLeases(
      this.#sparedMs({ term: this.#term, stamp: now }),
      this.time,
    );
    const result = this.#withinLimits(draft, () => runTransaction(draft, transaction));
    undo();
    return result;
  }

  /** The result of READ_COMMANDS, with 0 for its hits and misses. */
  readCommands(payload: string, subscribers: readonly Counted[] = []): Answer {
    const list = commandListOf(payload, this.settings.featureLevel);
    if (list === null || list.commands.some(({ words }) => mayWrite(words))) return MALFORMED;
    if (this.isRestoring) return RESTORING;
    const draft = new Draft(this);
    draft.request.subscribers = [...subscribers];
    return this.#withinLimits(draft, () => runCommandList(draft, list));
  }

  apply(command: TextCommand): Answer {
    if ((command.flags & COMMAND_FLAG.SESSION) === 0) return this.#execute(command);
    if (!this.sessions.isOpen(command.session)) return answer(STATUS.SESSION_EXPIRED);
    if (command.operation === OPERATION.CLOSE_SESSION && isValidCommand(command, this.settings)) {
      this.sessions.all.delete(command.session);
      return answer(STATUS.OK, ++this.revision);
    }
    return this.sessions.applyOnce(command, () => this.#execute(command));
  }

  #execute(command: TextCommand): Answer {
    const result = isValidCommand(command, this.settings) ? this.#run(command) : MALFORMED;
    this.onExecuted(command, result);
    return result;
  }

  #run(command: TextCommand): Answer {
    const { operation, value } = command;
    this.search.settle(this.settings.featureLevel);
    switch (operation) {
      case OPERATION.TRANSACTION: {
        if (this.isRestoring) return RESTORING;
        if (this.refusesWrites) return READ_ONLY;
        const transaction = transactionOf(value);
        if (transaction === null) return MALFORMED;
        const isEarly = this.settings.featureLevel < SINCE.requiredWrites;
        if (isEarly && transaction.commands.some(isRequired)) return MALFORMED;
        return this.#write(command, (draft) => runTransaction(draft, transaction));
      }
      case OPERATION.COMMANDS: {
        const list = commandListOf(value, this.settings.featureLevel);
        if (list === null) return MALFORMED;
        const lines = list.commands.map(({ words }) => words);
        const refusal = refusalOf(this.keys, lines) ?? fenceRefusalOf(this.keys, lines, mayWrite);
        if (refusal !== null) return answer(refusal);
        return this.#write(command, (draft) => runCommandList(draft, list, ticketKeyOf(command)));
      }
      case OPERATION.OPEN_SESSION: {
        const given = value === '' ? null : this.#givenId(value);
        if (given === 0) return MALFORMED;
        this.revision++;
        const id = this.sessions.open(() => given ?? this.#drawId());
        return answer(STATUS.OK, id);
      }
      case OPERATION.ETCD:
        return this.group === 0 && command.database === 0 ? this.etcd.apply(value) : MALFORMED;
      case OPERATION.SETTINGS:
        return this.#changeSettings(command);
      case OPERATION.EVICT:
        return evict(this, value);
      case OPERATION.CLOCK:
        return this.#setClock(value);
      case OPERATION.CLOSE_SESSION:
        return MALFORMED;
      default:
        if (this.isRestoring) return RESTORING;
        if (this.refusesWrites) return READ_ONLY;
        if (operation === OPERATION.COMPARE_AND_SWAP && splitSwap(value) === null) return MALFORMED;
        this.#removeIfExpired(command);
        return this.#write(command, (draft) => runOnKey(draft, command));
    }
  }

  #write(command: TextCommand, run: (draft: Draft) => Answer): Answer {
    const draft = new Draft(this);
    draft.database = databaseOf(command, this.settings);
    draft.request.isAfterPop = (command.flags & COMMAND_FLAG.AFTER_POP) !== 0;
    if ((command.flags & COMMAND_FLAG.RECORDS_JOB) !== 0)
      draft.request.recordBytesMax = 2 * command.value.length + 16 * 1024;
    const mayGrow = (command.flags & COMMAND_FLAG.NO_GROWTH) === 0;
    const refusal =
      (command.flags & COMMAND_FLAG.FOR_MEMORY) === 0 ? STATUS.DISK_FULL : STATUS.MEMORY_FULL;
    const result = this.#withinLimits(draft, () => run(draft), mayGrow ? null : refusal);
    for (const { database, old } of draft.ended) this.#release(database, old);
    if (!draft.isChanged) return result;
    draft.noteCreations();
    this.revision = draft.revision;
    this.settings = draft.settings;
    record(this, command, draft.actions);
    return result;
  }

  /** A copy takes whatever its source has accepted. */
  #isOversized({ replaced }: Draft): boolean {
    const firsts = new Map<string, Value | null>();
    for (const { database, key, old } of replaced)
      if (database === 0 && !firsts.has(key)) firsts.set(key, old?.value ?? null);
    const isRefused = [...firsts].some(([key, old]) => this.search.refuses(key, old));
    return isRefused && this.#copyRoom() === null;
  }

  /** Undoes the changes if they, their result or a script exceed a limit. */
  #withinLimits(draft: Draft, run: () => Answer, growthRefusal: number | null = null): Answer {
    this.search.recount();
    const before = this.#keyBytes();
    const catalogBefore = this.keys.recordBytes;
    const quotaBytes = limitOf(this);
    const bytesBefore = this.keys.logicalBytes;
    try {
      const result = run();
      if (result.value!.length > RESULT_BYTES_MAX) throw new Stopped(STATUS.TRANSACTION_TOO_LARGE);
      if (this.#isOversized(draft)) throw new Stopped(STATUS.DOCUMENT_TOO_LARGE);
      if (draft.isChanged) this.search.recount();
      const { libraryBytes } = draft.request;
      const added = this.#keyBytes() + libraryBytes - before;
      if (!draft.isChanged || draft.request.hasReturned) return result;
      const bytes = this.keys.logicalBytes - this.keys.recordBytes + catalogBefore + libraryBytes;
      const grows = added + draft.request.stagedBytes > draft.request.recordBytesMax;
      if (added <= 0 && grows && !this.#fitsQuota(draft, quotaBytes, bytes))
        throw new Stopped(STATUS.QUOTA_EXCEEDED);
      if (added > 0) {
        const diskMargin = draft.request.hasMargin ? DISK_MARGIN_BYTES : 0;
        if (growthRefusal !== null && added > diskMargin) throw new Stopped(growthRefusal);
        const isRecord = added <= draft.request.recordBytesMax;
        if (grows && !this.#fitsQuota(draft, quotaBytes, bytes))
          throw new Stopped(STATUS.QUOTA_EXCEEDED);
        const { hasMargin, isAfterPop } = draft.request;
        const margins = isRecord ? 4 : hasMargin ? 1 : isAfterPop ? 0.5 : 0;
        const { logical, status } = this.ceilings ?? { logical: null, status: 0 };
        const top = logical && logical.bytes + Math.floor(margins * logical.marginBytes);
        if (top !== null && bytesBefore + added > top) throw new Stopped(status);
      }
      if (this.lacksMemory) throw new Stopped(STATUS.MEMORY_FULL);
      return result;
    } catch (thrown) {
      if (!(thrown instanceof Stopped)) throw thrown;
      draft.undo();
      return answer(thrown.status);
    }
  }

  /** Whether the quota allows a request that has made the store this large. */
  #fitsQuota({ request }: Draft, quotaBytes: number, bytes: number): boolean {
    const copyRoom = request.copiesCluster ? this.#copyRoom() : null;
    if (copyRoom !== null)
      return (
        copyRoom + Math.min(this.search.bytes, this.settings.quotaBytes) >= request.libraryBytes
      );
    const margin = Math.min(Math.floor(quotaBytes / 16), 16 * 1024 * 1024);
    const allowed = request.hasMargin ? margin : request.isAfterPop ? Math.floor(margin / 2) : 0;
    return bytes <= this.etcd.ceilingOfOthers(quotaBytes) + allowed;
  }

  /** What a group that a restore or an importer fills may still take. It is null in any other group. */
  #copyRoom(): number | null {
    const { featureLevel, quotaBytes } = this.settings;
    if (featureLevel < SINCE.wholeCopies || !(this.isRestoring || isFollowing(this.keys)))
      return null;
    const margin = Math.min(Math.floor(quotaBytes / 16), 16 * 1024 * 1024);
    const stagedBytes = this.keys.bytesIn(CATALOG) - this.keys.recordBytes;
    return quotaBytes + 3 * margin + this.etcd.excessBytes - this.#keyBytes() + stagedBytes;
  }

  #keyBytes(): number {
    return this.keys.logicalBytes - this.keys.bytesIn(SCRIPTS) - this.keys.recordBytes;
  }

  #removeIfExpired(command: TextCommand): void {
    const database = databaseOf(command, this.settings);
    const stored = this.keys.databases[database]!.get(command.key);
    if (stored === undefined || endOf(stored) >= this.time) return;
    this.#expire({ database, key: command.key });
    this.#noteExpiry();
  }

  #noteExpiry(): void {
    if (this.settings.featureLevel >= SINCE.expiryRevisions) this.revision++;
  }

  /** Eight bytes, little-endian. 0: it may not be used. */
  #givenId(value: string): number {
    const id = [...value].reduceRight((high, byte) => high * 256 + byte.charCodeAt(0), 0);
    const isFree = Number.isSafeInteger(id) && !this.sessions.all.has(id);
    const { groupCount, featureLevel } = this.settings;
    return isFree && (groupCount > 1 || featureLevel >= SINCE.drawnSessionIds) ? id : 0;
  }

  /** From level 2 on: the first free id at or after a hash of group, term, time and revision. */
  #drawId(): number {
    if (this.settings.featureLevel < SINCE.sessionIds) return this.revision;
    const words = new BigUint64Array(4);
    words.set([this.group, this.#term, this.time, this.revision].map(BigInt));
    let id = Number(BigInt.asUintN(53, this.keys.hashOfBytes(new Uint8Array(words.buffer))));
    while (id === 0 || this.sessions.all.has(id)) id = id === 2 ** 53 - 1 ? 1 : id + 1;
    return id;
  }

  #changeSettings(command: TextCommand): Answer {
    const words = ['SET'];
    const settings = settingsAfter(this.settings, command.value, words);
    if (settings === null) return MALFORMED;
    this.settings = settings;
    this.keys.setLevel(settings.featureLevel);
    this.revision++;
    record(this, command, [['settings', null, words]]);
    return answer(STATUS.OK, this.revision);
  }

  #setClock(value: string): Answer {
    if (value.length !== 8) return MALFORMED;
    const offset = new DataView(bytesOf(value).buffer).getBigUint64(0, true);
    if (offset >= 2n ** 53n) return MALFORMED;
    this.clockOffset = Number(offset);
    return answer(STATUS.OK);
  }
}

function runOnKey(draft: Draft, { operation, key, value }: TextCommand): Answer {
  if (operation === OPERATION.PUT) return put(draft, key, value);
  if (operation === OPERATION.DELETE) {
    return draft.remove(key) ? answer(STATUS.OK, draft.revision) : answer(STATUS.NOT_FOUND);
  }
  const stored = draft.find(key);
  const current = stored?.value;
  if (typeof current === 'object') return answer(STATUS.WRONG_TYPE);
  switch (operation) {
    case OPERATION.COMPARE_AND_SWAP: {
      const { expected, next } = splitSwap(value)!;
      if ((current ?? null) === expected) return put(draft, key, next);
      return answer(STATUS.CONDITION_FAILED, stored?.revision, current);
    }
    case OPERATION.INCREMENT:
      return rewrite(draft, key, integerSum(current ?? '0', value));
    case OPERATION.APPEND: {
      const old = current ?? '';
      const whole = overwritten(old, old.length, value, draft.stringBytesMax);
      if (typeof whole === 'number') return answer(whole);
      draft.edit(key, whole);
      return answer(STATUS.VALUE, draft.revision, `${whole.length}`);
    }
    default:
      throw new Error(`the reference store does not implement operation ${operation}`);
  }
}

function put(draft: Draft, key: string, value: string): Answer {
  if (value.length > Math.min(VALUE_BYTES_MAX, draft.stringBytesMax))
    return answer(STATUS.VALUE_TOO_LARGE);
  draft.put(key, value, NEVER);
  return answer(STATUS.OK, draft.revision);
}

function rewrite(draft: Draft, key: string, value: Calculated): Answer {
  if (typeof value === 'number') return answer(value);
  draft.rewrite(key, value);
  return answer(STATUS.VALUE, draft.revision, value);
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
