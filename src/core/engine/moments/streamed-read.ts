/**
 * A lone read whose reply is written in slices from one moment, as fast as its owner asks for them (ADR 0133).
 *
 * 1. It looks up all its keys at the moment, and keeps only their heads. It fetches a value when the command needs
 *    it. A command with one item for each key holds one value at a time.
 * 2. Once it has met a cold value, it names those that follow, so that its owner can read them first. A slice ends
 *    with the last of them.
 * 3. A damaged value ends the command's generator. After the repair the command runs again on the same moment,
 *    and the bytes that were handed out before are skipped.
 */
import { assert } from '../../../base/assert.ts';
import { putU32BE } from '../../../base/bytes.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { newCommandView } from '../../command.ts';
import { latin1 } from '../../commands/arguments.ts';
import { EMPTY, type Span, TYPE } from '../../commands/collection.ts';
import { RESULT_HEAD_BYTES } from '../../commands/result-reader.ts';
import { type Command, someKey } from '../../commands/row.ts';
import type { ResultLane } from '../../results.ts';
import { OPERATION, PAGES, STATUS } from '../../types.ts';
import type { Lender } from '../cold/borrowed.ts';
import { identify } from '../cold/damage.ts';
import { type Damage, DamagedValue } from '../cold/values.ts';
import { Cursor } from '../collections/cursor.ts';
import { addBlobs } from '../collections/page.ts';
import { skeletonOf } from '../collections/typed-value.ts';
import { tableOf } from '../databases.ts';
import type { StoreState } from '../state.ts';
import { HEAD_ONLY } from '../table/record.ts';
import type { DraftKey } from '../transactions/draft-key.ts';
import { beginWords } from '../transactions/words.ts';
import type { AdoptedRead, Loss, MomentReader, StubAhead } from './keeper.ts';
import { MomentView } from './view.ts';

const NONE = EMPTY.source;
/** Rule 2 names at most so many values and bytes, among so many cells or keys. */
const AHEAD = { VALUES: 128, BYTES: 1024 * 1024, PLACES: 512 } as const;
/** No slice processes so much. It is a small integer for V8, unlike infinity. */
const NO_LIMIT = 2 ** 30 - 1;

/** A key that existed at the moment. */
interface Named {
  readonly key: DraftKey;
  readonly name: string;
  readonly skeleton: Span;
  /** Its place in `#named`. */
  readonly at: number;
}

export class StreamedRead implements AdoptedRead, MomentReader, Lender {
  state: 'open' | 'done' | Loss = 'open';
  readonly store: StoreState;
  readonly canRestart = false;
  readsPages = false;
  /** The draft never has to drop copies, because of rule 1. */
  readonly bytes = 0;
  readonly #view: MomentView;
  readonly #command: Command;
  readonly #named: Named[] = [];
  readonly #byName = new Map<string, Named>();
  /** The keys that have their values, the latest last. */
  readonly #fetched: Named[] = [];
  /** Null: the command must begin. */
  #job: Job | null = null;
  /** The bytes that were handed out, and those that the running command has written. */
  #handedBytes = 0;
  #writtenBytes = 0;
  #damage: Damage | null = null;
  /** The cold values that rule 2 has named, and that are still to come. Null: none was met since. */
  #coldLeft: number | null = null;
  /** Where each cursor stood when rule 2 last looked. */
  readonly #ranks = new WeakMap<Cursor, number>();

  /** `payload` is valid, has one command with the trait `streams`, and must not change. */
  constructor(store: StoreState, payload: Uint8Array) {
    this.store = store;
    this.#view = new MomentView(store, this);
    const { state, context, moment } = this.#view;
    const { list, draft, call } = context;
    this.#view.begin();
    list.validate(payload, 0, payload.length, store.settings!.featureLevel);
    list.restart(0, payload.length);
    beginWords(state, { ...newCommandView(), operation: OPERATION.READ_COMMANDS });
    this.#command = list.next();
    draft.database = list.database;
    draft.borrowed = this;
    call.out.isResp3 = list.isResp3;
    call.isStreamed = true;
    moment.onColdRead = () => this.#noteColdRead();
  }

