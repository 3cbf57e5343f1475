/**
 * The values of Redis' modules. Such a value is the id of its type, then items, then an end mark.
 * Each item starts with its form, so a reader can pass over a value of any type.
 */

import type { Job } from '../budget/job.ts';
import { ENCODING, expect } from './format.ts';
import { type RdbInput, TOO_LONG } from './input.ts';
import type { RdbOutput } from './output.ts';
import type { ModuleType } from './parts.ts';
import { element, type ValueReader } from './values.ts';

export const MODULE_ITEM = {
  END: 0,
  SIGNED: 1,
  UNSIGNED: 2,
  FLOAT: 3,
  DOUBLE: 4,
  STRING: 5,
} as const;

/** An id has nine letters of six bits, and ten bits of a version. */
const LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';

export function moduleNameOf(id: bigint): string {
  const letterAt = (at: number) => LETTERS[Number((id >> BigInt(58 - 6 * at)) & 63n)];
  return Array.from({ length: 9 }, (_, at) => letterAt(at)).join('');
}

export function moduleIdOf(name: string, version: number): bigint {
  const letters = [...name].reduce(
    (id, letter) => (id << 6n) | BigInt(LETTERS.indexOf(letter)),
    0n,
  );
  return (letters << 10n) | BigInt(version);
}

/** Returns the number of items other than the integer 0. */
export function* skipModuleItems(input: RdbInput): Job<number> {
  let count = 0;
  for (let kind = yield* input.length(); kind !== MODULE_ITEM.END; kind = yield* input.length()) {
    expect(kind <= MODULE_ITEM.STRING, 'a module has an item of an unknown form');
    if (kind === MODULE_ITEM.STRING) yield* input.string();
    else if (kind > MODULE_ITEM.UNSIGNED) yield* input.bytes(kind === MODULE_ITEM.FLOAT ? 4 : 8);
    else if ((yield* input.length()) === 0) continue;
    count++;
  }
  return count;
}

/** A payload of a module's type has its encoding, the mark of a long number, and the 8 bytes of an id. */
const PAYLOAD_ID = { AT: 2, END: 10 } as const;

/** Returns null if the payload is not of a module's type. */
export function moduleIdIn(payload: Uint8Array): bigint | null {
  if (payload[0] !== ENCODING.MODULE || payload.length < PAYLOAD_ID.END) return null;
  return new DataView(payload.buffer, payload.byteOffset).getBigUint64(PAYLOAD_ID.AT);
}

/** Reads what follows the id of a value with exactly one string. `title` names the value in messages. */
export const oneStringReader = (
  type: ModuleType,
  title: string,
  convert = (stored: Uint8Array): Uint8Array => stored,
): ValueReader => ({
  type,
  *read(input, sink) {
    expect((yield* input.length()) === MODULE_ITEM.STRING, `a ${title} has no text`);
    const stored = yield* input.string();
    const value = stored === TOO_LONG ? stored : convert(stored);
    expect((yield* input.length()) === MODULE_ITEM.END, `items follow the text of a ${title}`);
    sink(element(value));
  },
});

/** Like `oneStringReader`, for a value with any number of strings. */
export const stringsReader = (type: ModuleType, title: string): ValueReader => ({
  type,
  *read(input, sink) {
    for (let kind = yield* input.length(); kind !== MODULE_ITEM.END; kind = yield* input.length()) {
      expect(kind === MODULE_ITEM.STRING, `a ${title} has an item that is no string`);
      sink(element(yield* input.string()));
      if (input.meter.isDue) yield;
    }
  },
});

export function* writeModuleValue(
  output: RdbOutput,
  id: bigint,
  strings: Iterable<Uint8Array>,
): Job {
  output.u64(id);
  for (const bytes of strings) {
    output.length(MODULE_ITEM.STRING);
    yield* output.string(bytes);
  }
  output.length(MODULE_ITEM.END);
}
