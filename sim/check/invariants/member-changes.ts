/**
 * membership: a new member gets its vote only after it has caught up. At the least, it holds the
 * configuration before the one that promotes it. Otherwise commits would wait for its copy.
 */
import type { NodeId } from '../../../src/base/units.ts';
import { isJoint } from '../../../src/core/members.ts';
import { lastIndex, termAt } from '../../../src/core/raft/log.ts';
import type { ConfigurationAt } from '../../../src/core/raft/state.ts';
import { findGroup } from '../../../src/node/common.ts';
import { isReturning } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';

export class PromotionCheck {
  readonly #seen = new WeakSet<ConfigurationAt>();

  /** Without a record of members, the simulator itself changes the voters as it likes. */
  afterTurn(node: NodeState, stateOf: (id: NodeId) => NodeState | null): void {
    if (node.roster.wanted === null && node.placement.record === null) return;
    for (const { id: group, raft } of node.groups) {
      const [before, last] = [raft.configurations.at(-2), raft.configurations.at(-1)!];
      if (raft.leading === null || before === undefined || !isJoint(last.configuration)) continue;
      if (this.#seen.has(last) || termAt(raft.log, last.index) !== raft.currentTerm) continue;
      this.#seen.add(last);
      const { voters, outgoing } = last.configuration;
      for (const { id, store } of voters.filter((it) =>
        outgoing.every((old) => old.id !== it.id),
      )) {
        const other = stateOf(id);
        if (other?.phase !== 'serving' || other.self!.store !== store) continue;
        const replica = findGroup(other, group);
        const isEmpty = replica === null || isReturning(replica);
        const held = isEmpty ? 0 : lastIndex(replica.raft.log);
        if (held >= before.index) continue;
        violate('membership', `node ${id} gets a vote with ${held} of ${before.index} entries`);
      }
    }
  }
}
