/**
 * etcd's messages as objects, by the table of fields. It is for the rare ones: each field allocates.
 *
 * Unknown fields are skipped, and so are known ones of another type. If a field that is not repeated comes twice, the last one counts.
 */
import { decodeUtf8, encodeUtf8 } from '../../../base/text.ts';
import { bytesTag, ProtoReader, ProtoWriter } from '../../etcd/protobuf.ts';
import { DEPTH_MAX, type Field, layoutOf } from './layouts.ts';
import type { Draft, Message, MessageName } from './messages.ts';

export type Values = Record<string, unknown>;

const NO_BYTES = new Uint8Array(0);
const ZERO = {
  int: 0,
  uint32: 0,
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
  return decode(name, new ProtoReader().begin(bytes), 0) as Message<Name> | null;
}

function decode(name: MessageName, reader: ProtoReader, depth: number): Values | null {
  if (depth > DEPTH_MAX) return null;
  const { fields, byNumber } = layoutOf(name);
  const values: Values = {};
  for (const field of fields) {
    values[field.name] = field.isRepeated ? [] : field.isChoice ? null : ZERO[field.kind];
  }
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    const field = byNumber[tag >>> 3];
    if (field?.tag === tag) {
      const value = readValue(field, reader, depth);
      if (value === null) return null;
      if (field.isChoice) for (const other of fields) if (other.isChoice) values[other.name] = null;
      if (field.isRepeated) (values[field.name] as unknown[]).push(value);
      else values[field.name] = value;
    } else if (field?.isRepeated === true && tag === bytesTag(field.number)) {
      readPacked(field, reader, values[field.name] as unknown[]);
    } else reader.skip(tag);
  }
  return reader.isBad ? null : values;
}

function readPacked(field: Field, reader: ProtoReader, list: unknown[]): void {
  const end = reader.enter();
  while (reader.at < reader.end) list.push(readValue(field, reader, 0));
  reader.leave(end);
}

function readValue(field: Field, reader: ProtoReader, depth: number): unknown {
  switch (field.kind) {
    case 'int':
    case 'uint32':
    case 'enumeration':
      return reader.int();
    case 'id':
      return reader.bigint();
    case 'uid':
      return BigInt.asUintN(64, reader.bigint());
    case 'bool':
      return reader.bool();
    case 'bytes':
      return reader.view();
    case 'string':
      return decodeUtf8(reader.view());
    case 'message': {
      const end = reader.enter();
      const values = decode(field.message!, reader, depth + 1);
      reader.leave(end);
      return values;
    }
  }
}

/** Scratch space. */
const writer = new ProtoWriter();

/** The caller owns the bytes. */
export function encodeMessage<Name extends MessageName>(
  name: Name,
  draft: Draft<Name>,
): Uint8Array {
  writer.clear();
  encode(name, draft);
  return writer.copy();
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

function write({ number, tag, message }: Field, value: unknown): void {
  if (value instanceof Uint8Array) writer.message(number, value);
  else if (typeof value === 'string') writer.message(number, encodeUtf8(value));
  else if (message !== null) {
    const start = writer.begin(number);
    encode(message, value as Values);
    writer.end(start);
  } else if (!value) {
    // The writer would leave it out. No field that needs its zero has a tag of two bytes.
    writer.raw(Uint8Array.of(tag, 0));
  } else if (typeof value === 'bigint') writer.bigint(number, value);
  else writer.int(number, Number(value));
}
