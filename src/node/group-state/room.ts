/** How far a group may grow. storage/room.ts decides that from the members' reports. */

import type { ErrorCode } from '../../base/errors.ts';
import type { Ceilings } from '../../core/ceilings.ts';
import type { RoomReport } from '../../core/repair/room-report.ts';
import type { Member } from '../../core/types.ts';

export interface Room {
  /** Why the leader refuses the writes that may add data, and why it refuses all other writes too. */
  readonly growthRefusal: ErrorCode | null;
  readonly writeRefusal: ErrorCode | null;
  /** How far the logical bytes may grow under `maxmemory`. It is negative beyond the limit. */
  readonly maxmemoryBytes: number;
  /** What the group may pin, and store on disk, before its members evict or refuse. They are negative once they do. */
  readonly memoryBytes: number;
  readonly diskBytes: number;
  /** What the next entry carries, and its encoding. Both are null below feature level 9. */
  readonly ceilings: Ceilings | null;
  readonly encoded: Uint8Array | null;
  /** The answer holds while `space.roomEpoch` has this value, and until this time. */
  readonly epoch: number;
  readonly until: number;
}

export interface HeardRoom extends RoomReport {
  readonly member: Member;
  readonly until: number;
}

export class GroupRoom {
  /** The last answer of `roomOf`. */
  known: Room | null = null;
  /** The latest report of each member, by its node id. */
  readonly heard = new Map<number, HeardRoom>();
  /** This replica's last report. */
  sent: { readonly report: RoomReport; readonly term: number; readonly at: number } | null = null;
}
