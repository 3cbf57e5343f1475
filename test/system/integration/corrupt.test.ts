import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/base/units.ts';
import { encodeIdentity } from '../../../src/core/identity/format.ts';
import { IDENTITY_FILE } from '../../../src/core/identity/state.ts';
import { BLOCK_BYTES } from '../../../src/core/wal/flush.ts';
import { segmentFile } from '../../../src/core/wal/state.ts';
import { Bench, entry, STORE, snapshot, tinyConfig } from '../../../src/core/wal/testing/bench.ts';
import { damageLog } from './corrupt.ts';

const SEGMENT_BYTES = 32 * BLOCK_BYTES;
/** Each entry gets a flush of one block, and the last block of a segment is reserved. */
const ENTRIES_PER_SEGMENT = 31;
const IDENTITY = {
  nodeId: 1 as NodeId,
  storeId: STORE,
  clusterId: null,
  hasLog: true,
  isSetBack: false,
};

/** A log whose files are reused. Only its last segment is live, and most of that is unwritten. */
class ReusedLog {
  readonly bench = new Bench(tinyConfig({ segmentBytes: SEGMENT_BYTES })).open();
  readonly firstSegment: Uint8Array;
  #lastIndex = 0;

  constructor() {
    this.bench.step({ kind: 'recycle', bytesMax: 8 * SEGMENT_BYTES });
    this.#append(2 * ENTRIES_PER_SEGMENT);
    this.firstSegment = this.bench.disk.bytes(segmentFile(1)).slice();
    this.#takeSnapshot();
    this.#append(2 * ENTRIES_PER_SEGMENT);
    this.#takeSnapshot();
    this.#append(6);
  }

  #append(count: number): void {
    for (let left = count; left > 0; left--) {
      this.bench.append(entry(0, ++this.#lastIndex, 1, 3000));
      this.bench.settle();
    }
  }

  #takeSnapshot(): void {
    this.bench.append(snapshot(0, this.#lastIndex, 1));
    this.bench.release(0, this.#lastIndex);
    this.bench.runUntilIdle();
  }
}

test.each([
  ['the old flushes in reused files', false],
  ['a dead segment that is not removed yet', true],
])('the damage hits the live log, and not %s', (_, hasDeadSegment) => {
  const { bench, firstSegment } = new ReusedLog();
  using folder = mkdtempDisposableSync(join(tmpdir(), 'apex-kv-corrupt-'));
  const path = (name: string): string => join(folder.path, name);
  const files = bench.disk.list();
  writeFileSync(path(IDENTITY_FILE), encodeIdentity(IDENTITY));
  for (const { name } of files) writeFileSync(path(name), bench.disk.bytes(name));
  if (hasDeadSegment) writeFileSync(path(segmentFile(1)), firstSegment);

  damageLog(folder.path);

  for (const { name } of files) {
    bench.disk.rot(name, (bytes) => bytes.set(readFileSync(path(name))));
  }
  bench.restart();
  expect(bench.settle().recovered!.verdict).toBe('damaged');
});
