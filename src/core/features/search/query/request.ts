/** The words of FT.SEARCH after the query. Options come in any order. */

import type { Job } from '../../../budget/job.ts';
import { refuse } from '../../../budget/refusal.ts';
import { SINCE } from '../../../capabilities.ts';
import type { Arguments } from '../../../commands/arguments.ts';
import { KEY_BYTES_MAX } from '../../../types.ts';
import { exactIn } from '../definitions/numbers.ts';
import { circleOf } from './conditions.ts';
import { type Highlight, readHighlight, readSummary, type Summary } from './excerpts.ts';
import { LIST_ITEMS_MAX, RESULTS_MAX, unsupported } from './limits.ts';
import type { SearchMeter } from './meter.ts';
import { OptionReader, type QueryOptions, takeQueryOption } from './options.ts';
import { numberOf } from './scanner.ts';

/** The first three are left out only below the capability `fullerSearch`. */
const LEFT_OUT = ['HIGHLIGHT', 'SUMMARIZE', 'EXPANDER', 'EXPLAINSCORE', 'PAYLOAD', 'FORMAT'];

export class SearchRequest {
  readonly query: QueryOptions;
  offset = 0;
  count = 10;
  sortBy: string | null = null;
  isDescending = false;
  hasContent = true;
  /** From the name in the reply to the field that it shows. Null: the whole document. */
  returned: Map<string, string> | null = null;
  withScores = false;
  withSortKeys = false;
  /** No document has a payload, so each is null. */
  withPayloads = false;
  highlight: Highlight | null = null;
  summary: Summary | null = null;

  constructor(query: QueryOptions) {
    this.query = query;
  }
}

function readLimit(reader: OptionReader, request: SearchRequest): void {
  request.offset = reader.integer();
  request.count = reader.integer();
  if (request.count > RESULTS_MAX) refuse(`LIMIT exceeds maximum of ${RESULTS_MAX}`);
  if (request.offset > RESULTS_MAX) refuse(`OFFSET exceeds maximum of ${RESULTS_MAX}`);
}

function readSorting(reader: OptionReader, request: SearchRequest): void {
  if (request.sortBy !== null) refuse('Multiple SORTBY steps are not allowed');
  request.sortBy = reader.name().replace(/^@/, '');
  request.isDescending = !reader.take('ASC') && reader.take('DESC');
}

function readReturned(reader: OptionReader, request: SearchRequest): void {
  const end = reader.listEnd();
  if (end === reader.word) request.hasContent = false;
  request.returned ??= new Map();
  while (reader.word < end) {
    const field = reader.name();
    const hasName = reader.word < end && reader.args.is(reader.word, 'AS');
    if (hasName && ++reader.word === end)
      refuse('RETURN path AS name - must be accompanied with NAME');
    const name = hasName ? reader.name() : field;
    if (!request.returned.has(name)) request.returned.set(name, field);
  }
  if (request.returned.size > LIST_ITEMS_MAX)
    reader.fail(`The list has at most ${LIST_ITEMS_MAX} items`);
}

function* readNames(reader: OptionReader, meter: SearchMeter, itemsMax: number): Job<string[]> {
  const names: string[] = [];
  for (const end = reader.listEnd(itemsMax); reader.word < end;) {
    names.push(reader.name(KEY_BYTES_MAX));
    if (meter.isDueAfter(4 + (names.at(-1)!.length >>> 3))) yield;
  }
  return names;
}

function numberIn(reader: OptionReader, text: string): number {
  const number = numberOf(text);
  return Number.isNaN(number) ? reader.fail('Could not convert argument to expected type') : number;
}

function readNumericFilter(reader: OptionReader, { query }: SearchRequest): void {
  const field = { name: reader.name(), offset: 0 };
  const [low, high] = [reader.name(), reader.name()];
  const [min, max] = [low, high]
    .map((text) => text.replace(/^\(/, ''))
    .map((text) => exactIn(text, numberIn(reader, text)));
  const range = { min: min!, max: max!, excludesMin: low[0] === '(', excludesMax: high[0] === '(' };
  query.filters.push({ kind: 'numbers', field, range });
}

function readGeoFilter(reader: OptionReader, { query }: SearchRequest): void {
  const field = { name: reader.name(), offset: 0 };
  const numbers = [reader.name(), reader.name(), reader.name()].map((it) => numberIn(reader, it));
  query.filters.push({ kind: 'places', field, circle: circleOf(numbers, reader.name()) });
}

function readExpander(reader: OptionReader, query: QueryOptions): void {
  if (reader.take('SYNONYM')) query.hasOnlySynonyms = true;
  else if (!reader.take('DEFAULT')) reader.fail('It takes DEFAULT or SYNONYM');
}

function refuseOption({ args, word }: OptionReader): never {
  const option = args.oneOf(word, LEFT_OUT);
  if (option !== null) refuse(unsupported(`${option} of FT.SEARCH`));
  refuse(`Unknown argument \`${args.quoted(word)}\` at position ${word - 2} for <main>`);
}

/** It may refuse. */
export function* readRequest(
  args: Arguments,
  meter: SearchMeter,
  query: QueryOptions,
): Job<SearchRequest> {
  const request = new SearchRequest(query);
  const isFull = query.level >= SINCE.fullerSearch;
  const reader = new OptionReader(args, 3);
  while (reader.hasMore) {
    const { word } = reader;
    if (reader.take('LIMIT')) readLimit(reader, request);
    else if (reader.take('RETURN')) readReturned(reader, request);
    else if (reader.take('SORTBY')) readSorting(reader, request);
    else if (reader.take('NOCONTENT')) request.hasContent = false;
    else if (reader.take('WITHSCORES')) request.withScores = true;
    else if (reader.take('WITHSORTKEYS')) request.withSortKeys = true;
    else if (reader.take('WITHPAYLOADS')) request.withPayloads = true;
    else if (isFull && reader.take('HIGHLIGHT')) request.highlight = readHighlight(reader);
    else if (isFull && reader.take('SUMMARIZE')) request.summary = readSummary(reader);
    else if (isFull && reader.take('EXPANDER')) readExpander(reader, query);
    else if (reader.take('FILTER')) readNumericFilter(reader, request);
    else if (reader.take('GEOFILTER')) readGeoFilter(reader, request);
    else if (reader.take('INFIELDS'))
      query.fields = yield* readNames(reader, meter, LIST_ITEMS_MAX);
    else if (reader.take('INKEYS')) query.keys = yield* readNames(reader, meter, RESULTS_MAX);
    else if (!takeQueryOption(reader, query)) {
      // The total is always exact, which serves both of these.
      if (!reader.take('WITHCOUNT') && !reader.take('WITHOUTCOUNT')) refuseOption(reader);
    }
    if (query.filters.length > LIST_ITEMS_MAX)
      reader.fail(`There are at most ${LIST_ITEMS_MAX} filters`);
    if (meter.isDueAfter(8 * (reader.word - word))) yield;
  }
  return request;
}
