/**
 * Turns off copy-on-write for a data directory on btrfs (docs/internals/architecture.md#disk-space).
 *
 * 1. The log writes its segments ahead so that a flush needs no free space. With copy-on-write every
 *    flush needs some, and a full disk stops the node.
 * 2. New files inherit the attribute from the directory. A file that has data cannot get it, and the log
 *    reuses its files for ever. So segments without the attribute are replaced with copies.
 * 3. A copy is synced before it takes the segment's name, so a crash leaves one of the two, whole.
 *    Recovery syncs the directory before the log writes.
 *
 * btrfs then neither checksums nor compresses these files. The log and the snapshots have checksums of
 * their own, and a node repairs them from its peers.
 *
 * Node has no ioctl, so this runs chattr and lsattr.
 */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import { NEXT_SEGMENT_FILE, sequenceOf } from '../../core/wal/state.ts';

const BTRFS = 0x9123_683e;
const COPY_FILE = 'segment-copy.tmp';

/** The caller holds the directory's lock and has no segment open. Returns a warning, or null. */
export function disableCopyOnWrite(directory: string): string | null {
  if (fs.statfsSync(directory).type !== BTRFS) return null;
  try {
    fs.rmSync(join(directory, COPY_FILE), { force: true });
    if (isCopyOnWrite(directory, '.')) run(directory, 'chattr', ['+C', '.']);
    for (const name of fs.readdirSync(directory)) {
      const isSegment = sequenceOf(name) > 0 || name === NEXT_SEGMENT_FILE;
      if (isSegment && isCopyOnWrite(directory, name)) replaceWithCopy(directory, name);
    }
    return null;
  } catch (error) {
    const cause = (error as Error).message.trim().replaceAll('\n', ': ');
    return (
      `cannot turn off btrfs copy-on-write for ${directory} (${cause}), so a full disk may stop the ` +
      'node. Check that e2fsprogs is installed, that this user owns the directory and that the disk ' +
      'has free space, then restart'
    );
  }
}

const run = (cwd: string, command: string, words: readonly string[]): string =>
  execFileSync(command, words, { cwd, encoding: 'utf8', stdio: 'pipe' });

const isCopyOnWrite = (directory: string, name: string): boolean =>
  !/^\S*C/.test(run(directory, 'lsattr', ['-d', name]));

function replaceWithCopy(directory: string, name: string): void {
  const path = join(directory, name);
  const copy = join(directory, COPY_FILE);
  try {
    // Not copyFile: it may share the blocks instead of writing new ones.
    fs.writeFileSync(copy, fs.readFileSync(path), { mode: fs.statSync(path).mode, flush: true });
    fs.renameSync(copy, path);
  } finally {
    fs.rmSync(copy, { force: true });
  }
}
