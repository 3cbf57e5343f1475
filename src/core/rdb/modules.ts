/**
 * The values of Redis' modules. Such a value is the id of its type, then items, then an end mark.
 * Each item starts with its form, so a reader can pass over a value of any type.
 */

import type { Job } from '../budget/job.ts';
import { jsonOfCbor } from './cbor.ts';
import { expect } from './format.ts';
import { type RdbInput, TOO_LONG } from './input.ts';
import type { RdbOutput } from './output.ts';
import { BLOOM_TYPE, JSON_TYPE } from './parts.ts';
import type { ValueReader } from './values.ts';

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

/** In this version, a JSON value is one string with the document's text. */
const JSON_ID = moduleIdOf(JSON_TYPE, 3);

function jsonReader(textOf: (stored: Uint8Array) => Uint8Array): ValueReader {
  return {
    type: JSON_TYPE,
    *read(input, sink) {
      expect((yield* input.length()) === MODULE_ITEM.STRING, 'a JSON value has no text');
      const stored = yield* input.string();
      const value = stored === TOO_LONG ? stored : textOf(stored);
      expect((yield* input.length()) === MODULE_ITEM.END, 'items follow the text of a JSON value');
      sink(value === TOO_LONG ? { kind: 'gap' } : { kind: 'element', value });
    },
  };
}

const JSON_READER = jsonReader((text) => text);

/** Redis 8.8 writes this version, whose string is CBOR. */
export const CBOR_JSON_ID = moduleIdOf(JSON_TYPE, 4);

const READERS: ReadonlyMap<bigint, ValueReader> = new Map([
  [JSON_ID, JSON_READER],
  [CBOR_JSON_ID, jsonReader(jsonOfCbor)],
]);

/** It reads what follows the id. Null: the type, or this version of it, does not exist here. */
export const moduleReaderOf = (id: bigint): ValueReader | null => READERS.get(id) ?? null;

export function* writeJsonValue(output: RdbOutput, text: Uint8Array): Job {
  output.u64(JSON_ID);
  output.length(MODULE_ITEM.STRING);
  yield* output.string(text);
  output.length(MODULE_ITEM.END);
}

/** Redis knows no type of this name, so it refuses a filter whose bits it would misread. */
const FILTER_ID = moduleIdOf('apexbloom', 1);

/** Each item is a chunk (features/bloom/chunks.ts). */
const FILTER_READER: ValueReader = {
  type: BLOOM_TYPE,
  *read(input, sink) {
    for (let kind = yield* input.length(); kind !== MODULE_ITEM.END; kind = yield* input.length()) {
      expect(kind === MODULE_ITEM.STRING, 'a Bloom filter has an item that is no chunk');
      const value = yield* input.string();
      sink(value === TOO_LONG ? { kind: 'gap' } : { kind: 'element', value });
      if (input.meter.isDue) yield;
    }
  },
};

/** Like `moduleReaderOf`, for a payload. Files are for Redis, so they never have our filters. A payload may not be in CBOR. */
export const payloadReaderOf = (id: bigint): ValueReader | null =>
  id === FILTER_ID ? FILTER_READER : id === JSON_ID ? JSON_READER : null;

export function* writeFilterValue(output: RdbOutput, chunks: Iterable<Uint8Array>): Job {
  output.u64(FILTER_ID);
  for (const chunk of chunks) {
    output.length(MODULE_ITEM.STRING);
    yield* output.string(chunk);
  }
  output.length(MODULE_ITEM.END);
}
