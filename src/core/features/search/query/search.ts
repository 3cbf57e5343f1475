/** FT.SEARCH, and its reply in RESP2 and RESP3. */

import { formatDouble } from '../../../../base/double.ts';
import type { Job } from '../../../budget/job.ts';
import { refuse } from '../../../budget/refusal.ts';
import { type Arguments, latin1 } from '../../../commands/arguments.ts';
import { type Span, spanOf, viewOf } from '../../../commands/collection.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import { ROW_END, writeEnd, writeStart } from '../aggregate/frame.ts';
import type { Attribute } from '../definitions/definition.ts';
import { formatExact } from '../definitions/numbers.ts';
import { Excerpts } from './excerpts.ts';
import { DocumentFields, type Field, fieldNamed } from './fields.ts';
import { shown } from './limits.ts';
import { prepareSearch, type Search } from './matches.ts';
import { LOOKUP_STEPS, SearchMeter } from './meter.ts';
import type { QueryOptions } from './options.ts';
import { type Result, rank, type Sorting } from './ranking.ts';
import { readRequest, type SearchRequest } from './request.ts';

function sortingOf(search: Search, request: SearchRequest): Sorting | null {
  const { sortBy, isDescending, returned } = request;
  if (sortBy === null) return null;
  const field = fieldNamed(search, returned?.get(sortBy) ?? sortBy);
  if (field.attribute === null && field.kind !== 'distance' && !returned?.has(sortBy)) {
    refuse(`Property \`${shown(sortBy)}\` not loaded nor in schema`);
  }
  return { field, isDescending };
}

/** The fields of RETURN. Without it, the distances and the sort field, which precede the whole document. */
function* namedFields(
  search: Search,
  { returned, sortBy }: SearchRequest,
): Job<Map<string, Field>> {
  const leading = sortBy === null ? search.distanceNames : [...search.distanceNames, sortBy];
  const fields = new Map<string, Field>();
  for (const [name, field] of returned ?? leading.map((it) => [it, it] as const)) {
    fields.set(name, fieldNamed(search, field));
    if (search.meter.isDue) yield;
  }
  return fields;
}

class ResultWriter {
  readonly #search: Search;
  readonly #request: SearchRequest;
  readonly #fields: ReadonlyMap<string, Field>;
  readonly #out: RespWriter;
  readonly #excerpts: Excerpts | null;

  constructor(
    search: Search,
    request: SearchRequest,
    fields: ReadonlyMap<string, Field>,
    out: RespWriter,
  ) {
    this.#search = search;
    this.#request = request;
    this.#fields = fields;
    this.#out = out;
    const { highlight, summary, returned, hasContent } = request;
    this.#excerpts = (highlight ?? summary) && new Excerpts(search, highlight, summary);
    if (this.#excerpts && hasContent && !returned && search.index.definition.keyType === 'JSON')
      refuse(
        'ERR In an index of JSON, HIGHLIGHT and SUMMARIZE need RETURN with the TEXT attributes',
      );
  }

  *write(total: number, results: readonly Result[]): Job {
    const out = this.#out;
    const { withScores, withPayloads, withSortKeys, hasContent } = this.#request;
    const parts = 1 + [withScores, withPayloads, withSortKeys, hasContent].filter(Boolean).length;
    writeStart(out, (out.isResp3 ? 1 : parts) * results.length, total);
    for (const result of results) {
      if (out.isResp3) out.map(parts + 1);
      yield* this.#result(result);
      if (out.isResp3) out.raw(ROW_END);
      if (this.#search.meter.isDueAfter(LOOKUP_STEPS)) yield;
    }
    writeEnd(out, total);
  }

  /** Only RESP3 names the parts of a result. */
  #label(name: string): RespWriter {
    if (this.#out.isResp3) this.#out.raw(`+${name}\r\n`);
    return this.#out;
  }

  *#result({ document, key, score, sortValue }: Result): Job {
    const { withScores, withPayloads, withSortKeys, hasContent } = this.#request;
    this.#label('id').string(key ?? this.#search.index.keyOf(document));
    if (withScores) this.#label('score').double(formatDouble(score));
    if (withPayloads) this.#label('payload').null();
    if (withSortKeys) {
      const out = this.#label('sortkey');
      if (sortValue === null) out.null();
      else
        out.string(typeof sortValue === 'string' ? `$${sortValue}` : `#${formatExact(sortValue)}`);
    }
    if (!hasContent) return;
    const out = this.#label('extra_attributes');
    const { mark } = out;
    const content = new DocumentFields(this.#search, document, 'use');
    const named = yield* this.#namedValues(content, document);
    const others =
      this.#request.returned === null ? yield* this.#wholeDocument(content, document) : 0;
    out.insertHeader(mark, 'map', named + others);
  }

  *#excerpt(document: number, attribute: Attribute, text: Span): Job {
    this.#search.meter.count(text.bytes >>> 3);
    this.#out.string(yield* this.#excerpts!.of(document, attribute, latin1(viewOf(text))));
  }

  /** These two return the number of fields that they have written. */
  *#namedValues(content: DocumentFields, document: number): Job<number> {
    const out = this.#out;
    let count = 0;
    for (const [name, field] of this.#fields) {
      const attribute = this.#excerpts?.attributeOf(field.attribute, null);
      const isList = this.#request.query.returnsAllMatches && field.kind === 'json' && !attribute;
      const value = yield* isList ? content.allMatches(field.path) : content.value(field);
      if (value.kind === 'missing') continue;
      out.string(name);
      if (attribute && 'text' in value) yield* this.#excerpt(document, attribute, value.text);
      else if ('text' in value) out.span(value.text);
      else out.null();
      count++;
    }
    return count;
  }

  *#wholeDocument({ source }: DocumentFields, document: number): Job<number> {
    const out = this.#out;
    const { index, meter } = this.#search;
    if (index.definition.keyType === 'JSON') {
      out.string('$');
      out[this.#request.query.returnsAllMatches ? 'bracketed' : 'span'](spanOf(source.json()));
      return 1;
    }
    let count = 0;
    for (const [name, value] of source.fields()) {
      if (this.#fields.size === 0 || !this.#fields.has(latin1(viewOf(name)))) {
        out.span(name);
        const attribute = this.#excerpts?.attributeOf(null, latin1(viewOf(name)));
        if (attribute) yield* this.#excerpt(document, attribute, value);
        else out.span(value);
        count++;
      }
      if (meter.isDueAfter(2 + (name.bytes >>> 3))) yield;
    }
    return count;
  }
}

export function* answerSearch(
  args: Arguments,
  keys: KeySpace,
  out: RespWriter,
  options: QueryOptions,
): Job {
  const request = yield* readRequest(args, new SearchMeter(keys), options);
  const search = yield* prepareSearch(args, keys, options);
  const sorting = sortingOf(search, request);
  const fields = yield* namedFields(search, request);
  const { offset, count, withScores } = request;
  const { total, results } = yield* rank(search, sorting, count && offset + count, withScores);
  const page = results.slice(offset);
  options.profile?.stages.push(
    { type: 'Index', count: total },
    { type: 'Sorter', count: results.length },
    { type: 'Loader', count: request.hasContent ? page.length : 0 },
  );
  yield* new ResultWriter(search, request, fields, out).write(total, page);
}
