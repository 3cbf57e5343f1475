/** What a command of the reference is: a function from keys and words to a reply. */
import type { Draft } from '../draft.ts';
import { DATABASES, type Model, typeOf } from '../key-space.ts';
import { integerOf } from '../values.ts';

/** A string is a bulk string, a boolean is the integer 0 or 1, and pairs are a map. */
export type Reply =
  | string
  | number
  | bigint
  | boolean
  | null
  | readonly Reply[]
  | { readonly simple: string }
  /** A set. */
  | { readonly members: readonly Reply[] }
  /** Encoded already. */
  | { readonly raw: string }
  | { readonly resp2: Reply; readonly resp3: Reply }
  | { readonly pairs: readonly (readonly [Reply, Reply])[] };

/** `words` are those after the command's name. */
export type Run = (draft: Draft, ...words: string[]) => Reply;

/**
 * Arity as in Redis: it counts the name, and a negative one is a minimum. A command that came after
 * feature level 4 names its level, and is unknown below it.
 */
export type Rows = Readonly<
  Record<string, readonly [arity: number, access: Access, run: Run, level?: number]>
>;

/** A command that frees is a write that only removes or moves data. */
export type Access = 'read' | 'write' | 'free';

/** A command throws this to give an error reply. It is no Error, because a stack is expensive. */
export class ErrorReply {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export function fail(text: string): never {
  throw new ErrorReply(`ERR ${text}`);
}

export const OK: Reply = { simple: 'OK' };
export const NULL_ARRAY: Reply = { resp2: { raw: '*-1\r\n' }, resp3: null };
export const SYNTAX = 'syntax error';
export const NOT_AN_INTEGER = 'value is not an integer or out of range';

export const integer = (word: string): bigint => integerOf(word) ?? fail(NOT_AN_INTEGER);

/** Options ignore the case of ASCII letters. */
export const upper = (word = ''): string => word.replace(/[a-z]+/g, (it) => it.toUpperCase());

export function databaseIn(word: string): number {
  const index = integer(word);
  if (BigInt.asIntN(32, index) !== index) {
    fail('value is out of range, value must between -2147483648 and 2147483647');
  }
  return index >= 0 && index < DATABASES ? Number(index) : fail('DB index is out of range');
}

export function wrongType(): never {
  throw new ErrorReply('WRONGTYPE Operation against a key holding the wrong kind of value');
}

export function valueAt(draft: Draft, key: string): string | null {
  const value = draft.find(key)?.value ?? null;
  return typeof value === 'string' || value === null ? value : wrongType();
}

export function modelAt<Kind extends Model>(draft: Draft, key: string, type: string): Kind | null {
  const value = draft.find(key)?.value;
  return value === undefined ? null : typeOf(value) === type ? (value as Kind) : wrongType();
}
