/** Reads the values in a line of JSON. Every number has become the text that the file had. */
import { bytesOfBase64, FileFault, type Note, plainName, shown } from './records.ts';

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
      if (this.#unread.has(plainName(name)))
        throw new FileFault(`${what} has ${shown(name)} twice`);
      this.#unread.set(plainName(name), [name, value]);
    }
  }

  optional(name: string): Json {
    const [, value = null] = this.#unread.get(name.toLowerCase()) ?? [];
    this.#unread.delete(name.toLowerCase());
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

  noteUnread(note: Note): void {
    for (const [plain, [name]] of this.#unread) note(plain, `the field ${shown(name)} is ignored`);
  }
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

/** Reads names and values from an array of pairs, or from an object. */
export function pairsOf(json: Json, what: string): [Json, Json][] {
  if (isObject(json)) return Object.entries(json);
  const isPair = (item: Json): item is [Json, Json] => Array.isArray(item) && item.length === 2;
  if (Array.isArray(json) && json.every(isPair)) return json;
  throw new FileFault(`${what} must be an array of pairs, or an object`);
}

export const fieldsAndValuesOf = (json: Json, what: string): Uint8Array[] =>
  pairsOf(json, what).flatMap(([name, value]) => [
    bytesOf(name, 'a field'),
    bytesOf(value, "a field's value"),
  ]);
