/**
 * linearizable: while a leader would answer a read under its lease, no later leader has been elected.
 */
import { holdsLease } from '../../../src/core/raft/lease.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';

export class LeaseCheck {
  /** By group: the highest term that has had a leader. */
  readonly #terms = new Map<number, number>();

  afterTurn({ groups, config, wall, now }: NodeState): void {
    for (const { id, raft } of groups) {
      if (raft.leading === null) continue;
      const newest = this.#terms.get(id) ?? 0;
      if (raft.currentTerm > newest) this.#terms.set(id, raft.currentTerm);
      if (raft.currentTerm >= newest || !holdsLease(raft, wall, now)) continue;
      const lease = `node ${config.id} holds a read lease in term ${raft.currentTerm}`;
      violate('linearizable', `${lease}, and term ${newest} has a leader`);
    }
  }
}
