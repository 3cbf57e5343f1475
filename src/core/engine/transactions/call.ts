/** What a command that runs from its words gets: the draft as its key space, and a place for steps. */

import { ZERO_DOUBLE } from '../../../base/units.ts';
import { ACCESS } from '../../access/rights.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { type Arguments, latin1Bytes } from '../../commands/arguments.ts';
import { blockBytesOf, growBlocks, type StringPart } from '../../commands/cells/blocks.ts';
import {
  type Collection,
  type CollectionType,
  isString,
  type Span,
  shownType,
  TYPE,
} from '../../commands/collection.ts';
import { digestOf } from '../../commands/digest.ts';
import type { KeyEvent } from '../../commands/events.ts';
import type { KeySpace, StringKey } from '../../commands/key-space.ts';
import { Rows } from '../../commands/result-reader.ts';
import type { Run, Translation } from '../../commands/row.ts';
import { Steps } from '../../commands/steps.ts';
import { LONG_STRING } from '../../commands/value-types.ts';
import type { WholeGroup } from '../../commands/whole-group.ts';
import { RespWriter } from '../../commands/writer.ts';
import { stringBytesMaxOf } from '../../settings.ts';
import { CATALOG, HOME_GROUP } from '../../types.ts';
import type { OpenCollection } from '../collections/open-collection.ts';
import { spareBytes } from '../quota/margins.ts';
import { workOfLongValue } from '../quota/request-memory.ts';
import type { KeyOwners, StoreState } from '../state.ts';
import { HEAD_ONLY, NO_DEADLINE } from '../table/record.ts';
import type { Draft } from './draft.ts';
import { DraftGroup } from './draft-group.ts';
import type { DraftKey } from './draft-key.ts';
import { DraftMessages } from './draft-messages.ts';
import {
  beginEdit,
  copyValue,
  isLong,
  lengthOf,
  partOf,
  rangeOf,
  setBlocks,
  setString,
  writeAt,
  writeToBlocks,
} from './draft-values.ts';
import type { ReadKeys } from './read-keys.ts';

const NONE = new Uint8Array(0);
/** Enough for a dense HyperLogLog. */
const SPARE_BYTES = 16 * 1024;

/** Random numbers are a Weyl sequence through an integer mixer, as in SplitMix. */
const WEYL_STEP = 0x9e37_79b9;

function mixed(state: number): number {
  const half = Math.imul(state ^ (state >>> 16), 0x85eb_ca6b);
  return Math.imul(half ^ (half >>> 13), 0xc2b2_ae35) >>> 0;
}

/** The store behind a command's key space, for a feature that has state of its own. */
export const storeOf = (keys: KeySpace): StoreState => (keys as StoreCall).store!;

export const draftOf = (keys: KeySpace): Draft => storeOf(keys).scratch.transaction.draft;

export class StoreCall implements Translation, KeySpace {
  /** The words of the running command, which may be a script's. */
  args: Arguments;
  isInScript = false;
  isStreamed = false;
  /** A script's command has the flag PAGED. */
  isPaged = false;
  /** A guard has failed, or any command of a strict request. */
  skipsRest = false;
  clockMs = ZERO_DOUBLE;
  level = 0;
  /** Null: the request does not ask what its scripts read. */
  readKeys: ReadKeys | null = null;
  /** The store that the call belongs to. It is null until the first request. */
  store: StoreState | null = null;
  readonly group: WholeGroup;
  readonly payload = new Steps();
  readonly rows = new Rows();
  readonly out = new RespWriter();
  readonly messages = new DraftMessages();
  targetDatabase = 0;
  wantedType: number | null = null;
  /** Counts reads, to seed their randomness. It is not replicated. */
  reads = 0;
  /** The random numbers that the request has drawn. */
  draws = 0;
  #random = 0;
  /** The state of the random numbers that `below` draws. It is separate, so that a script's seed does not shift it. */
  #choice = 0;
  /** The state of the random numbers that `sample` draws. */
  #sample = 0;
  /** Where the running command replies, from which mark on, and up to which that is counted. */
  #reply = this.out;
  #replyFrom = 0;
  #replyCounted = 0;
  /** A reused array for the first `allocate` of each request. A new array would cost more than filling this one. */
  #spare = NONE;
  #isSpareFree = false;
  #ring: KeyOwners | null = null;
  readonly #draft: Draft;

