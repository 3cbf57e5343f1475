/** Runs each kind of sync on the disk port that the argument names. disk-kernel.real.test.ts traces it. */
import { existsSync } from 'node:fs';
import type { DiskOperation } from '../../src/core/disk.ts';
import { diskWorlds } from './disk-worlds.ts';

const write = (bytes: number, sync: boolean): DiskOperation => ({
  kind: 'write',
  file: 'a',
  offset: 0,
  parts: [new Uint8Array(bytes)],
  sync,
});

const STEPS: Record<string, DiskOperation> = {
  create: { kind: 'create', file: 'a', bytes: 0 },
  write: write(8192, false),
  firstBlock: write(4096, true),
  nextBlock: write(4096, true),
  partialBlock: write(100, true),
  sync: { kind: 'sync', file: 'a' },
  directory: { kind: 'sync-directory' },
};

const disk = await diskWorlds.find(({ name }) => name === process.argv[2])!.open();
for (const [name, operation] of Object.entries(STEPS)) {
  const { code } = await disk.run(operation);
  if (code !== 'OK') throw new Error(`${name}: ${code}`);
  // Marks the completion in the trace.
  existsSync(`completed-${name}`);
}
await disk.close();
