/**
 * Where the groups live, as one node knows it. The folder `placement` maintains it, and earlier
 * folders consult it. placement/step.ts lists the files, and sim/check/protocols the invariants.
 *
 * The catalog is the group that every node has. One record in it names each group's *homes*: the
 * nodes that should be its voters. Nobody sends orders. Each role compares the record with what is,
 * and takes one step:
 *
 *   the catalog's leader   changes the homes of one group at a time
 *   a group's leader       changes its configuration towards the homes, and announces it to all
 *   any node               drops a replica that a committed configuration has left out
 *
 * So a crash or a new leader loses no plan. Only the record and the marks of drops are durable. The
 * rest is learnt again from announcements, which may be late or lost.
 */

import { type GroupId, type Millis, millis, type NodeId } from '../../base/units.ts';
import type { StoreState } from '../../core/engine/state.ts';
import type { Presence } from '../../core/placement/codec.ts';
import type { Placement } from '../../core/placement/record.ts';
import type { Ring } from '../../core/router/ring.ts';
import type { SnapshotsState } from '../../core/snapshots/state.ts';
import type { Member, RecoveredGroup } from '../../core/types.ts';

/** Another node's last announcement of its presence, in a cluster with several groups. */
export interface Neighbour extends Presence {
  readonly member: Member;
  readonly at: Millis;
  /** Since when it has been present without a gap, and willing to lead. */
  readonly steadySince: Millis;
}

/** A group of which this node has no replica. */
export interface Vacancy {
  /** What the WAL keeps of the replica that was dropped. Null: there has been none. */
  readonly tombstone: RecoveredGroup | null;
  /** The WAL's append that makes the drop durable. 0: it is. */
  ticket: number;
  /** It removes the group's snapshot files. Null at least until `ticket` is durable. */
  files: SnapshotsState | null;
}

export class PlacementState {
  /** As applied here, with homes for every group. Null: there is one group, or none has formed. */
  record: Placement | null = null;
  /** The ring, if a leader has announced it before this node knew it. */
  ring: Ring | null = null;
  /** When this process first had a record. */
  recordSince = millis(0);
  /** The store whose catalog was read, and its count of changes then. */
  store: StoreState | null = null;
  changes = 0;
  /** The last presence of each node, this one included. */
  readonly nodes = new Map<NodeId, Neighbour>();
  /** Since when SWIM has called a node dead, as far as this process has seen. Never this node. */
  readonly deadSince = new Map<NodeId, Millis>();
  /** A group has a replica or a vacancy, never both. The catalog has no vacancy. */
  readonly vacancies = new Map<GroupId, Vacancy>();
  /** When this node's catalog was last known to be current. */
  currentAt = millis(0);
  /** When the catalog's leader last saw that the move can go on. */
  viableAt = millis(0);
  nextUpdate = millis(0);
  nextTelling = millis(0);
  nextBalance = millis(0);
}
