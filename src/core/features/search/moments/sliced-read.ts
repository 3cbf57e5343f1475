/**
 * One lone search that runs in slices. It has a view of the store with a transaction's context of its own,
 * and with a moment in place of the pages. So it can rest at any of its yields while other requests run.
 */
import type { CommandView } from '../../../command.ts';
import type { Pages } from '../../../engine/collections/page-table.ts';
import { joinHooks } from '../../../engine/hooks.ts';
import type { StoreState } from '../../../engine/state.ts';
import { newTxContext, type TxContext } from '../../../engine/transactions/context.ts';
import { PHASE } from '../../../engine/transactions/progress.ts';
import { continueWords, runWords } from '../../../engine/transactions/words.ts';
import type { ResultLane } from '../../../results.ts';
import { Moment } from './moment.ts';

export class SlicedRead {
  readonly moment: Moment;
  label = '';
  /** A copy of the read's words, because its batch is reused. */
  payload: Uint8Array = new Uint8Array(0);
  /** Its node has given it a turn, so it may take the place of another read. */
  isRepeated = false;
  /** The slices of background work since its last attempt. */
  idleSlices = 0;
  readonly #store: StoreState;
  readonly #context: TxContext;
  readonly #view: StoreState;
  /** The fields in which the view differs from the store. */
  readonly #own: Partial<StoreState>;
  /** Null: the command has begun. */
  #command: CommandView | null = null;

  constructor(store: StoreState) {
    this.#store = store;
    this.moment = new Moment(store);
    this.#context = newTxContext(store.budget, store.config.findCommand);
    this.#view = { ...store };
    this.#own = {
      pages: this.moment as unknown as Pages,
      scratch: { ...store.scratch, transaction: this.#context },
      hooks: joinHooks([]),
      notifier: null,
      paused: null,
      snapshot: null,
    };
  }

  /** Takes the present state and times of the store. An earlier command of this object must have ended. */
  begin(bytes: Uint8Array, command: CommandView): void {
    const { hooks, scratch } = this.#store;
    const { now, logTime, sentAt, call } = scratch.transaction;
    const { valueAt, valueBytes } = command;
    Object.assign(this.#view, this.#store, this.#own);
    Object.assign(this.#view.hooks, { uses: hooks.uses });
    Object.assign(this.#context, { now, logTime, sentAt });
    this.#context.call.reads = call.reads++;
    this.payload = bytes.slice(valueAt, valueAt + valueBytes);
    this.#command = { ...command, valueAt: 0 };
    this.moment.begin();
  }

  /** Does at most about so much work. True: the command has ended, and its result is pushed. */
  run(work: number, lane: ResultLane): boolean {
    const { budget } = this.#store;
    const { limit } = budget;
    budget.limit = Math.min(limit, budget.spent + work);
    if (this.#command === null) continueWords(this.#view, lane);
    else runWords(this.#view, this.payload, this.#command, lane);
    this.#command = null;
    budget.limit = limit;
    this.moment.endSlice();
    return this.#context.progress.phase === PHASE.IDLE;
  }

  /**
   * Call it once the index is open. False: the read has met a key whose time is up by the clocks, so it
   * must wait for the log (apply/reads.ts). Later it finds keys of other moments, whose deadlines mean nothing.
   */
  settleExpiry(): boolean {
    const { draft, sentAt, logTime } = this.#context;
    this.#context.sentAt = 0;
    return sentAt <= logTime || draft.earliestDeadline >= sentAt;
  }
}
