/** Whether the words of an intersection lie close enough together in a document, and in order. */

import type { Job } from '../../../budget/job.ts';
import { refuse } from '../../../budget/refusal.ts';
import { POSITIONS_MAX } from './limits.ts';
import { LOOKUP_STEPS, type SearchMeter } from './meter.ts';
import type { Plan, Proximity } from './plan.ts';

/** Where one document has the words of one part of an intersection. */
interface Positions {
  readonly document: number;
  /** Positions run on from one attribute to the next. This much is added between them. */
  readonly gap: number;
  readonly found: number[];
  /** `found` may have so many. */
  readonly room: number;
}

function* addPositions(meter: SearchMeter, plan: Plan, wanted: Positions): Job {
  const { document, gap, found, room } = wanted;
  if (plan.kind === 'and' || plan.kind === 'or') {
    for (const part of plan.parts) yield* addPositions(meter, part, wanted);
  }
  if (plan.kind === 'spelled') yield* addPositions(meter, plan.part, wanted);
  if (meter.isDueAfter(1)) yield;
  if (plan.kind !== 'words') return;
  for (const { open, fields } of plan.lists) {
    const postings = open();
    const before = found.length;
    if (postings.seek(document) === document) {
      for (const { attribute, positions } of postings.occurrences()) {
        if (fields !== null && !fields.has(attribute)) continue;
        for (const position of positions) found.push(position + gap * attribute);
      }
    }
    if (found.length > room) {
      refuse(
        `ERR The words of a phrase, or of a query with a slop or an order, occur more than ${POSITIONS_MAX} ` +
          'times in one document. Use fewer words.',
      );
    }
    if (meter.isDueAfter(LOOKUP_STEPS + 2 * (found.length - before))) yield;
  }
}

/** For each start, it takes the first position of each next word that follows the one before. */
function* hasOrderedRun(
  meter: SearchMeter,
  lists: readonly number[][],
  slop: number,
): Job<boolean> {
  const rows = lists.map(() => 0);
  for (const start of lists[0]!) {
    let last = start;
    for (let n = 1; n < lists.length; n++) {
      const list = lists[n]!;
      while (rows[n]! < list.length && list[rows[n]!]! <= last) rows[n]!++;
      if (rows[n] === list.length) return false;
      last = list[rows[n]!]!;
    }
    if (last - start - (lists.length - 1) <= slop) return true;
    if (meter.isDueAfter(lists.length)) yield;
  }
  return false;
}

/** It slides a window that has one position of each word, by moving on the word that comes first. */
function* hasWindow(meter: SearchMeter, lists: readonly number[][], slop: number): Job<boolean> {
  const rows = lists.map(() => 0);
  const at = (n: number): number => lists[n]![rows[n]!]!;
  for (;;) {
    let first = 0;
    let last = at(0);
    for (let n = 1; n < lists.length; n++) {
      if (at(n) < at(first)) first = n;
      last = Math.max(last, at(n));
    }
    if (last - at(first) - (lists.length - 1) <= slop) return true;
    if (++rows[first]! === lists[first]!.length) return false;
    if (meter.isDueAfter(lists.length)) yield;
  }
}

/** The document matches all `parts`. Those without words, such as tags and negations, do not count. */
export function* hasProximity(
  meter: SearchMeter,
  parts: readonly Plan[],
  document: number,
  { slop, isInOrder }: Proximity,
): Job<boolean> {
  // A phrase must lie in one attribute.
  const gap = Number(slop === 0 && isInOrder);
  const lists: number[][] = [];
  let room = POSITIONS_MAX;
  for (const part of parts) {
    const found: number[] = [];
    yield* addPositions(meter, part, { document, gap, found, room });
    room -= found.length;
    if (found.length > 0) lists.push(found.sort((one, other) => one - other));
  }
  return lists.length < 2 || (yield* (isInOrder ? hasOrderedRun : hasWindow)(meter, lists, slop));
}
