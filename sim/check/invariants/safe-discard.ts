/**
 * durable-quorum: a damaged store is discarded only if the cluster can do without it
 * (docs/internals/architecture.md#repair).
 *
 * 1. When a leader approves a discard, every committed entry is durable on a quorum without that
 *    store. This includes entries that another leader committed.
 * 2. A node discards its store only after every group has approved since the node started.
 */
import type { GroupId, LogIndex, NodeId } from '../../../src/base/units.ts';
import { sameMember } from '../../../src/core/members.ts';
import { termAt } from '../../../src/core/raft/log.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import { isQuorum } from '../online/quorum.ts';
import { type GroupRecord, holds, nameOf, type StoreRecord } from '../online/records.ts';
import { violate } from '../online/violate.ts';

export interface ApprovingGroup {
  readonly id: GroupId;
  /** The approving leader, in the middle of its turn. Its record is one turn old. */
  readonly leader: RaftState;
  readonly group: GroupRecord;
  /** By name. */
  readonly stores: ReadonlyMap<string, StoreRecord>;
}

export class SafeDiscardCheck {
  /** Set when the simulator stops recording what the disks hold. */
  isOff = false;
  /** The groups that have approved a node's discard since it started. */
  readonly #approvals = new Map<NodeId, Set<GroupId>>();
  /** Nodes not yet observed since a restart. They may have discarded their store just before. */
  readonly #restarted = new Set<NodeId>();

  restarted(node: NodeId): void {
    this.#restarted.add(node);
  }

  /** The node still has its store, so approvals from its previous process run expire. */
  kept(node: NodeId): void {
    if (this.#restarted.delete(node)) this.#approvals.delete(node);
  }

  /** A leader has sent a discard approval to `node`. */
  approved(approving: ApprovingGroup, node: NodeId): void {
    if (this.isOff) return;
    const approved = this.#approvals.get(node) ?? new Set();
    this.#approvals.set(node, approved.add(approving.id));
    checkQuorumWithout(approving, node);
  }

  /** `node` has discarded its store. */
  discarded(node: NodeId, groupCount: number): void {
    const count = this.#approvals.get(node)?.size ?? 0;
    this.#restarted.delete(node);
    this.#approvals.delete(node);
    if (count >= groupCount) return;
    violate('durable-quorum', `node ${node} discards its store, approved by ${count} groups`);
  }
}

function checkQuorumWithout({ id, leader, group, stores }: ApprovingGroup, node: NodeId): void {
  const index = group.committed.length - 1;
  const configuration = group.configurations.at(-1)?.configuration;
  const term = termOf(stores, index as LogIndex);
  if (configuration === undefined || term === null) return;
  const isHeld = isQuorum(configuration, (voter) => {
    if (voter.id === node) return false;
    if (sameMember(voter, leader.config.self) && leader.durableIndex >= index) return true;
    return holds(stores.get(nameOf(voter)), index, term);
  });
  if (isHeld) return;
  const entry = `entry ${index} of group ${id}`;
  violate('durable-quorum', `node ${node} may discard its store, but no quorum has ${entry}`);
}

/** The term of a committed entry, or null if no node still has it in memory. */
function termOf(stores: ApprovingGroup['stores'], index: LogIndex): number | null {
  for (const { raft } of stores.values()) {
    const term = raft === null || raft.commitIndex < index ? null : termAt(raft.log, index);
    if (term !== null) return term;
  }
  return null;
}
