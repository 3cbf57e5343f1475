/**
 * Puts back what was popped for a client that has gone. It tries until that succeeds, also while the
 * quota is full. If a snapshot hides the outcome, it risks a second copy rather than a loss.
 */

import { type Budget, WORK } from '../../core/budget/budget.ts';
import { isLackOfRoom } from '../../core/ceilings.ts';
import type { Route } from '../route.ts';
import { maySend, type Result } from './requests.ts';
import type { WaitersView } from './view.ts';
import type { Waiter } from './waiter.ts';
import { payloadOf, repliesOf, undoing } from './words.ts';

const PIECE_BYTES = 256;

interface Return {
  readonly route: Route;
  /** Each is sent once the one before has run. */
  readonly pieces: Uint8Array[];
  sendAt: number;
}

export class Returns {
  /** The memory of all pieces. */
  bytes = 0;
  readonly #unsent = new Set<Return>();

  add({ wait, database }: Waiter, route: Route, result: Result): void {
    const [reply] = repliesOf(result);
    const commands = reply === undefined ? [] : undoing(wait, reply);
    const pieces = commands.map((words) => payloadOf(database, [words]));
    for (const { length } of pieces) this.bytes += PIECE_BYTES + length;
    if (pieces.length > 0) this.#unsent.add({ route, pieces, sendAt: 0 });
  }

  step(node: WaitersView, budget: Budget): void {
    if (this.#unsent.size === 0) return;
    for (const one of [...this.#unsent]) {
      if (budget.isSpent) return;
      if (node.now < one.sendAt || !maySend(node, one.route)) continue;
      this.#unsent.delete(one);
      budget.spent += WORK.KEY + one.pieces[0]!.length;
      this.#send(node, one);
    }
  }

  #send(node: WaitersView, one: Return): void {
    node.waiters.requests.write(node, one.route, one.pieces[0]!, {
      answered: (outcome) => {
        const isRefused = typeof outcome === 'string';
        if (isRefused) one.sendAt = node.now + node.config.heartbeatMs;
        else if (isLackOfRoom(outcome.lane.status[outcome.row]!)) {
          one.sendAt = node.now + node.config.requestTimeoutMs;
        } else this.bytes -= PIECE_BYTES + one.pieces.shift()!.length;
        if (one.pieces.length > 0) this.#unsent.add(one);
      },
    });
  }
}
