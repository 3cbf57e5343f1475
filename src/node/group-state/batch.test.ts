/** A batch copies its commands late, with one copy for each contiguous run. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ENTRY_HEADER_BYTES } from '../../core/entry.ts';
import { addOrigin, ORIGIN_BYTES, readOrigins } from '../../core/forward/origins.ts';
import { ENTRY_BODY_BYTES_MAX } from '../../core/types.ts';
import type { Requester } from '../clients/requester.ts';
import { ReadBatchBuilder, requestOf, WriteBatchBuilder } from './batch.ts';

const WRITER = { kind: 'client', id: 1 } as Requester;
const READER = { kind: 'client', id: 2 } as Requester;
const SOURCES = [0, 1, 2].map((at) => Uint8Array.from({ length: 4096 }, (_, n) => n * 7 + at));
const anyPiece = fc.record({
  source: fc.nat(2),
  skip: fc.nat(3),
  size: fc.integer({ min: 1, max: 40 }),
});

/** Pieces of one source are adjacent unless bytes are skipped. */
function piecesOf(drawn: readonly { source: number; skip: number; size: number }[]) {
  const ends = [0, 0, 0];
  return drawn.map(({ source, skip, size }) => {
    const at = ends[source]! + (skip === 0 ? 8 : 0);
    ends[source] = at + size;
    return { bytes: SOURCES[source]!, at, size };
  });
}

test('an entry that has no space for its origins says so', () => {
  const batch = { node: 2, nonce: 1, sequence: 1, floor: 0 };
  const originsOf = (bodyBytes: number) => {
    const writes = new WriteBatchBuilder();
    addOrigin(writes.origins, batch, 0, 0);
    writes.append(new Uint8Array(bodyBytes), 0, bodyBytes);
    const { bytes } = writes.take();
    expect(bytes.length).toBeLessThanOrEqual(ENTRY_HEADER_BYTES + ENTRY_BODY_BYTES_MAX);
    expect(writes.origins).toEqual([]);
    return readOrigins(bytes);
  };
  expect(originsOf(ENTRY_BODY_BYTES_MAX - ORIGIN_BYTES)).toHaveLength(1);
  expect(originsOf(ENTRY_BODY_BYTES_MAX - ORIGIN_BYTES + 8)).toBe(null);
});

describe('a batch builder', () => {
  test('holds the commands in order, wherever they came from', async () => {
    await fc.assert(
      fc.property(
        fc.array(anyPiece, { minLength: 1, maxLength: 80 }),
        fc.boolean(),
        (drawn, isRecycled) => {
          const writes = new WriteBatchBuilder();
          const reads = new ReadBatchBuilder();
          const pieces = piecesOf(drawn);
          // Nothing of one batch is left in the next.
          for (let batch = 0; batch < 4; batch++) {
            pieces.forEach(({ bytes, at, size }, row) => {
              writes.append(bytes, at, size);
              writes.rows.push(WRITER, row);
              reads.add({ ...requestOf(READER, row, bytes), at, bytes: size }, row);
            });
            const whole = pieces.flatMap(({ bytes, at, size }) => [
              ...bytes.subarray(at, at + size),
            ]);
            expect(writes.bodyBytes).toBe(whole.length);
            const write = writes.take();
            expect([...write.bytes.subarray(ENTRY_HEADER_BYTES)]).toEqual(whole);
            expect(write.rows.count).toBe(pieces.length);
            const { batch: read, rows } = reads.take();
            expect([rows.count, rows.requester[0]]).toEqual([pieces.length, READER]);
            expect([...read.bytes.subarray(0, read.used)]).toEqual(whole);
            expect([...read.ordinals.subarray(0, read.count)]).toEqual(pieces.map((_, row) => row));
            expect(writes.bodyBytes).toBe(0);
            if (isRecycled) {
              writes.recycle(write.rows);
              reads.recycle({ batch: read, rows });
            }
          }
        },
      ),
      { seed: 1, numRuns: 100 },
    );
  });

  test('returns a copy that later changes to the source do not affect', () => {
    const source = Uint8Array.of(1, 2, 3, 4);
    const reads = new ReadBatchBuilder();
    reads.add(requestOf(READER, 0, source));
    const { batch } = reads.take();
    source.fill(9);
    expect([...batch.bytes]).toEqual([1, 2, 3, 4]);
  });
});
