/**
 * delivery: a node offers the elements of a key to its waiters in their order.
 *
 * 1. A blocked waiter gets an offer only if each older one has one too.
 * 2. Its pop goes right behind a push only if no older one has an attempt open from an earlier turn.
 */
import { TYPE } from '../../../src/core/commands/collection.ts';
import type { NodeState } from '../../../src/node/state.ts';
import type { Queue } from '../../../src/node/waiters/queues.ts';
import type { Waiter } from '../../../src/node/waiters/waiter.ts';
import { violate } from '../online/violate.ts';
import type { ProbeLedger } from '../probes/ledger.ts';

/** A waiter after its node's previous turn. */
type Seen = Pick<Waiter, 'wanted' | 'isAttempting' | 'sentAt'>;

const UNSEEN: Seen = { wanted: null, isAttempting: false, sentAt: 0 };

export class WaiterOrder {
  readonly #seen = new WeakMap<Waiter, Seen>();

  afterTurn(node: NodeState, probes: Pick<ProbeLedger, 'sometimes'>): void {
    for (const waiter of node.waiters.all) {
      const { wanted, isEarly, isBlocked, wait } = waiter;
      probes.sometimes('wait-assumed', waiter.assumption !== null);
      probes.sometimes('assumption-probed', isBlocked && !waiter.isProbed && waiter.reads > 0);
      const isNew = wanted !== null && this.#before(waiter).wanted === null;
      if (!isNew || wait.type === TYPE.STREAM || !(isBlocked || isEarly)) continue;
      this.#checkOffer(waiter, wanted, node.connections.micros);
      if (!isEarly || !waiter.isAttempting) continue;
      probes.sometimes('pop-behind-push', true);
      probes.sometimes('pop-behind-push-at-follower', !wanted.route.replica?.raft.leading);
      probes.sometimes('pop-behind-push-in-groups', node.routes.length > 1);
      probes.sometimes('pop-behind-push-of-several', wanted.waiters.size > 1);
    }
    for (const waiter of node.waiters.all) {
      const { wanted, isAttempting, sentAt } = waiter;
      this.#seen.set(waiter, { wanted, isAttempting, sentAt });
    }
  }

  #before(waiter: Waiter): Seen {
    return this.#seen.get(waiter) ?? UNSEEN;
  }

  #checkOffer(waiter: Waiter, queue: Queue, micros: number): void {
    for (const older of queue.waiters) {
      if (older === waiter) return;
      if (older.wait.type !== waiter.wait.type || !older.isBlocked) continue;
      const before = this.#before(older);
      const hasTried = older.sentAt !== before.sentAt;
      // Two turns may read the same time, so a second attempt that was refused at once leaves no trace.
      const mayHaveTried = hasTried || (older.hasFailedEarly && older.sentAt === micros);
      // One that spans groups gets no offer before its probe has been answered.
      const isPassed = older.wanted === null && before.wanted === null && !mayHaveTried;
      if (isPassed && (waiter.isEarly || !older.spansGroups)) {
        violate('delivery', 'an element was offered to a waiter, and not to an older one');
      }
      if (waiter.isEarly && older.isAttempting && before.isAttempting && !hasTried) {
        violate('delivery', 'a pop went behind a push while an older one may still find nothing');
      }
    }
  }
}