  constructor(args: Arguments, draft: Draft) {
    this.args = args;
    this.#draft = draft;
    this.group = new DraftGroup(draft);
  }

  get database(): number {
    return this.#draft.database;
  }

  get state(): StoreState {
    return this.store!;
  }

  get isLoneRead(): boolean {
    const { progress, list } = this.state.scratch.transaction;
    return progress.isRead && !this.isInScript && list.commands === 1;
  }

  get isOnlyGroup(): boolean {
    return this.state.settings!.groupCount === 1;
  }

  /** The settings that shape the ring never change. */
  get ring(): KeyOwners {
    this.#ring ??= this.state.config.ringOf(this.state.settings!);
    return this.#ring;
  }

  get isHome(): boolean {
    if (this.isOnlyGroup) return true;
    const { settings, config } = this.state;
    return settings!.named.spreadPrefixes !== '' && config.group === HOME_GROUP;
  }

  get spreadPrefixes(): string {
    return this.isOnlyGroup ? '' : this.state.settings!.named.spreadPrefixes;
  }

  holdsKey(key: Uint8Array): boolean {
    return this.isOnlyGroup || this.ring.ownerOf(key, 0, key.length) === this.state.config.group;
  }

  holdsPrefix(bytes: Uint8Array): boolean {
    return this.isOnlyGroup || this.ring.groupOfPrefix(bytes) === this.state.config.group;
  }

  get isFollowing(): boolean {
    return this.state.fence.holdsExpiry;
  }

  get mayReadAll(): boolean {
    return this.mayReadPrefix('');
  }

  mayReadPrefix(prefix: string): boolean {
    const { rights } = this.state.scratch.transaction.list;
    return rights.allowsKeys(ACCESS.READ, this.database, prefix);
  }

  mayRead(key: string): boolean {
    const { rights } = this.state.scratch.transaction.list;
    if (rights.isAll) return true;
    this.spend(WORK.STEP * (key.length + rights.keys.length));
    return rights.allowsKey(ACCESS.READ, this.database, latin1Bytes(key), 0, key.length);
  }

  select(database: number): void {
    this.#draft.database = database;
  }

  /** Seeds the request's random numbers. `place` tells apart the requests that have the same seed. */
  begin(seed: number, place: number): void {
    this.#sample = mixed(mixed(seed | 0) ^ place) | 0;
    this.#random = seed | 0;
    this.#choice = seed | 0;
    this.draws = 0;
    this.skipsRest = false;
    this.#isSpareFree = true;
  }

  /** Runs a command with the words in `args`, or returns its job. */
  start(run: Run, out: RespWriter): Job | null {
    this.#reply = out;
    this.#replyFrom = out === this.out ? 0 : out.mark;
    this.#replyCounted = out.mark;
    return run(this.args, this, out) ?? null;
  }

  /** Returns what a streamed read has written since the last call. */
  takeReply(): Uint8Array {
    this.#replyCounted = 0;
    return this.out.arena.take();
  }

  get hasLongReply(): boolean {
    return this.#reply.mark - this.#replyFrom > this.out.bytesMax;
  }

  get isTooLarge(): boolean {
    const isLongReply = this.#reply.mark - this.#replyFrom > this.out.bytesMax;
    return isLongReply || this.#draft.workBytes > this.#draft.workBytesMax;
  }

  get isDue(): boolean {
    const { budget } = this.#draft;
    const { mark } = this.#reply;
    budget.spent += mark - this.#replyCounted;
    this.#replyCounted = mark;
    return budget.isSpent || this.isTooLarge;
  }

