/**
 * A follower learns of a commit with the next append, up to a heartbeat later. That is too late for
 * its watchers and waiters. So a leader tells each commit at once to the followers that have asked.
 */

import type { NodeId } from '../../base/units.ts';
import type { Member } from '../../core/types.ts';
import { type Group, isLeading } from '../group.ts';
import { stepRaft } from '../replication/step-raft.ts';
import type { FeedsView, ReadIndexView } from './view.ts';

/** A follower asks again every election timeout, and is a listener for this many. */
const LASTING_TIMEOUTS = 3;

interface Listener {
  readonly member: Member;
  readonly until: number;
  /** The commit index that it was last told. */
  told: number;
}

export class Listeners {
  readonly #byGroup = new Map<Group, Map<NodeId, Listener>>();

  get isEmpty(): boolean {
    return this.#byGroup.size === 0;
  }

  add({ now, config }: ReadIndexView, group: Group, member: Member): void {
    const listeners = this.#byGroup.get(group) ?? new Map<NodeId, Listener>();
    const told = listeners.get(member.id)?.told ?? 0;
    const until = now + LASTING_TIMEOUTS * config.electionTimeoutMs;
    this.#byGroup.set(group, listeners.set(member.id, { member, until, told }));
  }

  tell(node: FeedsView): void {
    for (const [group, listeners] of this.#byGroup) {
      const { commitIndex } = group.raft;
      for (const listener of listeners.values()) {
        const { member, until, told } = listener;
        if (node.now >= until || !isLeading(group)) listeners.delete(member.id);
        else if (told < commitIndex) stepRaft(node, group, { kind: 'tell-commit', member });
        listener.told = commitIndex;
      }
      if (listeners.size === 0) this.#byGroup.delete(group);
    }
  }
}
