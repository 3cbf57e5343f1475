/**
 * Translates one of the node's own messages to JSON, as etcd's gateway writes it: 64-bit numbers are
 * strings, names have underscores, and zero values are left out.
 *
 * It works in slices. The elements of a repeated field must follow each other.
 */
import { assert } from '../../../base/assert.ts';
import { decodeUtf8 } from '../../../base/text.ts';
import { Arena } from '../../arena.ts';
import { ProtoReader } from '../../etcd/protobuf.ts';
import { putText } from '../http/bytes.ts';
import { putBase64 } from './base64.ts';
import { type Field, layoutOf } from './layouts.ts';
import type { MessageName } from './messages.ts';

const SLICE_BYTES = 64 * 1024;

/** A string in JSON, with only ASCII in it. */
export const jsonString = (text: string): string =>
  JSON.stringify(text).replace(
    /[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );

/** A message that is being written. */
interface Level {
  readonly name: MessageName;
  /** Where the message around it ends. */
  readonly outerEnd: number;
  last: Field | null;
}

export class JsonWriter {
  readonly pieces: Uint8Array[] = [];
  /** The size of all pieces. */
  bytes = 0;
  readonly #arena = new Arena();
  readonly #reader = new ProtoReader();
  readonly #levels: Level[] = [];

  constructor(name: MessageName, message: Uint8Array) {
    this.#reader.begin(message);
    this.#open(name, message.length);
  }

  /** Adds a piece. True: it was the last. */
  step(): boolean {
    const levels = this.#levels;
    const reader = this.#reader;
    while (levels.length > 0 && this.#arena.pendingBytes < SLICE_BYTES) {
      const level = levels.at(-1)!;
      const tag = reader.tag();
      const field = layoutOf(level.name).byNumber[tag >>> 3];
      if (field?.tag === tag) this.#field(level, field);
      else if (tag !== 0) reader.skip(tag);
      else {
        putText(this.#arena, level.last?.isRepeated ? ']}' : '}');
        reader.leave(levels.pop()!.outerEnd);
      }
    }
    assert(!reader.isBad, 'internal', 'the node has sent a broken message');
    this.bytes += this.#arena.pendingBytes;
    this.pieces.push(this.#arena.take());
    return levels.length === 0;
  }

  #open(name: MessageName, outerEnd: number): void {
    putText(this.#arena, '{');
    this.#levels.push({ name, outerEnd, last: null });
  }

  #field(level: Level, field: Field): void {
    const reader = this.#reader;
    // A zero and an empty length are the same byte.
    const isZero = field.message === null && reader.bytes[reader.at] === 0;
    if (isZero && !field.isRepeated && !field.isChoice) {
      reader.skip(field.tag);
      return;
    }
    const { last } = level;
    const separator = last === null ? '' : last.isRepeated ? '],' : ',';
    const opening = `${separator}"${field.jsonName}":${field.isRepeated ? '[' : ''}`;
    putText(this.#arena, field === last && field.isRepeated ? ',' : opening);
    level.last = field;
    if (field.message !== null) this.#open(field.message, reader.enter());
    else if (field.kind === 'bytes') {
      reader.span();
      putText(this.#arena, '"');
      putBase64(this.#arena, reader.bytes, reader.from, reader.at);
      putText(this.#arena, '"');
    } else putText(this.#arena, scalarText(field, reader));
  }
}

function scalarText({ kind, valueNames }: Field, reader: ProtoReader): string {
  if (kind === 'string') return jsonString(decodeUtf8(reader.view()));
  if (kind === 'bool') return `${reader.bool()}`;
  if (kind === 'uint32') return `${reader.int()}`;
  if (kind === 'uid') return `"${BigInt.asUintN(64, reader.bigint())}"`;
  if (kind !== 'enumeration') return `"${reader.bigint()}"`;
  const value = reader.int();
  return JSON.stringify(valueNames[value] ?? value);
}
