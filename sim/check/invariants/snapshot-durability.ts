/**
 * durable-quorum: the snapshot file that a durable WAL mark names would survive a power loss,
 * complete and under its final name. The log that it replaces is gone.
 */
import { crc32c } from '../../../src/base/crc32c.ts';
import { type GroupId, type LogIndex, ZERO_TICKET } from '../../../src/base/units.ts';
import { snapshotFile } from '../../../src/core/snapshots/names.ts';
import { newScan, nextRead, takeRead } from '../../../src/core/snapshots/scan.ts';
import type { RecoveredGroup } from '../../../src/core/types.ts';
import type { Group } from '../../../src/node/group.ts';
import { type PlatterFile, perform } from '../online/recovery.ts';
import { violate } from '../online/violate.ts';

const READ_BYTES_MAX = 1024 * 1024;

export interface Shelf {
  /** Of the platter, with copies of their contents. */
  readonly filesCalled: (name: string) => readonly PlatterFile[];
  /** Names of files that were looked at: what was synced once stays. */
  readonly proved: Set<string>;
}

/** `found`: what a restart would find in the log. `groups`: what is running. */
export function checkSnapshots(
  found: readonly RecoveredGroup[],
  groups: readonly Group[],
  { filesCalled, proved }: Shelf,
): void {
  for (const { group, snapshotIndex: index } of found) {
    const name = snapshotFile(group, index);
    if (index === 0 || proved.has(name)) continue;
    const running = groups.find(({ id }) => id === group);
    if (running !== undefined && isBeingReplaced(running, index)) continue;
    const fault = faultOf(new Map(filesCalled(name).map((file) => [file.name, file.bytes])), {
      name,
      group,
      index,
    });
    if (fault !== null) violate('durable-quorum', `the log counts on a snapshot: ${fault}`);
    proved.add(name);
  }
}

/** It is known to be damaged, and the mark of the one that took its place is on its way to the disk. */
const isBeingReplaced = ({ raft, files }: Group, index: LogIndex): boolean =>
  raft.snapshotIndex > index &&
  files.files.some((file) => file.index === index && file.standing === 'damaged');

/** What is wrong with the file as recovery would read it, or null. */
function faultOf(
  files: Map<string, Uint8Array>,
  { name, group, index }: { name: string; group: GroupId; index: LogIndex },
): string | null {
  const scan = newScan(name, {
    group,
    index: index as RecoveredGroup['snapshotIndex'],
    isFresh: true,
  });
  for (let crc = 0; ; ) {
    const outcome = perform(files, nextRead(scan, READ_BYTES_MAX));
    const step = takeRead(scan, { ...outcome, ticket: ZERO_TICKET });
    if (step.kind === 'failed') return step.failure.detail;
    crc = crc32c(step.content, 0, step.content.length, crc);
    if (!step.isLast) continue;
    // Whoever reads it must have seen that: it is not taken at its word.
    return crc === scan.header!.contentCrc ? null : `${name} passes for whole, and is not`;
  }
}
