/** Test helpers: requests of etcd's API as lists of fields. */
import { latin1Bytes } from '../../commands/arguments.ts';
import { ProtoWriter } from '../protobuf.ts';
import { KIND } from '../requests.ts';

export type Field = readonly [number, number | string | readonly Field[]];

export interface Call {
  readonly kind: number;
  readonly fields: readonly Field[];
}

export function encode(fields: readonly Field[]): Uint8Array {
  const writer = new ProtoWriter();
  for (const [field, value] of fields) {
    if (typeof value === 'number') writer.int(field, value);
    else writer.message(field, typeof value === 'string' ? latin1Bytes(value) : encode(value));
  }
  return writer.copy();
}

export const call = (kind: number, ...fields: Field[]): Call => ({ kind, fields });

const ofTwo =
  (kind: number) =>
  (key: string, second = '', ...more: Field[]): Call =>
    call(kind, [1, key], [2, second], ...more);

export const put = ofTwo(KIND.PUT);
export const range = ofTwo(KIND.RANGE);
export const remove = ofTwo(KIND.DELETE_RANGE);

/** It succeeds if the keys in `absent` do not exist. */
export function txn(success: Call[], failure: Call[] = [], absent: string[] = []): Call {
  const listOf = (field: number, calls: Call[]) =>
    calls.map(({ kind, fields }): Field => [field, [[kind, fields]]]);
  const compares = absent.map((key): Field => [1, [[3, key]]]);
  return call(KIND.TXN, ...compares, ...listOf(2, success), ...listOf(3, failure));
}
