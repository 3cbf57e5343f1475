/**
 * Finds a word of several pieces in the texts themselves. An index cannot find all of `plug-in` or `A-1`,
 * because it has no stop words.
 */
import type { Job } from '../../../budget/job.ts';
import { treeIn, valuesOf } from '../definitions/values.ts';
import type { IndexReader } from '../index/index-reader.ts';
import { Words } from '../text/words.ts';
import { Hits } from './hits.ts';
import { LOOKUP_STEPS, type SearchMeter } from './meter.ts';
import { ANY_RUN } from './patterns.ts';
import type { Spelling } from './plan.ts';
import type { Term } from './syntax.ts';

/** Whether a word of a text is this piece. The piece is folded, and a pattern has one star, at either end. */
export function isSpelled({ kind, text }: Term, word: string, pair: string | null): boolean {
  if (kind !== 'pattern') return text === word || text === pair;
  return text.endsWith(ANY_RUN) ? word.startsWith(text.slice(0, -1)) : word.endsWith(text.slice(1));
}

export function* hasRow(meter: SearchMeter, terms: readonly Term[], text: string): Job<boolean> {
  // Each number is how many of the terms end at the word before.
  let begun: number[] = [];
  for (const words = new Words(text, 'unicode'); words.next();) {
    const { word, pair } = words;
    begun = [...begun, 0].filter((at) => isSpelled(terms[at]!, word, pair)).map((at) => at + 1);
    if (begun[0] === terms.length) return true;
    if (meter.isDueAfter(4 + begun.length + (word.length >>> 1))) yield;
  }
  return false;
}

function* spells(index: IndexReader, meter: SearchMeter, word: Spelling, document: number) {
  const source = index.peek(document);
  const tree = yield* treeIn(index.definition, source, meter);
  for (const attribute of word.attributes) {
    if (attribute.flags.has('NOINDEX')) continue;
    const texts = yield* valuesOf(attribute, source, tree, meter);
    for (const text of Array.isArray(texts) ? texts : [])
      if (yield* hasRow(meter, word.terms, text)) return true;
  }
  return false;
}

export function* spelledAmong(index: IndexReader, meter: SearchMeter, word: Spelling, hits: Hits) {
  const found = new Hits();
  for (let row = 0; row < hits.count; row++) {
    const document = hits.documents[row]!;
    if (meter.isDueAfter(2 * LOOKUP_STEPS)) yield;
    if (yield* spells(index, meter, word, document)) found.add(document, hits.scoreAt(row));
  }
  return found;
}
