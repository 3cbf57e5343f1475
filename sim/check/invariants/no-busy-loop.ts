/**
 * queue-bound: a node sleeps until there is something to do. A timer that is not set anew when its time has come
 * is due again at once: it keeps a core busy, and whatever it says goes out in each turn.
 *
 * Only work that is done in slices has the next turn follow at once: a snapshot that is being written, memory
 * that is given back, and entries that came into force when their turn had applied all others.
 */
import type { Millis } from '../../../src/base/units.ts';
import { store } from '../../../src/core/store/step.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';

/** A timer may well be about to end when a turn does; not in so many milliseconds in a row. */
const NEAR_MS = 1;
const MOMENTS_MAX = 32;

export class BusyLoopCheck {
  #moments = 0;
  #lastTurn = 0;

  restarted(): void {
    this.#moments = 0;
  }

  /** `dueAt`: what the node wanted to be woken at when the turn before this one had ended. */
  afterTurn(node: NodeState, dueAt: Millis): void {
    const before = this.#lastTurn;
    this.#lastTurn = node.now;
    if (dueAt > before + NEAR_MS || isAtWork(node)) this.#moments = 0;
    else if (node.now > before) this.#moments++;
    if (this.#moments <= MOMENTS_MAX) return;
    violate(
      'queue-bound',
      `node ${node.config.id} is woken again and again, and has nothing to do`,
    );
  }
}

function isAtWork({ groups, records, now }: NodeState): boolean {
  if (records.length > 0) return true;
  for (const { files, store: state, applyThrough } of groups) {
    if (files.save !== null || state.appliedIndex < applyThrough) return true;
    if (store.deadline(state) <= now) return true;
  }
  return false;
}
