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
import { perform, type SyncedFile } from '../online/recovery.ts';
import { violate } from '../online/violate.ts';

const READ_BYTES_MAX = 1024 * 1024;

export interface SnapshotFiles {
  /** Returns copies of the synced content of the files with this name. */
  readonly filesCalled: (name: string) => readonly SyncedFile[];
  /** Files already verified. Synced content does not change. */
  readonly proved: Set<string>;
}

/** `found` is what recovery would read from the WAL. `groups` are the running groups. */
export function checkSnapshots(
  found: readonly RecoveredGroup[],
  groups: readonly Group[],
  { filesCalled, proved }: SnapshotFiles,
): void {
  for (const { group, snapshotIndex: index, isDropped } of found) {
    const name = snapshotFile(group, index);
    if (index === 0 || isDropped === true || proved.has(name)) continue;
    const running = groups.find(({ id }) => id === group);
    if (running !== undefined && isBeingReplaced(running, index)) continue;
    const fault = faultOf(new Map(filesCalled(name).map((file) => [file.name, file.bytes])), {
      name,
      group,
      index,
    });
    if (fault !== null) violate('durable-quorum', `the log depends on a bad snapshot: ${fault}`);
    proved.add(name);
  }
}

/** Whether the file is known to be damaged and its replacement's mark is being written. */
const isBeingReplaced = ({ raft, files }: Group, index: LogIndex): boolean =>
  raft.snapshotIndex > index &&
  files.files.some((file) => file.index === index && file.status === 'damaged');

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
  for (let crc = 0; ;) {
    const outcome = perform(files, nextRead(scan, READ_BYTES_MAX));
    const step = takeRead(scan, { ...outcome, ticket: ZERO_TICKET });
    if (step.kind === 'failed') return step.failure.detail;
    crc = crc32c(step.content, 0, step.content.length, crc);
    if (!step.isLast) continue;
    // The scan should have verified the checksum. Do not rely on it.
    return crc === scan.header!.contentCrc ? null : `${name} is damaged, but passes the scan`;
  }
}