  get slack(): number {
    const { budget, workBytes, workBytesMax } = this.#draft;
    const replyRoom = this.out.bytesMax - (this.#reply.mark - this.#replyFrom);
    return Math.min(budget.limit - budget.spent - 1, replyRoom, workBytesMax - workBytes) | 0;
  }

  hasRoom(share: number): boolean {
    if (this.isStreamed) return true;
    const replyRoom = this.out.bytesMax - (this.#reply.mark - this.#replyFrom);
    const { workBytes, workBytesMax } = this.#draft;
    return (
      replyRoom * share >= this.out.bytesMax && (workBytesMax - workBytes) * share >= workBytesMax
    );
  }

  get valueBytesMax(): number {
    return this.store!.valueBytesMax;
  }

  workOfLongValue(bytes: number): number {
    return workOfLongValue(this.state, bytes);
  }

  get spareBytes(): number {
    return spareBytes(this.state, this.#draft, true);
  }

  /** Frees what a large request has left. */
  end(): void {
    this.payload.clear();
    this.readKeys = null;
    this.messages.clear();
    this.out.arena.rewind();
    this.rows.beginRows(NONE, 0);
  }

  random(): number {
    this.draws++;
    this.#random = (this.#random + WEYL_STEP) | 0;
    return mixed(this.#random);
  }

  below(bound: number): number {
    this.draws++;
    this.#choice = (this.#choice + WEYL_STEP) | 0;
    return Math.floor((mixed(this.#choice) / 2 ** 32) * bound);
  }

  sample(bound: number): number {
    if (this.level < SINCE.uniformSamples) return this.below(bound);
    this.draws++;
    this.#sample = (this.#sample + WEYL_STEP) | 0;
    return Math.floor((mixed(this.#sample) / 2 ** 32) * bound);
  }

  string(args: Arguments, word: number, isHeadOnly = false): StringKey | null {
    const key = this.anyKey(args, word, isHeadOnly);
    return isString(key.type) ? key : null;
  }

  anyKey(args: Arguments, word: number, isHeadOnly = false): DraftKey {
    const key = this.#find(args, word, isHeadOnly);
    this.#draft.countLookup(key);
    return key;
  }

  named(name: Uint8Array): StringKey {
    return this.#draft.find(name, 0, name.length, this.database, HEAD_ONLY);
  }

  collection(args: Arguments, word: number, type: CollectionType): Collection | null {
    return this.#draft.collections.ofType(this.anyKey(args, word, HEAD_ONLY), type);
  }

  sourceCollection(args: Arguments, word: number, type: CollectionType): Collection | null {
    return this.#draft.collections.sourceOfType(this.anyKey(args, word, HEAD_ONLY), type);
  }

  collectionAt(word: number): Collection | null {
    const key = this.#find(this.args, word, HEAD_ONLY);
    return key.type === TYPE.STRING ? null : this.#draft.collections.of(key);
  }

  digestAt(word: number): string | null {
    return digestOf(this.#find(this.args, word), this);
  }

  typeOf(args: Arguments, word: number): number | null {
    const key = this.#find(args, word, HEAD_ONLY);
    return key.exists ? shownType(key.type) : null;
  }

  fresh(type: CollectionType): Collection {
    return this.#draft.collections.fresh(type, this.database);
  }

  assign(args: Arguments, word: number, fresh: Collection): void {
    const key = this.#find(args, word);
    if (fresh.cells.count === 0 && !fresh.type.staysEmpty) this.remove(key);
    else this.#draft.setCollection(key, fresh as OpenCollection, NO_DEADLINE);
  }

  hashOf({ source, at, bytes }: Span): number {
    const { hash, budget } = this.#draft.collections;
    hash.hash(source, at, at + bytes);
    budget.spent += WORK.KEY / 2 + bytes;
    return hash.low | 0;
  }

  #find({ source, at, bytes }: Arguments, word: number, isHeadOnly = false): DraftKey {
    return this.#draft.find(source, at[word]!, bytes[word]!, this.#draft.database, isHeadOnly);
  }

  catalog(name: Uint8Array): StringKey {
    return this.#draft.find(name, 0, name.length, CATALOG);
  }

  get revision(): number {
    return this.#draft.revision;
  }

  length(key: StringKey): number {
    return lengthOf(key as DraftKey);
  }

  get stringBytesMax(): number {
    return stringBytesMaxOf(this.state.settings!);
  }

  get plainBytesMax(): number {
    return this.state.plainBytesMax;
  }

  get memoryBytesMax(): number {
    return this.state.settings!.named.requestMemoryBytes;
  }

  bytes(key: StringKey): Uint8Array {
    if (isLong(key)) {
      // The copy is garbage soon, so it counts twice.
      this.#draft.workBytes += workOfLongValue(this.state, 2 * this.length(key));
      if (this.#draft.workBytes > this.#draft.workBytesMax) return NONE;
    }
    // Once, so that asking again costs nothing.
    if (key.exists && (key as DraftKey).edits !== null) copyValue(this.#draft, key as DraftKey);
    return this.range(key, 0, this.length(key));
  }

  range(key: StringKey, from: number, to: number): Uint8Array {
    return rangeOf(this.#draft, key as DraftKey, from, to);
  }

  partAt(key: StringKey, from: number, to: number): StringPart | null {
    return partOf(this.#draft, key as DraftKey, from, to);
  }

  byteAt(key: StringKey, offset: number): number {
    if (isLong(key)) return this.range(key, offset, offset + 1)[0]!;
    const { edits, value, valueAt } = key as DraftKey;
    return edits === null ? value[valueAt + offset]! : edits.read(offset, offset + 1)[0]!;
  }

  edit(key: StringKey, length: number): void {
    if ((key as DraftKey).isUnread) this.#draft.borrowed.add(this.state.slab, key as DraftKey);
    beginEdit(this.#draft, key as DraftKey, length, 0);
  }

  write(key: StringKey, offset: number, bytes: Uint8Array): void {
    writeAt(this.#draft, key as DraftKey, offset, bytes);
  }

  replace(key: StringKey, value: Uint8Array): void {
    setString(this.#draft, key as DraftKey, value, 0, value.length);
    (key as DraftKey).deadline = NO_DEADLINE;
  }

  freshBlocks(length: number): Collection {
    const string = this.fresh(LONG_STRING);
    growBlocks(string, length, blockBytesOf(this.state.settings!));
    return string;
  }

  writeBlocks(string: Collection, offset: number, bytes: Uint8Array): void {
    writeToBlocks(this.#draft, string as OpenCollection, offset, bytes);
  }

  adopt(key: StringKey, string: Collection): void {
    setBlocks(this.#draft, key as DraftKey, string as OpenCollection);
    (key as DraftKey).deadline = NO_DEADLINE;
  }

  allocate(length: number): Uint8Array {
    if (!this.#isSpareFree || length > SPARE_BYTES) return new Uint8Array(length);
    if (this.#spare === NONE) this.#spare = new Uint8Array(SPARE_BYTES);
    this.#isSpareFree = false;
    return this.#spare.subarray(0, length);
  }

  update(key: StringKey, value: Uint8Array): void {
    setString(this.#draft, key as DraftKey, value, 0, value.length);
  }

  remove(key: StringKey): void {
    if (key.exists) this.#draft.remove(key as DraftKey);
  }

  touch(key: StringKey): void {
    if (key.exists) this.#draft.setDeadline(key as DraftKey, (key as DraftKey).deadline);
  }

  noteAttached(): void {
    this.state.hooks.uses?.attached(this.revision);
  }

  timeToLive(key: StringKey): number {
    const { deadline } = key as DraftKey;
    return deadline === NO_DEADLINE ? -1 : Math.max(1, deadline - this.#draft.now);
  }

  expireIn(key: StringKey, ms: number): void {
    const deadline = Math.min(this.#draft.now + ms, Number.MAX_SAFE_INTEGER);
    this.#draft.setDeadline(key as DraftKey, deadline);
  }

  nameEvents(events: readonly KeyEvent[] | null): void {
    this.#draft.notifier?.nameEvents(events);
  }

  skipRest(): void {
    this.skipsRest ||= !this.isInScript;
  }

  publish(args: Arguments, isShard: boolean): void {
    this.#draft.isChanged = true;
    this.messages.add(args, isShard);
  }

  spend(work: number): void {
    this.#draft.budget.spent += work;
  }

  visit(cells: number): void {
    this.#draft.collections.visit(cells);
  }

  charge(bytes: number): boolean {
    const draft = this.#draft;
    draft.workBytes += bytes;
    if (draft.workBytes > draft.workBytesMax) return false;
    draft.budget.spent += bytes;
    // At level 4 the budget is the script's fuel, and the script ends when that is spent.
    return !this.isInScript || this.level >= SINCE.longScripts || !draft.budget.isSpent;
  }
}
