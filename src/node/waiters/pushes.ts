/**
 * Sends a waiter's pop right behind a push that this node has just taken, so that both share an entry.
 * Such an *early* attempt rests on the push's words alone. The push may fail, or another client may
 * take its element first. Therefore:
 *
 * 1. An early attempt that fails does not end the wait (attempts.ts). Its error is probably the push's.
 * 2. No waiter goes early while an older one has an attempt open. That one may find nothing, and then
 *    has the first claim to the new element.
 * 3. After an early attempt has failed, the waiter goes early again only once it is probed. Pushes that
 *    keep failing would otherwise overtake each probe, and it would neither get its error nor time out.
 */

import { type Budget, WORK } from '../../core/budget/budget.ts';
import type { Arguments } from '../../core/commands/arguments.ts';
import { TYPE } from '../../core/commands/collection.ts';
import { COMMAND, type Command, hasFlag, someKey } from '../../core/commands/row.ts';
import type { RequestVisitor } from '../requests/summary.ts';
import type { Queue, Queues } from './queues.ts';
import { type Found, offer } from './wake.ts';

export class Pushes implements RequestVisitor {
  /** What this turn's pushes will add to the keys that have waiters. */
  readonly #expected = new Map<Queue, Found>();
  readonly #queues: Queues;

  constructor(queues: Queues) {
    this.#queues = queues;
  }

  plain(): void {}

  step(): void {}

  words(command: Command, args: Arguments, database: number): void {
    const queueOf = (_: Arguments, word: number) => this.#queues.find(database, args.span(word));
    const queue = command.pushedWords > 0 ? queueOf(args, 1) : null;
    if (queue !== null) {
      const type = command.group === 'list' ? TYPE.LIST : TYPE.ZSET;
      const count = Math.floor((args.count - 2) / command.pushedWords);
      this.#expected.set(queue, { type, count: count + (this.#expected.get(queue)?.count ?? 0) });
    } else if (hasFlag(command, COMMAND.BLOCKS)) {
      // A follower has sent its own waiter's pop behind the push.
      someKey(command, args, (_, word) => this.#expected.delete(queueOf(args, word)!));
    }
  }

  /** Call it once the turn's pushes are routed. What the budget leaves out waits for its commit. */
  wake(budget: Budget): void {
    if (this.#expected.size === 0) return;
    for (const [queue, found] of this.#expected) offerEarly(queue, found, budget);
    this.#expected.clear();
  }
}

function offerEarly(queue: Queue, { type, count }: Found, budget: Budget): void {
  let left = count;
  for (const waiter of queue.waiters) {
    if (left <= 0 || budget.isSpent) return;
    budget.spent += WORK.CELL;
    if (waiter.wait.type !== type) continue;
    const needsProbe = !waiter.isProbed && (waiter.spansGroups || waiter.hasFailedEarly);
    if (waiter.wanted !== null || needsProbe) return;
    left -= waiter.wait.count;
    waiter.isEarly = true;
    offer(waiter, queue);
  }
}
