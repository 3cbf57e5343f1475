/**
 * Reads the values of a document's attributes from its key. Stored indexes depend on these rules, so
 * they never change.
 *
 * 1. A hash has at most one value for an attribute: its field.
 * 2. In JSON, every match of the path is a value. If the only match is an array, its elements are.
 *    A null is skipped, but the attribute is not missing then.
 * 3. A value of the wrong type keeps the whole key out of the index.
 * 4. Numbers are exact (numbers.ts). An index of level 7 rounds them to doubles afterwards.
 */

import { parseDouble } from '../../../../base/double.ts';
import type { Job } from '../../../budget/job.ts';
import type { Meter } from '../../../budget/meter.ts';
import { orRefusal } from '../../../budget/refusal.ts';
import { latin1, latin1Bytes } from '../../../commands/arguments.ts';
import { type Span, spanOf, viewOf } from '../../../commands/collection.ts';
import { positionAt, scoreOf } from '../../geo/public.ts';
import {
  type JsonPath,
  type JsonTree,
  NO_NODE,
  type Node,
  parsePath,
  select,
  treeOf,
} from '../../json/public.ts';
import { readingWork } from '../../zsets/public.ts';
import { type Language, languageNamed } from '../text/languages.ts';
import { withoutBlanks } from '../text/tags.ts';
import { packNumbers, vectorBytes } from '../vectors/elements.ts';
import type { Attribute, Definition } from './definition.ts';
import { type Exact, exactIn, isWide } from './numbers.ts';
import type { Source } from './reader.ts';

/** A string for TEXT and TAG, a number for NUMERIC, a place's score for GEO, or a packed vector. */
export type Value = string | Exact | Uint8Array;

/** Null: the attribute is missing. A string says why the document cannot be indexed. */
export type Values = readonly Value[] | null | string;

const PLACE_BYTES_MAX = 128;
const LANGUAGE_BYTES_MAX = 16;

const EXPECTED = {
  TEXT: 'a string',
  TAG: 'a string or a boolean',
  NUMERIC: 'a number',
  GEO: 'a place, written as longitude,latitude',
};

const WRONG_TYPE = 'The value of the attribute';

/** Any other reason why a key cannot be indexed is a limit that it exceeds. */
export const isWrongType = (reason: string): boolean => reason.startsWith(WRONG_TYPE);

function wrongType({ name, type, vector }: Attribute): string {
  const expected =
    type === 'VECTOR'
      ? `a vector of ${vector!.dimensions} ${vector!.type} elements`
      : EXPECTED[type];
  return `${WRONG_TYPE} '${name}' is not ${expected}`;
}

/** Only a cache. */
const PATHS = new WeakMap<object, JsonPath>();

/** For an attribute of an index of JSON. */
export const pathOf = (attribute: Attribute): JsonPath =>
  cachedPath(attribute, attribute.identifier);

function cachedPath(owner: Attribute | Definition, text: string): JsonPath {
  let path = PATHS.get(owner);
  if (path === undefined) {
    path = parsePath(spanOf(latin1Bytes(text))) as JsonPath;
    PATHS.set(owner, path);
  }
  return path;
}

function numberIn({ source, at, bytes }: Span, meter: Meter): number | null {
  meter.spend(readingWork(bytes));
  const number = parseDouble(source, at, at + bytes, 'round');
  return Number.isNaN(number) ? null : number;
}

/** Only a large number needs its text again. */
export const exactOf = (double: number, text: Span): Exact =>
  isWide(double) ? exactIn(latin1(viewOf(text)), double) : double;

/** The language that a document names, or else that of its index. `tree` is null for a hash. */
export function* languageOf(
  definition: Definition,
  source: Source,
  tree: JsonTree | null,
): Job<Language> {
  const { language, languageField } = definition;
  if (languageField === null) return language;
  let name = tree === null ? source.field(languageField) : null;
  if (tree !== null) {
    const matches = yield* orRefusal(select(tree, cachedPath(definition, languageField).steps));
    const node = typeof matches === 'string' ? undefined : matches[0];
    if (node !== undefined && tree.kind(node) === 'string') name = yield* tree.content(node);
  }
  const isName = name !== null && name.bytes <= LANGUAGE_BYTES_MAX;
  return (isName ? languageNamed(latin1(viewOf(name!))) : null) ?? language;
}

