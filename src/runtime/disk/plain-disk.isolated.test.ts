/** The plain disk when space is low. sim/conformance tests the rest. */

import fs from 'node:fs';
import { mkdtemp, rm, stat } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { DiskCode, DiskOperation } from '../../core/disk.ts';

const left = { bytes: 0 };
const stats = () => ({ bavail: left.bytes, frsize: 1, bsize: 256 });
Object.assign(fs, { statfsSync: stats });
Object.assign(fs.promises, { statfs: async () => stats() });
syncBuiltinESMExports();
const { PlainDisk } = await import('./plain-disk.ts');

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'apex-kv-disk-'));
});
afterEach(() => rm(directory, { recursive: true }));

test('a file that does not fit takes no space; its existing bytes count', async () => {
  const waiting: ((code: DiskCode) => void)[] = [];
  const deliver = ({ code }: { code: DiskCode }): void => waiting.shift()!(code);
  const disk = new PlainDisk({ directory, deliver, report: () => {} });
  const run = (operation: DiskOperation): Promise<DiskCode> =>
    new Promise((resolve) => {
      waiting.push(resolve);
      disk.submit(waiting.length, operation);
    });
  left.bytes = 4095;
  expect(await run({ kind: 'create', file: 'a', bytes: 4096 })).toBe('ENOSPC');
  expect((await stat(join(directory, 'a'))).size).toBe(0);
  left.bytes = 4096;
  expect(await run({ kind: 'create', file: 'a', bytes: 4096 })).toBe('OK');
  expect(await run({ kind: 'create', file: 'a', bytes: 8193 })).toBe('ENOSPC');
  expect(await run({ kind: 'create', file: 'a', bytes: 8192 })).toBe('OK');
  await disk.close();
});
