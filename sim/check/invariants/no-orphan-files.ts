/**
 * memory-bound: a node tracks every WAL, snapshot and value file on its disk. An orphan file is never
 * removed. It wastes space, and every start reads it again.
 */

import { type DiskFile, valueFilePrefix } from '../../../src/core/disk.ts';
import { snapshotFile } from '../../../src/core/snapshots/names.ts';
import { isRenaming, type SnapshotsState } from '../../../src/core/snapshots/state.ts';
import type { WalState } from '../../../src/core/wal/state.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';
import { checkNamedValueFiles } from './value-files.ts';

const SNAPSHOT_NAME = /^snapshot-(\d+)/;

/** Runs periodically, after a turn. `listed` holds all files on the node's disk. */
export function checkNoOrphanFiles(node: NodeState, listed: readonly DiskFile[]): void {
  const { config, phase, wal, groups } = node;
  if (phase !== 'serving' || wal?.phase !== 'ready') return;
  checkNamedValueFiles(node, listed);
  const isMoving = isMovingFiles(wal);
  const left = listed.find(({ name }) => {
    if (name.startsWith('wal-')) return !isMoving && !isOfLog(wal, name);
    if (name.endsWith('.values')) return isOrphanValueFile(node, name);
    const id = Number(SNAPSHOT_NAME.exec(name)?.[1] ?? -1);
    // A replacement store examines the old store's files only when it joins the group.
    const group = groups.find((one) => one.id === id);
    return group !== undefined && !isOfGroup(group.files, name);
  });
  if (left === undefined) return;
  violate('memory-bound', `node ${config.id} has left ${left.name} on its disk as an orphan`);
}

function isOrphanValueFile({ groups }: NodeState, name: string): boolean {
  const group = groups.find(({ id }) => name.startsWith(valueFilePrefix(id)));
  if (group?.files.phase !== 'open') return false;
  return ![...group.store.slab.cold.files.values()].some((file) => file.name === name);
}

/** Whether WAL files are being removed or renamed. */
function isMovingFiles({ preallocation, pending }: WalState): boolean {
  if (preallocation !== null) return true;
  return pending
    .values()
    .some(({ kind }) => kind === 'removal' || kind === 'recycling' || kind === 'pinning');
}

const isOfLog = ({ segments, spare, pinned, free }: WalState, name: string): boolean =>
  spare?.file === name || [...segments, ...pinned, ...free].some(({ file }) => file === name);

function isOfGroup(state: SnapshotsState, name: string): boolean {
  const { config, phase, files, removals, own, incoming } = state;
  // The machine has not received the directory listing yet.
  if (phase !== 'open') return true;
  if (removals.includes(name) || files.some((file) => file.name === name)) return true;
  return [own, incoming].some((writer) => {
    if (writer.file === name) return writer.isBusy || writer.mayHaveFile;
    return isRenaming(writer) && snapshotFile(config.group, writer.tempFile!.index) === name;
  });
}
