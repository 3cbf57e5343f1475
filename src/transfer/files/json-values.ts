/** Reads the values in a line of JSON. Every number has become the text that the file had. */
import {
  bytesOfBase64,
  demandHarmless,
  FileFault,
  type Note,
  plainName,
  shown,
} from './records.ts';

export type Json = string | boolean | null | Json[] | { [name: string]: Json };

export const isObject = (json: Json | undefined): json is { [name: string]: Json } =>
  typeof json === 'object' && json !== null && !Array.isArray(json);

/** An object whose names may have any letter case. Null counts as missing. */
export class Fields {
  readonly #unread = new Map<string, [name: string, value: Json]>();
  readonly #what: string;

  constructor(json: Json, what: string) {
    if (!isObject(json)) throw new FileFault(`${what} must be an object`);
    this.#what = what;
    for (const [name, value] of Object.entries(json)) {
      const plain = plainName(name);
      if (this.#unread.has(plain)) throw new FileFault(`${what} has ${shown(name)} twice`);
      this.#unread.set(plain, [name, value]);
    }
  }

  optional(name: string): Json {
    if (this.#unread.size === 0) return null;
    const plain = name.toLowerCase();
    const value = this.#unread.get(plain)?.[1] ?? null;
    this.#unread.delete(plain);
    return value;
  }

  required(name: string): Json {
    const value = this.optional(name);
    if (value === null) throw new FileFault(`${this.#what} has no "${name}"`);
    return value;
  }

  /** Returns a field's text, which is empty if the field is missing. */
  text(name: string): string {
    const value = this.optional(name) ?? '';
    if (typeof value === 'string') return value;
    throw new FileFault(`"${name}" must be a text or a number`);
  }

  flag(name: string): boolean {
    const value = this.optional(name) ?? false;
    if (typeof value === 'boolean') return value;
    throw new FileFault(`"${name}" must be true or false`);
  }

  /** Returns a field's array, which is empty if the field is missing. */
  list(name: string): Json[] {
    return listOf(this.optional(name) ?? [], `"${name}"`);
  }

  /** Throws if an unread field could change the key. */
  noteUnread(note: Note): void {
    for (const [plain, [name, value]] of this.#unread) {
      const text = typeof value === 'string' ? value : JSON.stringify(value ?? -1);
      demandHarmless('field', name, text);
      note(plain, `the field ${shown(name)} is ignored`);
    }
  }
}

const hasNumber = (json: unknown): boolean =>
  typeof json === 'number' ||
  (typeof json === 'object' && json !== null && Object.values(json).some(hasNumber));

/** Parses JSON, and keeps every digit of its numbers. Throws SyntaxError. */
export function parseJson(text: string): Json {
  const json = JSON.parse(text);
  // A reviver makes parsing several times slower, and most lines have no number but these.
  for (const name of ['db', 'ttl'])
    if (json?.key !== undefined && Number.isSafeInteger(json[name])) json[name] = `${json[name]}`;
  if (!hasNumber(json)) return json;
  return JSON.parse(text, (_, value, context?: { source: string }) =>
    typeof value === 'number' ? context!.source : value,
  );
}

export function listOf(json: Json, what: string): Json[] {
  if (Array.isArray(json)) return json;
  throw new FileFault(`${what} must be an array`);
}

export function bytesOf(json: Json, what: string): Uint8Array {
  if (typeof json === 'string') {
    if (json.isWellFormed()) return Buffer.from(json);
    throw new FileFault(`${what} has half of a surrogate pair. Write such bytes as {"base64": …}`);
  }
  const [only, other] = isObject(json) ? Object.entries(json) : [];
  if (only?.[0].toLowerCase() === 'base64' && typeof only[1] === 'string' && other === undefined) {
    return bytesOfBase64(only[1]);
  }
  throw new FileFault(`${what} must be a text, a number or {"base64": …}`);
}

/** The two members of an object that stands for a pair, as RIOT and the GUIs name them. */
const PAIR_NAMES = ['value score', 'member score', 'field value', 'key value'].map((it) =>
  it.split(' '),
);

/** Reads names and values from an array of pairs, or from an object. */
export function pairsOf(json: Json, what: string): [Json, Json][] {
  if (isObject(json)) return Object.entries(json);
  const pairs = Array.isArray(json) ? json.map(asPair) : [null];
  if (pairs.every((it): it is [Json, Json] => Array.isArray(it) && it.length === 2)) return pairs;
  throw new FileFault(`${what} must be an array of pairs, or an object`);
}

function asPair(item: Json): Json {
  if (!isObject(item) || Object.keys(item).length !== 2) return item;
  return PAIR_NAMES.find((it) => it.every((name) => name in item))?.map((it) => item[it]!) ?? item;
}

export const fieldsAndValuesOf = (json: Json, what: string): Uint8Array[] =>
  pairsOf(json, what).flatMap(([name, value]) => [
    bytesOf(name, 'a field'),
    bytesOf(value, "a field's value"),
  ]);
