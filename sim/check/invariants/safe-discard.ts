/**
 * durable-quorum: a damaged store is discarded only if the cluster can do without it
 * (docs/protocol/repair.md).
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

export interface LeftGroup {
  readonly id: GroupId;
  /** Whoever gives leave, in the middle of its turn: its own record is of the turn before. */
  readonly leader: RaftState;
  readonly group: GroupRecord;
  /** By name. */
  readonly stores: ReadonlyMap<string, StoreRecord>;
}

export class LeaveCheck {
  /** Nobody writes down any more what is on the disks. */
  isOff = false;
  /** The groups that have given leave to a node since it was started. */
  readonly #given = new Map<NodeId, Set<GroupId>>();
  /** Started, and not seen since: it may have given its store up in its last moments. */
  readonly #restarted = new Set<NodeId>();

  restarted(node: NodeId): void {
    this.#restarted.add(node);
  }

  /** It has the store that it had: leave of its last life counts for nothing. */
  kept(node: NodeId): void {
    if (this.#restarted.delete(node)) this.#given.delete(node);
  }

  /** A leader's leave for `node` is on its way. */
  given(left: LeftGroup, node: NodeId): void {
    if (this.isOff) return;
    const given = this.#given.get(node) ?? new Set();
    this.#given.set(node, given.add(left.id));
    checkMissable(left, node);
  }

  /** The store of `node` is gone, by its own doing. */
  discarded(node: NodeId, groupCount: number): void {
    const count = this.#given.get(node)?.size ?? 0;
    this.#restarted.delete(node);
    this.#given.delete(node);
    if (count >= groupCount) return;
    violate('durable-quorum', `node ${node} gives its store up, by leave of ${count} groups`);
  }
}

function checkMissable({ id, leader, group, stores }: LeftGroup, node: NodeId): void {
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
  violate('durable-quorum', `node ${node} may give its store up, and no quorum has ${entry}`);
}

/** Of a committed entry; null: no memory holds it any more. */
function termOf(stores: LeftGroup['stores'], index: LogIndex): number | null {
  for (const { raft } of stores.values()) {
    const term = raft === null || raft.commitIndex < index ? null : termAt(raft.log, index);
    if (term !== null) return term;
  }
  return null;
}
