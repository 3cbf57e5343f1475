/** The body of the message ROOM, in which a replica tells its leader how far the group may grow there. */
import { getU64, isSafeU64, putU64 } from '../../base/bytes.ts';

export interface RoomReport {
  /** The group's pinned bytes with which the sender's memory would be full. */
  readonly capacityBytes: number;
  /** What the group may add at once, if the sender's other groups grow too. */
  readonly shareBytes: number;
  /** The margin of the sender's memory, from which the workers' reserve follows. */
  readonly marginBytes: number;
  /** What the sender's disk holds before it is short. */
  readonly diskBytes: number;
}

const FIELDS = ['capacityBytes', 'shareBytes', 'marginBytes', 'diskBytes'] as const;

export function encodeRoom(report: RoomReport): Uint8Array {
  const bytes = new Uint8Array(8 * FIELDS.length);
  for (const [at, field] of FIELDS.entries()) putU64(bytes, 8 * at, report[field]);
  return bytes;
}

export function decodeRoom(bytes: Uint8Array): RoomReport | null {
  if (bytes.length !== 8 * FIELDS.length || !FIELDS.every((_, at) => isSafeU64(bytes, 8 * at)))
    return null;
  const entries = FIELDS.map((field, at) => [field, getU64(bytes, 8 * at)]);
  return Object.fromEntries(entries) as RoomReport;
}