  /** Looks up the keys, and pushes the request's result. No write may run until it has ended. */
  *open(lane: ResultLane): Job {
    const { store } = this;
    const { draft, list } = this.#view.context;
    const { source, at, bytes } = list.args;
    const words: number[] = [];
    someKey(this.#command, list.args, (_, word) => words.push(word) < 0);
    draft.isUsing = this.#command.isUse && !list.isNoTouch;
    for (const word of words) {
      if (draft.workBytesMax < 0) return lane.push(STATUS.TRANSACTION_TOO_LARGE, 0, NONE, 0, 0);
      const key = draft.find(source, at[word]!, bytes[word]!, draft.database, HEAD_ONLY);
      draft.countLookup(key);
      if (key.exists) this.#note(key, latin1(list.args.view(word)));
      store.budget.spent += WORK.KEY + bytes[word]!;
      if (store.budget.isSpent) yield;
    }
    draft.isUsing = false;
    if (!this.#view.settleExpiry()) return lane.push(STATUS.EXPIRY_PENDING, 0, NONE, 0, 0);
    store.moments.add(this.#view.moment);
    const handle = store.moments.adopt!(this);
    const value = new Uint8Array(RESULT_HEAD_BYTES + handle.length);
    putU32BE(value, 0, draft.hits);
    putU32BE(value, 4, draft.misses);
    value.set(handle, RESULT_HEAD_BYTES);
    // A native client's GET returns its key's revision.
    lane.push(STATUS.STREAMED, this.#named[0]?.key.revision ?? 0, value, 0, value.length);
  }

  /** Whether the next slice must wait for the repair of a value. */
  get awaitsRepair(): boolean {
    const damage = this.#damage;
    return damage !== null && this.store.slab.cold.has(damage) && mayBeRepaired(damage);
  }

  /**
   * Does about so much work, and returns the next bytes of the reply, possibly none. They are valid until the
   * next call. The read must be open, and the store must not have paused.
   */
  next(work: number): Uint8Array {
    const { call, draft } = this.#view.context;
    call.takeReply();
    call.out.arena.rewind();
    draft.workBytes = 0;
    draft.workBytesMax = NO_LIMIT;
    try {
      this.#view.run(this.store.budget.spent + work, () => this.#advance());
    } catch (error) {
      if (!(error instanceof DamagedValue)) throw error;
      this.#beginAgain(error);
      return NONE;
    }
    // The reply has all of such a value, so a slow client need not hold it twice.
    if (this.#fetched.at(-1)?.key.type === TYPE.STRING) this.#drop(this.#fetched.at(-1)!);
    const written = call.takeReply();
    const fresh = written.subarray(Math.max(0, this.#handedBytes - this.#writtenBytes));
    this.#writtenBytes += written.length;
    this.#handedBytes += fresh.length;
    return fresh;
  }

  /** Rule 2. It returns none while those of its last call are still to come. */
  stubsAhead(): StubAhead[] {
    if (this.#coldLeft === null || this.#coldLeft > 0) return [];
    const { moment } = this.#view;
    const stubs: StubAhead[] = [];
    let bytes = 0;
    for (const ahead of this.#recordsAhead()) {
      const { isCold, valueBytes } = moment.headOf(ahead().record);
      if (!isCold) continue;
      bytes += valueBytes;
      if (stubs.push(ahead) === AHEAD.VALUES || bytes >= AHEAD.BYTES) break;
    }
    this.#coldLeft = stubs.length || null;
    return stubs;
  }

  lose(loss: Loss): void {
    this.#end(loss);
  }

  covers(database: number, name: string): boolean {
    return database === this.#view.context.draft.database && this.#byName.has(name);
  }

  namesIn(database: number): Iterable<string> {
    return database === this.#view.context.draft.database ? this.#byName.keys() : [];
  }

  /** The draft calls it for the value of a key that `isUnread` (rule 1). */
  add(_: unknown, key: DraftKey): void {
    const { moment } = this.#view;
    const named = this.#byName.get(latin1(key.key.subarray(key.keyAt, key.keyAt + key.keyBytes)))!;
    if (this.#command.merge === 'in-key-order') this.#dropAll();
    const kept = moment.keptKey(key.database, named.name);
    const { source, at } =
      kept === null ? moment.valueAt(this.#addressOf(key)) : moment.valueOf(kept);
    key.value = source;
    key.valueAt = at;
    key.isUnread = false;
    this.#fetched.push(named);
  }

  rangeOrAdd(slab: unknown, key: DraftKey): null {
    this.add(slab, key);
    return null;
  }

  trim(): void {}

  clear(): void {}

  #note(key: DraftKey, name: string): void {
    if (this.#byName.has(name)) return;
    const isCollection = key.type !== TYPE.STRING && key.type !== TYPE.LEASE;
    const skeleton = isCollection ? skeletonOf(key.value, key.valueAt) : EMPTY;
    const named = { key, name, skeleton: this.#view.moment.copy(skeleton), at: this.#named.length };
    this.readsPages ||= isCollection;
    this.#named.push(named);
    this.#byName.set(name, named);
    this.#drop(named);
  }

  #drop({ key, skeleton }: Named): void {
    key.collection?.release();
    key.collection = null;
    key.value = skeleton.source;
    key.valueAt = skeleton.at;
    key.isUnread = true;
  }

  #dropAll(): void {
    for (const named of this.#fetched.splice(0)) this.#drop(named);
  }

  /** The record of a key that the moment has not had to keep. */
  #addressOf(key: DraftKey): number {
    const { moment } = this.#view;
    const table = tableOf(this.store, key.database);
    table.locate(key.key, key.keyAt, key.keyAt + key.keyBytes);
    const { revision } = moment.headOf(moment.recordAt(table.address));
    assert(revision === key.revision, 'internal', 'a moment has missed a change');
    return table.address;
  }

  #advance(): void {
    const { call } = this.#view.context;
    this.#job ??= call.start(this.#command.inPieces ?? this.#command.run!, call.out);
    if (this.#job?.next().done !== false) this.#end('done');
  }

  #end(state: 'done' | Loss): void {
    if (this.state === 'open') this.state = state;
    this.store.moments.remove(this.#view.moment);
  }

  #noteColdRead(): void {
    const { budget } = this.store;
    this.#coldLeft = Math.max(0, (this.#coldLeft ?? 0) - 1);
    if (this.#coldLeft === 0) budget.limit = Math.min(budget.limit, budget.spent);
  }

  /** Rule 3. */
  #beginAgain(error: DamagedValue): void {
    this.#job = null;
    this.#writtenBytes = 0;
    this.#coldLeft = null;
    this.#dropAll();
    try {
      this.#damage = identify(this.store, error).damage;
    } catch (thrown) {
      // No table has the value any more, so no member will supply it.
      if (thrown !== error) throw thrown;
      this.#damage = null;
    }
    if (!this.awaitsRepair) this.#end('lost');
  }

  /** The blobs after the cursor that has moved, or else the keys after the one that was fetched last. */
  *#recordsAhead(): Generator<StubAhead> {
    const { moment } = this.#view;
    const find = (kept: Span | null, addressOf: () => number, database: number) =>
      kept === null
        ? { record: moment.recordAt(addressOf()), database }
        : { record: kept, database: null };
    let hasMoved = false;
    for (const cursor of this.#fetched.flatMap(({ key }) => key.collection?.sequences ?? [])) {
      const step = cursor.isSmall ? 0 : Math.sign(cursor.rank - (this.#ranks.get(cursor) ?? 0));
      if (step === 0) continue;
      hasMoved = true;
      this.#ranks.set(cursor, cursor.rank);
      for (const id of blobsAfter(cursor, step))
        yield () => find(moment.keptPage(id), () => this.store.pages.addressOf(id), PAGES);
    }
    const next = hasMoved ? this.#named.length : (this.#fetched.at(-1)?.at ?? -1) + 1;
    for (const { key, name } of this.#named.slice(next, next + AHEAD.PLACES))
      yield () =>
        find(moment.keptKey(key.database, name), () => this.#addressOf(key), key.database);
  }
}

export const mayBeRepaired = ({ isOverdue, mayPass }: Damage): boolean => !isOverdue || mayPass;

/** The ids of the blobs in the cells after the cursor's (`step` is 1), or before it (-1). */
function* blobsAfter({ space, order, root, count, rank }: Cursor, step: number): Generator<number> {
  const cursor = new Cursor(space, order);
  cursor.setRoot(root);
  cursor.count = count;
  for (let n = 1; n <= AHEAD.PLACES && rank + n * step >= 0 && rank + n * step < count; n++) {
    const ids: number[] = [];
    cursor.moveTo(rank + n * step);
    addBlobs(ids, cursor.leaf, cursor.at, cursor.headBytes);
    yield* ids;
  }
}
