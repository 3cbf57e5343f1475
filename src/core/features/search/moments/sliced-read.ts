/** One lone search that runs in slices on a moment of the store (engine/moments). */
import type { CommandView } from '../../../command.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import type { MomentReader } from '../../../engine/moments/keeper.ts';
import { ENTRY_BYTES, type Moment, momentOf } from '../../../engine/moments/moment.ts';
import { MomentView } from '../../../engine/moments/view.ts';
import type { StoreState } from '../../../engine/state.ts';
import { hasPassed } from '../../../engine/table/record.ts';
import { storeOf } from '../../../engine/transactions/call.ts';
import type { DraftKey } from '../../../engine/transactions/draft-key.ts';
import { PHASE } from '../../../engine/transactions/progress.ts';
import { continueWords, runWords } from '../../../engine/transactions/words.ts';
import type { ResultLane } from '../../../results.ts';
import { coversKey, type Definition, KEY_TYPES } from '../definitions/definition.ts';
import type { DraftSearch } from '../index/draft-search.ts';

export class SlicedRead implements MomentReader {
  readonly view: MomentView;
  readonly moment: Moment;
  readonly canRestart = true;
  readonly readsPages = true;
  readonly lose: () => void;
  label = '';
  /** A copy of the read's words, because its batch is reused. */
  payload: Uint8Array = new Uint8Array(0);
  /** Its node has given it a turn, so it may take the place of another read. */
  isRepeated = false;
  /** The slices of background work since its last attempt. */
  idleSlices = 0;
  /** The index that the search has opened. Until it has, it walks the store's tables, so no write may run. */
  definition: Definition | null = null;
  /** The definitions as they were. */
  space: DraftSearch | null = null;
  /** The documents that may have changed since. The node's copies of lengths and vectors do not hold for them. */
  readonly changed = new Set<number>();
  /** The memory of the search's own sets, groups and results. */
  heldBytes = 0;
  /** Null: the command has begun. */
  #command: CommandView | null = null;

  constructor(store: StoreState, lose: (read: SlicedRead) => void) {
    this.view = new MomentView(store, this);
    this.moment = this.view.moment;
    this.lose = () => lose(this);
  }

  /** Takes the present state and times of the store. An earlier command of this object must have ended. */
  begin(bytes: Uint8Array, command: CommandView): void {
    const { valueAt, valueBytes } = command;
    this.view.begin();
    this.payload = bytes.slice(valueAt, valueAt + valueBytes);
    this.#command = { ...command, valueAt: 0 };
    this.definition = null;
    this.space = null;
    this.heldBytes = 0;
  }

  /** Does at most about so much work. True: the command has ended, and its result is pushed. */
  run(work: number, lane: ResultLane): boolean {
    const { state, context } = this.view;
    this.view.run(Math.min(state.budget.limit, state.budget.spent + work), () => {
      if (this.#command === null) continueWords(state, lane);
      else runWords(state, this.payload, this.#command, lane);
    });
    this.#command = null;
    return context.progress.phase === PHASE.IDLE;
  }

  covers(database: number, name: string, type: number): boolean {
    const definition = this.definition!;
    return database === 0 && KEY_TYPES[definition.keyType] === type && coversKey(definition, name);
  }

  /** A flush replaces the index, which ends the read. */
  namesIn(): string[] {
    return [];
  }

  noteDocument(document: number): void {
    if (!this.changed.has(document)) this.moment.keptBytes += ENTRY_BYTES;
    this.changed.add(document);
  }

  /** Gives a key that a draft has just found the value that it had. A search asks only for keys that were stored. */
  restore(key: DraftKey, name: string, logTime: number): void {
    const { moment } = this;
    if (key.collection !== null) return;
    const kept = moment.keptKey(0, name);
    if (kept !== null) key.exists = !hasPassed(moment.headOf(kept).deadline, logTime);
    if (!key.exists) return;
    const { source, at, bytes } =
      kept === null
        ? moment.copy({ source: key.value, at: key.valueAt, bytes: key.valueBytes })
        : moment.valueOf(kept);
    if (kept !== null) key.type = source[at]!;
    key.value = source;
    key.valueAt = at;
    key.valueBytes = bytes;
  }
}

/** The search that has this view of the store. Null: the state is the store itself. */
export function slicedReadOf(state: StoreState): SlicedRead | null {
  return (momentOf(state)?.reader ?? null) as SlicedRead | null;
}

/** Counts memory that the running search holds. A negative number gives it back. */
export function noteHeld(keys: KeySpace, bytes: number): void {
  const read = keys.isLoneRead ? slicedReadOf(storeOf(keys)) : null;
  if (read !== null) read.heldBytes += bytes;
}
