/**
 * etcd's messages as objects, by the table of fields. It is for the rare ones: each field allocates.
 *
 * Unknown fields are skipped. If a field that is not repeated comes twice, the last one counts.
 */
import { decodeUtf8, encodeUtf8 } from '../../../base/text.ts';
import { FieldReader, FieldWriter, WIRE } from './fields.ts';
import { DEPTH_MAX, type Field, layoutOf } from './layouts.ts';
import type { Draft, Message, MessageName } from './messages.ts';

export type Values = Record<string, unknown>;

const NO_BYTES = new Uint8Array(0);
const ZERO = {
  int: 0,
  enumeration: 0,
  id: 0n,
  uid: 0n,
  bool: false,
  bytes: NO_BYTES,
  string: '',
  message: null,
} as const;

/** Null: the bytes are not such a message. Its fields of bytes are views of `bytes`. */
export function decodeMessage<Name extends MessageName>(
  name: Name,
  bytes: Uint8Array,
): Message<Name> | null {
  return decode(name, new FieldReader(bytes, 0, bytes.length), 0) as Message<Name> | null;
}

function decode(name: MessageName, reader: FieldReader, depth: number): Values | null {
  if (depth > DEPTH_MAX) return null;
  const { fields, byNumber } = layoutOf(name);
  const values: Values = {};
  for (const field of fields) {
    values[field.name] = field.isRepeated ? [] : field.isChoice ? null : ZERO[field.kind];
  }
  while (reader.next()) {
    const field = byNumber[reader.number];
    if (field === undefined) continue;
    if (field.isRepeated && field.isNumeric && reader.wire === WIRE.BYTES) {
      if (!decodePacked(field, reader, values[field.name] as unknown[])) return null;
      continue;
    }
    if (reader.wire !== (field.isNumeric ? WIRE.VARINT : WIRE.BYTES)) return null;
    const value = valueAt(field, reader, depth);
    if (value === null) return null;
    if (field.isChoice) for (const other of fields) if (other.isChoice) values[other.name] = null;
    if (field.isRepeated) (values[field.name] as unknown[]).push(value);
    else values[field.name] = value;
  }
  return reader.isBroken ? null : values;
}

function decodePacked(field: Field, { bytes, from, at }: FieldReader, list: unknown[]): boolean {
  const reader = new FieldReader(bytes, from, at);
  while (reader.at < reader.end && reader.varint()) list.push(valueAt(field, reader, 0));
  return !reader.isBroken;
}

function valueAt(field: Field, reader: FieldReader, depth: number): unknown {
  const { bytes, from, at } = reader;
  switch (field.kind) {
    case 'int':
    case 'enumeration':
      return reader.integer;
    case 'id':
      return reader.signed;
    case 'uid':
      return reader.unsigned;
    case 'bool':
      return reader.integer !== 0;
    case 'bytes':
      return bytes.subarray(from, at);
    case 'string':
      return decodeUtf8(bytes, from, at);
    case 'message':
      return decode(field.message!, new FieldReader(bytes, from, at), depth + 1);
  }
}

/** Scratch space. It is empty between calls. */
const writer = new FieldWriter();

/** The caller owns the bytes. */
export function encodeMessage<Name extends MessageName>(
  name: Name,
  draft: Draft<Name>,
): Uint8Array {
  encode(name, draft);
  return writer.take();
}

function encode(name: MessageName, values: Values): void {
  for (const field of layoutOf(name).fields) {
    const value = values[field.name] ?? null;
    if (value === null) continue;
    if (field.isRepeated) for (const item of value as unknown[]) write(field, item);
    else if (field.isChoice || !isZero(field, value)) write(field, value);
  }
}

function isZero({ kind }: Field, value: unknown): boolean {
  return kind === 'bytes' ? (value as Uint8Array).length === 0 : !value;
}

function write({ number, isNumeric, message }: Field, value: unknown): void {
  if (isNumeric) writer.integer(number, typeof value === 'bigint' ? value : Number(value));
  else if (value instanceof Uint8Array) writer.bytes(number, value);
  else if (message === null) writer.bytes(number, encodeUtf8(value as string));
  else {
    const start = writer.size;
    encode(message, value as Values);
    writer.wrap(number, start);
  }
}
