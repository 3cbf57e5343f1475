import { expect, test } from 'vitest';
import {
  boundsOf,
  decodeLineage,
  EPOCHS_MAX,
  encodeLineage,
  evidenceAt,
  type Lineage,
  type LogEnd,
  lineageAfter,
  verdictOn,
} from './lineage.ts';

type Row = readonly [term: number, stamp: number];

function logOf(rows: readonly Row[]): LogEnd {
  let [lineage, logTime]: [Lineage, number] = [[], 0];
  for (const [at, [term, stamp]] of rows.entries()) {
    lineage = lineageAfter(lineage, { index: at + 1, term, stamp }, logTime);
    logTime = stamp;
  }
  return { appliedIndex: rows.length, logTime, lineage };
}

/** What the compacted `log` says of each entry that was read from `read`. */
const verdictsOn = (read: readonly Row[], log: LogEnd): string =>
  read
    .map(([term, stamp], at) => verdictOn(boundsOf({ term, stamp }), evidenceAt(log, at + 1, null)))
    .join(' ');

// biome-ignore format: one term in each line
const COPY: readonly Row[] = [
  [1, 10], [1, 20],
];

test('a compacted log knows its own entries, and those of a history that reused its terms', () => {
  const lost: Row[] = [...COPY, [2, 30], [2, 40], [2, 50]];
  const later: Row[] = [...COPY, [2, 60], [2, 70]];
  expect(verdictsOn(lost, logOf(lost))).toBe('same same same same same');
  expect(verdictsOn(lost, logOf(later))).toBe('same same other other other');
  expect(verdictsOn(later, logOf(lost))).toBe('same same other other');
});

test("of a new leader's entries with the old stamp, only the no-op is certain", () => {
  const rows: Row[] = [...COPY, [2, 20], [2, 20], [2, 30], [2, 30]];
  expect(verdictsOn(rows, logOf(rows))).toBe('same same same unknown same same');
  expect(logOf(rows).lineage.map(({ index }) => index)).toEqual([1, 3, 5]);
});

test('without a lineage, only an entry that the log still has is certain', () => {
  const log = { ...logOf(COPY), lineage: [] };
  const held = { term: 1, stamp: 10 };
  expect(verdictsOn(COPY, log)).toBe('unknown unknown');
  expect(verdictOn(boundsOf(held), evidenceAt(log, 1, held))).toBe('same');
  expect(verdictOn(boundsOf({ term: 1, stamp: 9 }), evidenceAt(log, 1, held))).toBe('other');
  expect(verdictOn(boundsOf({ term: 1, stamp: 21 }), evidenceAt(log, 1, null))).toBe('other');
});

test('the oldest epochs are forgotten, and their entries become unknown', () => {
  const rows = Array.from({ length: EPOCHS_MAX + 1 }, (_, at): Row => [at + 1, 10 * at + 10]);
  expect(logOf(rows).lineage).toHaveLength(EPOCHS_MAX);
  expect(verdictsOn(rows.slice(0, 2), logOf(rows))).toBe('unknown same');
});

test('a lineage is decoded as it was encoded, unless it is cut or out of order', () => {
  const { lineage } = logOf([...COPY, [2, 20], [2, 30]]);
  const bytes = encodeLineage(lineage);
  expect(decodeLineage(bytes, 0, bytes.length)).toEqual(lineage);
  for (let end = 0; end < bytes.length; end++) expect(decodeLineage(bytes, 0, end)).toBeNull();
  expect(decodeLineage(encodeLineage(lineage.toReversed()), 0, bytes.length)).toBeNull();
});
