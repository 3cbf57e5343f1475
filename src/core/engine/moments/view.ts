/**
 * A view of the store with a transaction's context of its own, and with a moment in place of the pages.
 * So a command that runs on it can rest at any of its yields while other requests run.
 */
import type { Pages } from '../collections/page-table.ts';
import { joinHooks } from '../hooks.ts';
import type { StoreState } from '../state.ts';
import { newTxContext, type TxContext } from '../transactions/context.ts';
import type { MomentReader } from './keeper.ts';
import { Moment } from './moment.ts';

export class MomentView {
  readonly moment: Moment;
  readonly context: TxContext;
  readonly state: StoreState;
  readonly #store: StoreState;
  /** The fields in which the view differs from the store. */
  readonly #own: Partial<StoreState>;

  constructor(store: StoreState, reader: MomentReader) {
    this.#store = store;
    this.moment = new Moment(store, reader);
    this.context = newTxContext(store.budget, store.config.findCommand);
    this.state = { ...store };
    this.#own = {
      pages: this.moment as unknown as Pages,
      scratch: { ...store.scratch, transaction: this.context },
      hooks: joinHooks([]),
      notifier: null,
      paused: null,
      snapshot: null,
    };
  }

  /** Takes the present state and times of the store. An earlier command on this view must have ended. */
  begin(): void {
    const { hooks, scratch } = this.#store;
    const { now, logTime, sentAt, call } = scratch.transaction;
    Object.assign(this.state, this.#store, this.#own);
    Object.assign(this.state.hooks, { uses: hooks.uses });
    Object.assign(this.context, { now, logTime, sentAt });
    this.context.call.reads = call.reads++;
    this.moment.begin();
  }

  /** Runs `slice` until the budget has spent `limit`. */
  run(limit: number, slice: () => void): void {
    const { budget } = this.#store;
    const usual = budget.limit;
    budget.limit = limit;
    try {
      slice();
    } finally {
      budget.limit = usual;
      this.moment.endSlice();
    }
  }

  /**
   * Call it before the first write may run. False: the read has met a key whose time is up by the clocks, so it
   * must wait for the log (apply/reads.ts). Later it finds keys of other moments, whose deadlines mean nothing.
   */
  settleExpiry(): boolean {
    const { draft, sentAt, logTime } = this.context;
    this.context.sentAt = 0;
    return sentAt <= logTime || draft.earliestDeadline >= sentAt;
  }
}
