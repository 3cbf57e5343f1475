/** Reads the fields of a matching document, as RETURN, SORTBY and LOAD name them. */

import { parseDouble } from '../../../../base/double.ts';
import type { Job } from '../../../budget/job.ts';
import { refuse } from '../../../budget/refusal.ts';
import { latin1, spanOfText } from '../../../commands/arguments.ts';
import { type Span, spanOf, viewOf } from '../../../commands/collection.ts';
import {
  type JsonPath,
  type JsonTree,
  PATH_BYTE_WORK,
  parsePath,
  select,
  treeOf,
} from '../../json/public.ts';
import { type Attribute, attributeNamed, FORMAT } from '../definitions/definition.ts';
import { type Exact, formatExact } from '../definitions/numbers.ts';
import type { Source } from '../definitions/reader.ts';
import { exactOf, pathOf } from '../definitions/values.ts';
import { formatDistance } from '../vectors/distances.ts';
import type { Search } from './matches.ts';
import { LOOKUP_STEPS } from './meter.ts';

/** Where the value of a name comes from. `attribute` is the one that the name stands for, if any. */
export type Field = { readonly attribute: Attribute | null } & (
  | { readonly kind: 'distance' | 'hash'; readonly name: string }
  | { readonly kind: 'json'; readonly path: JsonPath }
  | { readonly kind: 'key' | 'unknown' }
);

/** A span is valid until the next value is read. A number is a NUMERIC field's, or one in JSON. */
export type Value =
  | { readonly kind: 'missing' | 'null' }
  | { readonly kind: 'text'; readonly text: Span }
  | { readonly kind: 'number'; readonly number: Exact; readonly text: Span };

const MISSING: Value = { kind: 'missing' };
const NULL: Value = { kind: 'null' };
/** A longer value is returned as it is. */
const NUMBER_BYTES_MAX = 64;

/** A whole number keeps its digits, which may be more than a double holds. */
function numberValue(text: Span, { index }: Search): Value {
  const { source, at, bytes } = text;
  const double =
    bytes > NUMBER_BYTES_MAX ? Number.NaN : parseDouble(source, at, at + bytes, 'round');
  if (Number.isNaN(double)) return { kind: 'text', text };
  const number = index.definition.format === FORMAT.PLAIN ? double : exactOf(double, text);
  const isPlain = /^(?:0|-?[1-9]\d*)$/.test(latin1(viewOf(text)));
  return { kind: 'number', number, text: isPlain ? text : spanOfText(formatExact(number)) };
}

/** A name is that of a distance or an attribute, or else a field of a hash or a JSONPath. It may refuse. */
export function fieldNamed({ index, meter, distanceNames }: Search, name: string): Field {
  const { definition } = index;
  meter.count(1 + ((definition.attributes.length + distanceNames.length) >>> 3));
  if (distanceNames.includes(name)) return { kind: 'distance', name, attribute: null };
  const attribute = attributeNamed(definition, name);
  if (attribute === null && name === '__key') return { kind: 'key', attribute };
  if (definition.keyType === 'HASH') {
    return { kind: 'hash', name: attribute?.identifier ?? name, attribute };
  }
  if (attribute !== null) return { kind: 'json', path: pathOf(attribute), attribute };
  if (!name.startsWith('$')) return { kind: 'unknown', attribute };
  meter.keys.charge(PATH_BYTE_WORK * name.length);
  const path = parsePath(spanOfText(name));
  return typeof path === 'string' ? refuse(path) : { kind: 'json', path, attribute };
}

/** The document's numbers or tags, as the index has them. This passes its earlier attributes too. */
export function indexedValues(
  { index, meter }: Pick<Search, 'index' | 'meter'>,
  attribute: Attribute,
  document: number,
): Exact[] | string[] {
  index.demandBuilt(attribute);
  index.demandWhole(attribute, meter.keys);
  const indexed = index.document(document);
  const values = attribute.type === 'TAG' ? indexed.tags(attribute) : indexed.numbers(attribute);
  meter.count(LOOKUP_STEPS + indexed.steps);
  return values;
}

/** The steps of finding a key and opening it. */
const PEEK_STEPS = 2 * LOOKUP_STEPS;

/**
 * One matching document. It opens the key, and parses its JSON, only when a field needs that.
 *
 * Only the results of FT.SEARCH count as uses of their keys. Sorting and aggregating peek at theirs, so
 * they can read any number of documents, but only one at a time.
 */
export class DocumentFields {
  readonly #search: Search;
  readonly #document: number;
  readonly #way: 'use' | 'peek';
  #source: Source | null = null;
  #tree: JsonTree | null = null;

  constructor(search: Search, document: number, way: 'use' | 'peek') {
    this.#search = search;
    this.#way = way;
    this.#document = document;
  }

  get source(): Source {
    const { index, meter } = this.#search;
    if (this.#source === null && this.#way === 'peek') {
      meter.count(PEEK_STEPS);
      this.#source = index.peek(this.#document);
    }
    this.#source ??= index.source(this.#document);
    return this.#source;
  }

  /** It may refuse. */
  *value(field: Field): Job<Value> {
    const search = this.#search;
    if (search.meter.isDueAfter(4)) yield;
    switch (field.kind) {
      case 'unknown':
        return MISSING;
      case 'key':
        return { kind: 'text', text: spanOfText(search.index.keyOf(this.#document)) };
      case 'distance': {
        const number = search.distanceOf(field.name, this.#document);
        if (number === null) return MISSING;
        return { kind: 'number', number, text: spanOfText(formatDistance(number)) };
      }
      case 'hash': {
        const text = this.source.field(field.name);
        if (text === null) return MISSING;
        return field.attribute?.type === 'NUMERIC'
          ? numberValue(text, search)
          : { kind: 'text', text };
      }
      case 'json':
        return yield* this.#firstMatch(field.path);
    }
  }

  /** Returns a JSON array of all matches of the path. */
  *allMatches(path: JsonPath): Job<Value> {
    const { meter } = this.#search;
    this.#tree ??= yield* treeOf(spanOf(this.source.json()), meter);
    const texts: string[] = [];
    let bytes = 0;
    for (const node of yield* select(this.#tree, path.steps)) {
      const text = this.#tree.text(node);
      bytes += text.bytes;
      meter.hold(text.bytes);
      texts.push(latin1(viewOf(text)));
      if (meter.isDueAfter(1 + (text.bytes >>> 3))) yield;
    }
    meter.hold(-bytes);
    return bytes === 0 ? MISSING : { kind: 'text', text: spanOfText(`[${texts.join(',')}]`) };
  }

  *#firstMatch(path: JsonPath): Job<Value> {
    if (path.steps.length === 0) return { kind: 'text', text: spanOf(this.source.json()) };
    this.#tree ??= yield* treeOf(spanOf(this.source.json()), this.#search.meter);
    const tree = this.#tree;
    const [node] = yield* select(tree, path.steps);
    if (node === undefined) return MISSING;
    const kind = tree.kind(node);
    if (kind === 'null') return NULL;
    if (kind === 'boolean')
      return numberValue(spanOfText(tree.isTrue(node) ? '1' : '0'), this.#search);
    if (tree.isNumber(node)) return numberValue(tree.text(node), this.#search);
    return { kind: 'text', text: kind === 'string' ? yield* tree.content(node) : tree.text(node) };
  }
}
