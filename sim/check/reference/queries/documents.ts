/**
 * The documents of an index, read from the keys by the rules of docs/develop/search.md. It uses none of the
 * real store's code for values, tags and words.
 *
 * It knows what the workloads declare: default options, paths like `$.name`, and vectors only in JSON.
 */
import type {
  Attribute,
  Definition,
} from '../../../../src/core/features/search/definitions/definition.ts';
import type { Draft } from '../draft.ts';
import { isCovered } from '../search.ts';
import type { HashValue } from '../words/hash-value.ts';
import type { DocumentModel } from '../words/json.ts';

/** A tag or a word's stem, a number, or a vector. */
export type Term = string | number | readonly number[];

export interface Document {
  readonly key: string;
  /** By the attribute's name, the hash's field or the JSON value. A missing attribute has no entry. */
  readonly fields: ReadonlyMap<string, unknown>;
  /** By the attribute's name, what a query can find there. */
  readonly terms: ReadonlyMap<string, readonly Term[]>;
}

/** The other words of the workload's queries are their own stems. */
const STEMS = new Map([
  ['running', 'run'],
  ['runs', 'run'],
]);
const NUMBER = /^[+-]?((\d+\.?\d*|\.\d+)(e[+-]?\d+)?|inf(inity)?)$/i;

export const stemOf = (word: string): string => STEMS.get(word.toLowerCase()) ?? word.toLowerCase();
export const tagOf = (text: string): string => text.trim().toLowerCase();
export const numberOf = (text: string): number => Number(text.replace(/inf.*/i, 'Infinity'));

/** Null: the value has the wrong type. */
function termsInValue({ type, vector }: Attribute, value: unknown): Term[] | null {
  if (type === 'NUMERIC') return typeof value === 'number' ? [value] : null;
  if (type === 'VECTOR') {
    const isVector = Array.isArray(value) && value.every((it) => typeof it === 'number');
    return isVector && value.length === vector!.dimensions ? [value] : null;
  }
  if (type === 'TAG' && typeof value === 'boolean') return [`${value}`];
  if (typeof value !== 'string') return null;
  return type === 'TAG' ? [tagOf(value)] : value.split(/[^\w\x80-\xff]+/).map(stemOf);
}

function valuesInHash({ type }: Attribute, text: string): unknown[] {
  if (type === 'TAG') return text.split(',');
  return [type === 'NUMERIC' && NUMBER.test(text) ? numberOf(text) : text];
}

function valuesInJson({ type }: Attribute, field: unknown): unknown[] {
  const isList = Array.isArray(field) && (type !== 'VECTOR' || typeof field[0] !== 'number');
  return (isList ? field : [field]).filter((value) => value !== null);
}

/** Returns a function that gives the value for an identifier, or undefined. */
function readerOf(draft: Draft, { keyType }: Definition, key: string) {
  const { value } = draft.find(key, 0)!;
  if (keyType === 'JSON') {
    const root = JSON.parse((value as DocumentModel).text);
    return (path: string): unknown => root?.[path.slice('$.'.length)];
  }
  const { stored, deadlines } = value as HashValue;
  return (name: string): unknown =>
    (deadlines.get(name) ?? draft.time) < draft.time ? undefined : (stored.get(name) ?? undefined);
}

/** Null: a value of the wrong type keeps the key out of the index. */
function documentAt(draft: Draft, index: Definition, key: string): Document | null {
  const read = readerOf(draft, index, key);
  const document = { key, fields: new Map<string, unknown>(), terms: new Map<string, Term[]>() };
  for (const attribute of index.attributes) {
    const field = read(attribute.identifier);
    if (field === undefined) continue;
    const values =
      index.keyType === 'JSON'
        ? valuesInJson(attribute, field)
        : valuesInHash(attribute, field as string);
    const terms = values.map((value) => termsInValue(attribute, value));
    if (terms.includes(null)) return null;
    document.fields.set(attribute.name, field);
    document.terms.set(attribute.name, (terms as Term[][]).flat());
  }
  return document;
}

/** In the order of their keys. */
export const scanDocuments = (draft: Draft, index: Definition): Document[] =>
  [...new Set(index.prefixes.flatMap((prefix) => draft.keysWith(prefix, 0)))]
    .sort()
    .filter((key) => isCovered(index, key, draft.find(key, 0)!.value))
    .flatMap((key) => documentAt(draft, index, key) ?? []);
