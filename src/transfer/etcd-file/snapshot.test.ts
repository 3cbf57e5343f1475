/**
 * Real etcd has saved the files in testdata after the same writes. The last was then restored with
 * `--bump-revision 1000`, and saved again. APEX_FUZZ_RUNS sets the number of mutations of each file.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { Search } from '../../../sim/cli/testing/search.ts';
import { newPrng, nextBelow } from '../../base/prng.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import { META, metaChecksum } from '../../core/etcd/file/format.ts';
import { addRow, newListing } from '../../core/etcd/file/listing.ts';
import { writeEtcdFile } from '../../core/etcd/file/writer.ts';
import { encodeMessage } from '../../core/protocol/grpc/objects.ts';
import { obstacleOf } from '../etcd/target.ts';
import { FileFault } from '../files/records.ts';
import { startsAsBolt } from './bolt.ts';
import { readEtcdSnapshot } from './snapshot.ts';
import { readBytes, sourceOf } from './testing/files.ts';

const { APEX_FUZZ_RUNS = '500' } = process.env;
const PAGE_BYTES = 4096;
const EDGE_BYTES = [0, 1, 2, 3, 4, 5, 16, 0x7f, 0x80, 0xff];

describe.each([
  ['3.4', 67],
  ['3.7', 67],
  ['3.7-bumped', 1067],
])('a snapshot of etcd %s', (name, revision) => {
  const file = gunzipSync(readFileSync(new URL(`testdata/etcd-${name}.db.gz`, import.meta.url)));

  test('gives the last version of each key that exists', () => {
    const { keys, ...rest } = readBytes(file);
    expect(rest).toEqual({
      revision,
      keyCount: 3,
      userCount: 1,
      needsLogin: false,
      hasTornMeta: false,
      leases: [{ id: 7n, ttlSeconds: 600, leftMs: 600_000 }],
    });
    expect(
      keys.map((it) => [latin1(it.key), latin1(it.value), it.create, it.mod, it.count, it.lease]),
    ).toEqual([
      ['large', 'x'.repeat(5000), 2, 2, 1, 0n],
      ['counter', '59', 3, 62, 60, 0n],
      ['again', 'new', 65, 65, 1, 7n],
    ]);
  });

  test('is refused if it is cut, or if one bit differs', () => {
    for (let at = file.length - 1; at >= 0; at -= 257) {
      expect(() => readBytes(file.subarray(0, at))).toThrow(/is cut|does not end/);
      expect(() => readBytes(file.with(at, file[at]! ^ 4))).toThrow('is damaged');
    }
  });

  test.each([
    ['its checksum', META.CHECKSUM, META.BYTES],
    ['all its bytes', 0, PAGE_BYTES],
  ])('is read with the other meta page if one has lost %s', (_, from, to) => {
    const tear = (...pages: number[]): Buffer => {
      const copy = Buffer.from(file);
      for (const page of pages) copy.fill(0, page * PAGE_BYTES + from, page * PAGE_BYTES + to);
      return copy;
    };
    for (const torn of [tear(0), tear(1)]) {
      expect(startsAsBolt(torn)).toBe(true);
      expect(readBytes(torn, false)).toEqual({ ...readBytes(file), hasTornMeta: true });
      expect(() => readBytes(torn)).toThrow('SHA-256 does not match');
    }
    expect(() => readBytes(tear(0, 1), false)).toThrow('no meta page');
  });

  test('gives all its keys or is refused as cut, if it lacks pages and has no hash', () => {
    for (let end = PAGE_BYTES; end < file.length; end += PAGE_BYTES) {
      try {
        expect(readBytes(file.subarray(0, end), false).keys).toEqual(readBytes(file).keys);
      } catch (error) {
        expect((error as Error).message).toContain('is cut');
      }
    }
  });

  test('gives no key that has changed after the check', () => {
    const copy = Buffer.from(file);
    const { keys } = readEtcdSnapshot(sourceOf(copy), {
      checksHash: true,
      progress: { show() {} },
    });
    copy.set(copy.map((byte) => (byte === 0x78 ? 0x79 : byte)));
    expect(() => [...keys]).toThrow('has changed');
  });

  test('is refused or gives valid keys, whatever changes behind its checksums', () => {
    const search = new Search({ seed: revision, runs: Number(APEX_FUZZ_RUNS), share: 1 / 3 });
    const prng = newPrng([search.seed, file.length]);
    const below = (bound: number): number => nextBelow(prng, bound);
    let refused = 0;
    for (const run of search.runs()) {
      const copy = Buffer.from(file);
      for (let left = 1 + below(6); left > 0; left--) {
        // Heads and elements are at the start of a page.
        const at = PAGE_BYTES * below(Math.floor(file.length / PAGE_BYTES)) + below(16 << below(9));
        copy[at] = EDGE_BYTES[below(2 * EDGE_BYTES.length)] ?? below(256);
      }
      for (const at of [0, PAGE_BYTES])
        copy.writeBigUInt64LE(metaChecksum(copy.subarray(at)), at + META.CHECKSUM);
      try {
        const state = readBytes(copy, false);
        const valid = state.keys.filter(
          (it) => obstacleOf(it) === null && it.mod <= state.revision,
        );
        expect(new Set(valid.map(({ key }) => latin1(key))).size).toBe(state.keyCount);
      } catch (error) {
        if (!(error instanceof FileFault)) throw new Error(`run ${run}`, { cause: error });
        refused++;
      }
    }
    expect(refused).toBeGreaterThan(0);
    expect(refused).toBeLessThan(search.count);
  });
});

/** The keys are listed against the order of their revisions. */
function written(revision: number, count: number, valueBytes: number): Buffer {
  const listing = newListing(revision);
  const values = Array.from({ length: count }, (_, n) => {
    const mod = count + 1 - n;
    const fields = { key: Buffer.from(`${mod}`), value: Buffer.alloc(valueBytes, mod), version: 1 };
    const value = encodeMessage('KeyValue', { ...fields, createRevision: mod, modRevision: mod });
    addRow(listing.versions, [0, n, mod, value.length, 0]);
    return value;
  });
  const writer = writeEtcdFile(listing, createHash('sha256'));
  const parts = [writer.next().value];
  for (let { wanted } = parts[0]!; wanted !== null; { wanted } = parts.at(-1)!) {
    const positions = wanted.filter((_, at) => at % 2 === 1);
    parts.push(writer.next(Buffer.concat(positions.map((n) => values[n]!))).value);
  }
  return Buffer.concat(parts.map(({ bytes }) => bytes));
}

test.each([
  [1, 0],
  [2 ** 52, 0],
  [5001, 5000],
])('our file of revision %i with %i keys reads back', (revision, keyCount) => {
  const state = readBytes(written(revision, keyCount, 1500));
  expect(state).toMatchObject({ revision, keyCount });
  const wrong = state.keys.filter(
    ({ key, value }, n) => latin1(key) !== `${n + 2}` || !Buffer.alloc(1500, n + 2).equals(value),
  );
  expect(wrong).toEqual([]);
});

test('a key that no cluster can store is named by the check', () => {
  expect(() => readBytes(written(2, 1, 16 * 1024 * 1024))).toThrow(
    /key .?2.? cannot move: it is too large/,
  );
});
