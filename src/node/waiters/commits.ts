/**
 * A follower learns of a commit with the next append, up to a heartbeat later. So one with waiters
 * asks its leader to tell it at once. The request is an empty message, which it repeats.
 */
import type { NodeId } from '../../base/units.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import { COMMANDS_LEVEL } from '../../core/settings.ts';
import type { Member } from '../../core/types.ts';
import { type Group, isLeading } from '../group.ts';
import { stepRaft } from '../replication/step-raft.ts';
import type { NodeState } from '../state.ts';

/** A request is repeated every election timeout, and lasts for this many. */
const LASTING_TIMEOUTS = 3;

interface Listener {
  readonly member: Member;
  readonly until: number;
  /** The commit index that it was last told. */
  told: number;
}

export class Commits {
  readonly #asked = new Map<Group, { readonly term: number; readonly at: number }>();
  readonly #listeners = new Map<Group, Map<NodeId, Listener>>();

  get hasListeners(): boolean {
    return this.#listeners.size > 0;
  }

  forget(group: Group): void {
    this.#asked.delete(group);
    this.#listeners.delete(group);
  }

  ask({ groups, now, config, peers }: NodeState): void {
    for (const group of groups) {
      const { leaderMember, currentTerm: term } = group.raft;
      const last = this.#asked.get(group);
      if (last?.term === term && now - last.at < config.electionTimeoutMs) continue;
      const level = group.store.settings?.featureLevel ?? 0;
      if (leaderMember === null || isLeading(group) || level < COMMANDS_LEVEL) continue;
      peers!.send(leaderMember, { channel: CHANNEL.WAITERS, type: 1, group: group.id }, []);
      this.#asked.set(group, { term, at: now });
    }
  }

  receive({ now, config }: NodeState, group: Group, member: Member): void {
    const listeners = this.#listeners.get(group) ?? new Map<NodeId, Listener>();
    const told = listeners.get(member.id)?.told ?? 0;
    const until = now + LASTING_TIMEOUTS * config.electionTimeoutMs;
    this.#listeners.set(group, listeners.set(member.id, { member, until, told }));
  }

  tell(node: NodeState): void {
    for (const [group, listeners] of this.#listeners) {
      const { commitIndex } = group.raft;
      for (const listener of listeners.values()) {
        const { member, until, told } = listener;
        if (node.now >= until) listeners.delete(member.id);
        else if (told < commitIndex) stepRaft(node, group, { kind: 'tell-commit', member });
        listener.told = commitIndex;
      }
      if (listeners.size === 0 || !isLeading(group)) this.#listeners.delete(group);
    }
  }
}
