/**
 * What the real disk ports ask of the kernel. Reading back cannot show a missing sync or a cached read.
 * scripts/btrfs-test.sh runs this file on btrfs.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, statfsSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type RealDisk, realDiskWorlds } from './disk-worlds.ts';

const MIB = 1024 * 1024;
/** ext4, XFS and btrfs, by their statfs types. */
const hasDirectReads = [0xef53, 0x5846_5342, 0x9123_683e].includes(statfsSync(tmpdir()).type);
const NO_DIRECT_READS = 'the temporary directory is not on ext4, XFS or btrfs';

const runs = (command: string, ...words: string[]): boolean =>
  spawnSync(command, words).status === 0;

/** The syncs in a trace of disk-syncs.ts, by the step that completed next. */
function syncsByStep(trace: string): Record<string, string[]> {
  const steps: Record<string, string[]> = {};
  const dsyncFd = /O_DSYNC.* = (\d+)/.exec(trace)?.[1];
  let syncs: string[] = [];
  for (const line of trace.split('\n')) {
    if (/fdatasync\(\d+<.*\/a>/.test(line)) syncs.push('file');
    if (/fsync\(\d+<.*\/apex-kv-disk-\w+>/.test(line)) syncs.push('directory');
    if (line.includes(`pwrite64(${dsyncFd}<`)) syncs.push('O_DSYNC');
    const step = /"completed-(\w+)"/.exec(line)?.[1];
    if (step === undefined) continue;
    steps[step] = syncs;
    syncs = [];
  }
  return steps;
}

describe.each(realDiskWorlds)('$name', ({ name, open }) => {
  let disk: RealDisk;
  let path: string;
  beforeEach(async () => {
    disk = await open();
    path = join(disk.directory, 'a');
  });
  afterEach(() => disk.close());

  const readFresh = async (offset: number, length: number): Promise<Uint8Array> =>
    (await disk.run({ kind: 'read', file: 'a', offset, length, fresh: true })).bytes;

  test('each durable operation makes one sync before it completes', ({ skip }) => {
    skip(!runs('strace', 'true'), 'strace is not installed, or may not trace');
    // With a status filter, strace prints each call whole, when it returns.
    const filters = ['-e', 'trace=%file,fsync,fdatasync,pwrite64', '-e', 'status=!detached'];
    const program = [process.execPath, join(import.meta.dirname, 'disk-syncs.ts'), name];
    execFileSync('strace', ['-fy', '--seccomp-bpf', '-o', path, ...filters, ...program]);
    expect(syncsByStep(readFileSync(path, 'utf8'))).toEqual({
      create: [],
      write: [],
      // O_DSYNC would not cover the unsynced write before it.
      firstBlock: ['file'],
      nextBlock: [expect.stringMatching(/file|O_DSYNC/)],
      partialBlock: ['file'],
      sync: ['file'],
      directory: ['directory'],
    });
  });

  test('a write that the caller waits for fails if the kernel cannot sync', async () => {
    symlinkSync('/dev/null', path);
    const write = { kind: 'write', file: 'a', offset: 0, parts: [new Uint8Array(4096)] } as const;
    expect((await disk.run({ ...write, sync: false })).code).toBe('OK');
    const writeNow = () => disk.port.writeNow({ ...write, sync: true });
    await expect.poll(writeNow, { interval: 1 }).toBe('EIO');
  });

  test.for(['write', 'sync'] as const)('a %s fails if the kernel cannot sync', async (kind) => {
    // It takes every write and refuses every sync.
    symlinkSync('/dev/null', path);
    const write = { file: 'a', offset: 0, parts: [new Uint8Array(4096)] };
    expect((await disk.run({ ...write, kind: 'write', sync: false })).code).toBe('OK');
    expect((await disk.run({ ...write, kind, sync: true })).code).toBe('EIO');
  });

  test('a fresh read comes from the disk although the file is cached', async ({ skip }) => {
    skip(!hasDirectReads, NO_DIRECT_READS);
    const content = randomBytes(3 * MIB + 123);
    writeFileSync(path, content, { flush: true });
    for (const length of [100, 4096, 70_000, MIB, 4 * MIB]) {
      for (const offset of [0, 5000, 3 * MIB]) {
        readFileSync(path);
        const sectorsBefore = process.resourceUsage().fsRead;
        const bytes = await readFresh(offset, length);
        const diskBytes = (process.resourceUsage().fsRead - sectorsBefore) * 512;
        expect(content.subarray(offset, offset + length).equals(bytes)).toBe(true);
        expect(diskBytes, `${length} bytes at ${offset}`).toBeGreaterThanOrEqual(bytes.length);
      }
    }
  });

  test('the first fresh read leaves nothing in the page cache', async ({ skip }) => {
    skip(!hasDirectReads, NO_DIRECT_READS);
    skip(!runs('fincore', '--version'), 'fincore is not installed');
    execFileSync('dd', [
      'if=/dev/zero',
      `of=${path}`,
      'bs=1M',
      'count=4',
      'oflag=direct',
      'status=none',
    ]);
    expect((await readFresh(0, 4 * MIB)).length).toBe(4 * MIB);
    expect(execFileSync('fincore', ['-rno', 'PAGES', path], { encoding: 'utf8' })).toBe('0\n');
  });
});
