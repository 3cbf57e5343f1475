import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { groupId, logIndex, term, ZERO_INDEX, ZERO_TERM } from '../../base/units.ts';
import { ENTRY_KIND, encodeEntry, entryStamp, entryTerm, isControlEntry } from '../entry.ts';
import {
  appendEntry,
  bytesBetween,
  compactLog,
  controlEntriesAfter,
  lastIndex,
  lastTerm,
  newLog,
  stampAt,
  termAt,
  truncateLog,
  unloadThrough,
} from './log.ts';

const anyChange = fc.tuple(
  fc.constantFrom('append', 'append', 'unload', 'truncate', 'compact'),
  fc.nat(80),
);
const bytesOf = (entries: Uint8Array[]): number =>
  entries.reduce((sum, { length }) => sum + length, 0);

test('unloading changes nothing that the log says about its entries', async () => {
  const check = fc.property(fc.array(anyChange, { minLength: 8, maxLength: 16 }), (changes) => {
    const log = newLog(ZERO_INDEX, ZERO_TERM);
    const all: Uint8Array[] = [];
    for (const [change, count] of changes) {
      const at = logIndex(Math.min(log.baseIndex + count, all.length));
      for (let n = 0; change === 'append' && n < count; n++) {
        const kind = n % 9 === 0 ? ENTRY_KIND.CONFIGURATION : ENTRY_KIND.COMMANDS;
        const place = {
          index: logIndex(all.length + 1),
          term: term(lastTerm(log) + Number(n % 20 === 0)),
        };
        all.push(
          encodeEntry(
            { kind, group: groupId(0), ...place, stamp: count + n, count: 0 },
            new Uint8Array(8 * (n % 4)),
          ),
        );
        appendEntry(log, all.at(-1)!, 0);
      }
      if (change === 'unload') unloadThrough(log, at);
      if (change === 'compact') compactLog(log, at, 0);
      if (change === 'truncate') {
        truncateLog(log, logIndex(at + 1));
        all.length = at;
      }
    }
    const held = all.slice(log.baseIndex);
    const indexes = held.map((_, at) => logIndex(log.baseIndex + at + 1));
    expect([lastIndex(log), log.loadedBytes]).toEqual([
      all.length,
      bytesOf(all.slice(log.unloadedIndex)),
    ]);
    expect(indexes.map((index) => termAt(log, index))).toEqual(held.map(entryTerm));
    expect(indexes.map((index) => stampAt(log, index))).toEqual(held.map(entryStamp));
    expect(indexes.map((index) => bytesBetween(log, logIndex(index - 1), lastIndex(log)))).toEqual(
      held.map((_, at) => bytesOf(held.slice(at))),
    );
    expect(controlEntriesAfter(log, log.baseIndex)).toEqual(held.filter(isControlEntry));
  });
  await fc.assert(check, { seed: 1, numRuns: 100 });
});
