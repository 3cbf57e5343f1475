/**
 * FT.SEARCH and FT.AGGREGATE, written from docs/develop/search.md. They test every key, and share only the
 * parsed definition of the index with the real store.
 *
 * They know the options that sim/workloads/draws/random-searches.ts sends. They compute no scores, so a
 * search there has SORTBY or the scorer DOCSCORE, which gives all documents the same score.
 */
import { SINCE } from '../../../../src/core/capabilities.ts';
import { bytesOf } from '../commands.ts';
import type { Draft } from '../draft.ts';
import { conditionOf } from '../queries/conditions.ts';
import { type Document, scanDocuments } from '../queries/documents.ts';
import type { Reply, Rows, Run } from './row.ts';
import { findIndex, refuse } from './search.ts';

type Words = readonly string[];
type Pairs = readonly (readonly [Reply, Reply])[];
/** Null is a missing value. */
type Scalar = string | number | null;

const NEAREST = /^(.*)=>\[KNN (\d+) @(\w+) \$\w+ AS (\w+)\]$/;

/** The words that follow an option, to the end of the command. Null: the option is missing. */
const after = (words: Words, option: string): Words | null =>
  words.includes(option) ? words.slice(words.indexOf(option) + 1) : null;

/** The words of an option that begins with their count. */
function countedAfter(words: Words, option: string): Words {
  const [count = 0, ...rest] = after(words, option) ?? [];
  return rest.slice(0, Number(count));
}

function pageOf<Item>(items: readonly Item[], words: Words, countByDefault: number): Item[] {
  const [offset = 0, count = countByDefault] = after(words, 'LIMIT') ?? [];
  return items.slice(Number(offset), Number(offset) + Number(count));
}

/** A missing value comes last in both directions. */
function compare(one: Scalar, other: Scalar, isDescending: boolean): number {
  if (one === other) return 0;
  if (one === null || other === null) return one === null ? 1 : -1;
  return one < other === isDescending ? 1 : -1;
}

/** Of several numbers, the one that sorts first counts. */
function sortValueOf({ terms }: Document, name: string, isDescending: boolean): number | null {
  const numbers = (terms.get(name) ?? []) as number[];
  return numbers.length === 0 ? null : (isDescending ? Math.max : Math.min)(...numbers);
}

/** The sort is stable, so documents that tie keep their order. */
const sortedBy = (documents: readonly Document[], name: string, isDescending: boolean) =>
  documents.toSorted((one, other) =>
    compare(
      sortValueOf(one, name, isDescending),
      sortValueOf(other, name, isDescending),
      isDescending,
    ),
  );

/** The matches by KNN's distance, which is L2 between FLOAT32s, and then by key. */
function matchesOf(draft: Draft, name: string, query: string, words: Words): Document[] {
  const index = findIndex(draft, name) ?? refuse(`No such index ${name}`);
  const [, filter = query, count, attribute, distanceName] = NEAREST.exec(query) ?? [];
  const matches = scanDocuments(draft, index).filter(conditionOf(index, filter));
  if (count === undefined) return matches;
  const target = new DataView(Uint8Array.from(bytesOf(countedAfter(words, 'PARAMS')[1]!)).buffer);
  const distanceTo = (vector: readonly number[]): number =>
    vector
      .map((element, at) => element - target.getFloat32(4 * at, true))
      .reduce((sum, difference) => sum + difference * difference, 0);
  const measured = matches.flatMap(({ key, fields, terms }) => {
    const distances = ((terms.get(attribute!) ?? []) as number[][]).map(distanceTo);
    if (distances.length === 0) return [];
    return {
      key,
      fields: new Map(fields).set(distanceName!, Math.min(...distances)),
      terms: new Map(terms).set(distanceName!, distances),
    };
  });
  return sortedBy(measured, distanceName!, false).slice(0, Number(count));
}

/** A JSON value other than a string is shown as JSON. */
function textOf({ fields }: Document, name: string): string | null {
  const field = fields.get(name) ?? null;
  return field === null || typeof field === 'string' ? field : JSON.stringify(field);
}

const named = (entries: Readonly<Record<string, Reply>>): Reply => ({
  pairs: Object.entries(entries).map(([simple, value]) => [{ simple }, value]),
});

/** A row of FT.AGGREGATE has no `id`, and a result of FT.SEARCH with NOCONTENT has no fields. */
function replyOf(total: number, rows: readonly { id?: string; extra_attributes?: Reply }[]): Reply {
  const results = rows.map((row) => named({ ...row, values: [] }));
  const format = { simple: 'STRING' };
  return {
    resp2: [total, ...rows.flatMap((row) => Object.values(row))],
    resp3: named({ attributes: [], format, results, total_results: total, warning: [] }),
  };
}

const search: Run = (draft, name, query, ...words) => {
  const matches = matchesOf(draft, name, query, words);
  const [sortBy, direction] = after(words, 'SORTBY') ?? [];
  const sorted = sortBy === undefined ? matches : sortedBy(matches, sortBy, direction === 'DESC');
  const contentOf = (document: Document): Pairs =>
    countedAfter(words, 'RETURN')
      .filter((field) => document.fields.has(field))
      .map((field) => [field, textOf(document, field)]);
  const rows = pageOf(sorted, words, 10).map((document) =>
    words.includes('NOCONTENT')
      ? { id: document.key }
      : { id: document.key, extra_attributes: { pairs: contentOf(document) } },
  );
  return replyOf(matches.length, rows);
};

/** SUM passes over all that is not one number. */
function sumOf(documents: readonly Document[], name: string): number {
  const numbers = documents.map(({ terms }) => (terms.get(name) ?? []) as number[]);
  return numbers.reduce((sum, each) => sum + (each.length === 1 ? each[0]! : 0), 0);
}

/** The steps are FILTER exists, GROUPBY one text with COUNT and SUM, SORTBY and LIMIT, in this order. */
const aggregate: Run = (draft, name, query, ...words) => {
  const property = (word = ''): string => /@(\w+)/.exec(word)![1]!;
  const required = property(after(words, 'FILTER')![0]);
  const grouped = property(countedAfter(words, 'GROUPBY')[0]);
  const [, , countName] = after(words, 'COUNT')!;
  const [, summed, , sumName] = after(words, 'SUM')!;
  const matches = matchesOf(draft, name, query, words).filter(
    (it) => textOf(it, required) !== null,
  );
  const rows = [...Map.groupBy(matches, (it) => textOf(it, grouped))].map(
    ([value, members]): Record<string, Scalar> => ({
      [grouped]: value,
      [countName!]: members.length,
      [sumName!]: sumOf(members, property(summed)),
    }),
  );
  // Stable sorts, from the last property to the first.
  const order = countedAfter(words, 'SORTBY');
  for (let at = order.length - 2; at >= 0; at -= 2) {
    const by = property(order[at]);
    rows.sort((one, other) =>
      compare(one[by] ?? null, other[by] ?? null, order[at + 1] === 'DESC'),
    );
  }
  const shown = pageOf(rows, words, rows.length).map((row) => {
    const pairs: Pairs = Object.entries(row).map(([it, value]) => [it, value?.toString() ?? null]);
    return { extra_attributes: { pairs } };
  });
  return replyOf(rows.length, shown);
};

export const QUERY_ROWS: Rows = {
  'FT.SEARCH': [-3, 'read', search, SINCE.search],
  'FT.AGGREGATE': [-3, 'read', aggregate, SINCE.search],
};
