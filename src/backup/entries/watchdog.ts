/**
 * Names the entry in which this process dies: of a full heap, by the kernel, or by Ctrl-C in a loop.
 *
 * No JavaScript runs after such an end. So the tool writes each entry's name to an unlinked file, and
 * a shell prints what the file holds when its pipe from the tool closes. Without a shell or a
 * temporary folder, the tool works all the same.
 */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';

const SCRIPT = `trap '' INT TERM
read -r nothing
read -r entry <&3
[ -z "$entry" ] || echo "
REPLAY_FAILED the process was ended while it applied entry $entry
  If it ran out of memory, give it more: NODE_OPTIONS=--max-old-space-size=MIB.
  Or leave the entry out with --skip-entry $entry, or stop there with --before-entry $entry." >&2`;

let descriptor: number | null = null;
let isMarked = false;

/** Runs `work` while a watchdog waits. */
export async function withWatchdog(work: () => Promise<void>): Promise<void> {
  const path = join(tmpdir(), `apex-kv-replay-${randomUUID()}`);
  const own = attempt(() => fs.openSync(path, 'wx+', 0o600));
  if (own === null) return await work();
  fs.unlinkSync(path);
  const shell = spawn('/bin/sh', ['-c', SCRIPT], { stdio: ['pipe', 'ignore', 2, own], env: {} });
  descriptor = own;
  shell.on('error', () => {
    descriptor = null;
  });
  try {
    await work();
  } finally {
    clearMark();
    descriptor = null;
    fs.closeSync(own);
    shell.stdin?.destroy();
  }
}

/** The mark lasts until the next one, or until the replay waits for something. */
export function markEntry(group: number, index: number): void {
  if (descriptor === null) return;
  write(`${group}:${index}\n`);
  if (!isMarked) queueMicrotask(clearMark);
  isMarked = true;
}

function clearMark(): void {
  isMarked = false;
  write('\n');
}

function write(line: string): void {
  attempt(() => descriptor !== null && fs.writeSync(descriptor, line, 0));
}
