import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { getU32 } from '../../base/bytes.ts';
import { logIndex, ZERO_INDEX, ZERO_TICKET } from '../../base/units.ts';
import { newSegment } from './ledger.ts';
import { type EntryRecord, LiveEntries, type LiveEntry } from './live-entries.ts';
import { entry } from './testing/bench.ts';

const RECORD = entry(0, 1, 7) as EntryRecord;
const HEADER = { term: RECORD.term, stamp: 0, headerCrc: getU32(RECORD.bytes, 44) };
const LOGGED = { copied: false, intact: true, lastIndex: ZERO_INDEX, ticket: ZERO_TICKET };
const SPAN = 1000;
const anyChange = fc.record({
  isRemoval: fc.boolean(),
  first: fc.nat(SPAN),
  count: fc.nat(600),
  segment: fc.nat(1),
});

test.each([1, 2 ** 40 - 300])('entries from index %d on behave like a map', async (base) => {
  const check = fc.property(fc.array(anyChange, { maxLength: 8 }), (changes) => {
    const segments = [newSegment(1, 'a', 0), newSegment(2, 'b', 0)];
    const entries = new LiveEntries();
    const model = new Map<number, LiveEntry>();
    for (const { isRemoval, first, count, segment } of changes) {
      if (isRemoval) entries.remove(base + first, base + first + count - 1);
      for (let index = base + first; index < base + first + count; index++) {
        model.delete(index);
        if (isRemoval) continue;
        const fields = { intact: index % 3 > 0, recordBytes: count, segment: segments[segment]! };
        const bytes = index % 3 === 2 ? null : new Uint8Array(1);
        model.set(index, { bytes, offset: first, ...HEADER, ...fields });
        const record = { ...RECORD, index: logIndex(index) };
        entries.set({ ...LOGGED, record, bytes: count }, fields.segment, first);
        if (bytes !== null) entries.hold(index, bytes, fields.intact);
      }
    }
    expect([entries.size, [...entries.segments()].length]).toEqual([model.size, model.size]);
    for (let index = base; index < base + 2 * SPAN; index += 7) {
      expect(entries.get(logIndex(index))).toEqual(model.get(index));
      expect(entries.segmentOf(index)).toBe(model.get(index)?.segment ?? null);
    }
    for (const segment of segments) {
      const live = [...model.values()].filter((entry) => entry.segment === segment);
      expect(segment.liveCount).toBe(live.length);
      expect(segment.liveBytes).toBe(live.reduce((sum, { recordBytes }) => sum + recordBytes, 0));
    }
  });
  await fc.assert(check, { seed: 1, numRuns: 50 });
});