/** A comma or a space stands between the longitude and the latitude. */
function placeIn(text: Span, meter: Meter): number | null {
  if (text.bytes > PLACE_BYTES_MAX) return null;
  const trimmed = withoutBlanks(latin1(viewOf(text)));
  const parts = trimmed.split(trimmed.includes(',') ? ',' : ' ');
  if (parts.length !== 2) return null;
  const degrees = parts.map((part) => numberIn(spanOf(latin1Bytes(withoutBlanks(part))), meter));
  const position = positionAt(degrees[0] ?? Number.NaN, degrees[1] ?? Number.NaN);
  return position === null ? null : scoreOf(position);
}

/** The value of a hash's field, or of a string in JSON. Null: it has the wrong type. */
function valueInText({ type, vector }: Attribute, text: Span, meter: Meter): Value | null {
  if (type === 'NUMERIC') {
    const number = numberIn(text, meter);
    return number === null ? null : exactOf(number, text);
  }
  if (type === 'GEO') return placeIn(text, meter);
  if (type === 'VECTOR' && text.bytes !== vectorBytes(vector!)) return null;
  meter.spend(text.bytes);
  return type === 'VECTOR' ? new Uint8Array(viewOf(text)) : latin1(viewOf(text));
}

/** Null: the index is one of hashes. */
export function* treeIn({ keyType }: Definition, source: Source, meter: Meter) {
  return keyType === 'JSON' ? yield* treeOf(spanOf(source.json()), meter) : null;
}

export function* valuesOf(
  attribute: Attribute,
  source: Source,
  tree: JsonTree | null,
  meter: Meter,
): Job<Values> {
  if (tree !== null) return yield* valuesInJson(attribute, tree);
  const field = source.field(attribute.identifier);
  if (field === null) return null;
  const value = valueInText(attribute, field, meter);
  return value === null ? wrongType(attribute) : [value];
}

function* valuesInJson(attribute: Attribute, tree: JsonTree): Job<Values> {
  const matches = yield* orRefusal(select(tree, pathOf(attribute).steps));
  if (typeof matches === 'string') return matches;
  if (matches.length === 0) return null;
  const values: Value[] = [];
  for (const node of isList(attribute, tree, matches) ? elementsOf(tree, matches[0]!) : matches) {
    if (tree.meter.isDue) yield;
    if (tree.kind(node) === 'null') continue;
    const value = yield* valueInNode(attribute, tree, node);
    if (value === null) return wrongType(attribute);
    values.push(value);
  }
  return values;
}

/** Whether the only match is an array of values. An array of numbers is one vector. */
function isList({ type }: Attribute, tree: JsonTree, matches: readonly Node[]): boolean {
  if (matches.length > 1 || !tree.isArray(matches[0]!)) return false;
  const first = tree.first(matches[0]!);
  return type !== 'VECTOR' || first === NO_NODE || !tree.isNumber(first);
}

function* elementsOf(tree: JsonTree, array: Node): Iterable<Node> {
  for (let node = tree.first(array); node !== NO_NODE; node = tree.next(array, node)) yield node;
}

function* valueInNode(attribute: Attribute, tree: JsonTree, node: Node): Job<Value | null> {
  const { type } = attribute;
  const kind = tree.kind(node);
  if (type === 'VECTOR') return kind === 'array' ? yield* vectorIn(attribute, tree, node) : null;
  if (type === 'NUMERIC')
    return tree.isNumber(node) ? exactOf(tree.double(node), tree.text(node)) : null;
  if (type === 'TAG' && kind === 'boolean') return `${tree.isTrue(node)}`;
  return kind === 'string' ? valueInText(attribute, yield* tree.content(node), tree.meter) : null;
}

function* vectorIn({ vector }: Attribute, tree: JsonTree, array: Node): Job<Uint8Array | null> {
  const numbers: number[] = [];
  for (let node = tree.first(array); node !== NO_NODE; node = tree.next(array, node)) {
    if (!tree.isNumber(node) || numbers.push(tree.double(node)) > vector!.dimensions) return null;
    if (tree.meter.isDue) yield;
  }
  return packNumbers(vector!, numbers);
}
