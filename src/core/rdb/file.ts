/** Reads and writes a whole RDB file: a header, records that each start with a byte, and a checksum. */
import { getU32 } from '../../base/bytes.ts';
import { asciiBytes, decodeUtf8 } from '../../base/text.ts';
import type { Job } from '../budget/job.ts';
import { CRC_BYTES } from './crc64.ts';
import { ENCODING, expect, isReadByTools, OPCODE, VERSION } from './format.ts';
import type { RdbInput } from './input.ts';
import { moduleNameOf, skipModuleItems } from './modules.ts';
import type { RdbOutput } from './output.ts';
import type { Part } from './parts.ts';
import { Templates } from './templates.ts';
import { readerOf, type ValueReader } from './values.ts';
import { encodingOf, type Value, writeValue } from './writer.ts';

export const HEADER_BYTES = 9;
const MARK_BYTES = 40;

/** Its parts follow, and then `end`. Its name may be TOO_LONG. */
export interface KeyStart {
  readonly kind: 'key';
  readonly database: number;
  readonly name: Uint8Array;
  /** A ValueType, `array`, or the name that a module has given its type. */
  readonly type: string;
  /** The type, or this version of a module's type, does not exist here. The key then has no parts. */
  readonly isUnread: boolean;
  readonly expiresAtMs: number | null;
}

export type FileEvent =
  | KeyStart
  | Part
  | { readonly kind: 'end' }
  /** It may be TOO_LONG. */
  | { readonly kind: 'library'; readonly source: Uint8Array }
  /** What a module has stored outside its keys. A record that has only zeros is not reported. */
  | { readonly kind: 'module'; readonly name: string }
  /** In a snapshot for a replica: the database of the commands that follow, until a SELECT. */
  | { readonly kind: 'selected'; readonly database: number };

export type FileSink = (event: FileEvent) => void;

const ARRAY_ITEM = { STRING: 0, INTEGER: 1, DOUBLE: 2, SHORT_STRING: 3 } as const;

/** Null: these are not the first bytes of an RDB file. */
export function versionIn(start: Uint8Array): number | null {
  const text = decodeUtf8(start, 0, Math.min(start.length, HEADER_BYTES));
  const digits = /^(?:REDIS(?=\d{4})|VALKEY(?=\d{3}))(\d+)/.exec(text)?.[1];
  return digits === undefined ? null : Number(digits);
}

const expiryOf = (ms: bigint): number => Math.max(0, Math.min(Number(ms), Number.MAX_SAFE_INTEGER));

/** The damage of a file that is an append-only file. */
export const COMMANDS_FOLLOW = 'commands follow its end, as in an append-only file';

/** The damage of a file that has only a part of the keys of some slots. */
export const SLOT_WAS_MOVING = 'it was saved while a slot was moving to its server';

/**
 * Nothing has been read of `input`. The events before any damage may be wrong too.
 * A value of a module whose id is not in `moduleReaders` is reported as unread.
 * The preamble of an append-only file ends with its checksum, whatever follows.
 */
export function* readFile(
  input: RdbInput,
  sink: FileSink,
  moduleReaders: ReadonlyMap<bigint, ValueReader>,
  isPreamble: boolean,
): Job {
  input.beginChecksum();
  const version = versionIn(yield* input.bytes(HEADER_BYTES));
  expect(version !== null, 'it is no RDB file');
  expect(isReadByTools(version), `it has version ${version}, which is newer than those known here`);
  const key = { database: 0, expiresAtMs: null as number | null };
  const templates = new Templates();
  for (let first = yield* input.byte(); first !== OPCODE.END; first = yield* input.byte()) {
    if (first === OPCODE.DATABASE) key.database = yield* input.length();
    else if (first === OPCODE.EXPIRY_MS) key.expiresAtMs = expiryOf(yield* input.i64());
    else if (first === OPCODE.EXPIRY_SECONDS) {
      key.expiresAtMs = 1000 * Math.max(0, getU32(yield* input.bytes(4), 0) | 0);
    } else if (first === OPCODE.TEMPLATE && version === VERSION.TEMPLATES)
      yield* templates.add(input);
    else if (first >= OPCODE.ATTACHMENT) yield* readOther(input, first, version, sink);
    else {
      const start = { kind: 'key', ...key, name: yield* input.string() } as const;
      const id = first === ENCODING.MODULE ? yield* input.u64() : null;
      const reader =
        id === null
          ? (readerOf(first, version) ?? templates.readerOf(first, version))
          : (moduleReaders.get(id) ?? null);
      if (reader === null) {
        yield* id === null ? skipArray(input, first, version) : skipModuleItems(input);
        sink({ ...start, type: id === null ? 'array' : moduleNameOf(id), isUnread: true });
      } else {
        sink({ ...start, type: reader.type, isUnread: false });
        yield* reader.read(input, sink);
      }
      sink({ kind: 'end' });
      key.expiresAtMs = null;
    }
    if (input.meter.isDue) yield;
  }
  if (version >= VERSION.CHECKSUM) {
    const crc = input.endChecksum();
    const stored = yield* input.bytes(CRC_BYTES);
    // With `rdbchecksum no`, Redis writes zeros.
    expect(crc.isAt(stored, 0) || stored.every((byte) => byte === 0), 'its checksum is wrong');
  }
  if (!isPreamble) yield* readEnd(input);
}

/** A file that was sent to a replica may end with the 40 hexadecimal digits that marked its end. */
function* readEnd(input: RdbInput): Job {
  let rest = '';
  while (rest.length <= MARK_BYTES && !(yield* input.isAtEnd())) {
    rest += String.fromCharCode(yield* input.byte());
  }
  const isMark = rest.length === MARK_BYTES && /^[\da-f]+$/.test(rest);
  expect(rest === '' || isMark, /^[*#]/.test(rest) ? COMMANDS_FOLLOW : 'bytes follow its end');
}

function* readOther(input: RdbInput, opcode: number, version: number, sink: FileSink): Job {
  switch (opcode) {
    case OPCODE.FUNCTION:
      return sink({ kind: 'library', source: yield* input.string() });
    case OPCODE.MODULE_DATA:
      return yield* readModuleData(input, sink);
    case OPCODE.ATTACHMENT:
      expect(version !== VERSION.VALKEY, SLOT_WAS_MOVING);
      for (let left = yield* input.length(); left > 0; left--) {
        yield* input.bytes(4);
        yield* skipModuleItems(input);
      }
      return sink({ kind: 'module', name: 'metadata of keys' });
    case OPCODE.PROPERTY:
      return yield* readProperty(input, sink);
    case OPCODE.FREQUENCY:
      yield* input.byte();
      return;
    default:
      expect(opcode !== OPCODE.EARLY_FUNCTION, 'it has functions of a candidate for Redis 7.0');
      for (let left = LENGTHS_AFTER[opcode]!; left > 0; left--) yield* input.length();
  }
}

function* readProperty(input: RdbInput, sink: FileSink): Job {
  const textOf = (bytes: Uint8Array) => decodeUtf8(bytes, 0, Math.min(bytes.length, 256));
  const name = textOf(yield* input.string());
  const value = textOf(yield* input.string());
  if (name === 'repl-stream-db') sink({ kind: 'selected', database: Number(value) });
  // The fourth part of Redis' task is its direction.
  expect(name !== 'cluster-asm-task' || value.split(':')[3] !== 'import', SLOT_WAS_MOVING);
}

/** A module that is loaded but unused still stores its counts, which are zero. */
function* readModuleData(input: RdbInput, sink: FileSink): Job {
  const name = moduleNameOf(yield* input.u64());
  // The first item is Redis' own. It says whether the record precedes the keys.
  if ((yield* skipModuleItems(input)) > 1) sink({ kind: 'module', name });
}

const LENGTHS_AFTER: Readonly<Record<number, number>> = {
  [OPCODE.IDLE_TIME]: 1,
  [OPCODE.SIZES]: 2,
  [OPCODE.SLOT_SIZES]: 3,
};

function* skipArray(input: RdbInput, encoding: number, version: number): Job {
  const isArray = encoding === ENCODING.ARRAY && version !== VERSION.VALKEY;
  expect(isArray, `a value has the unknown encoding ${encoding}`);
  const count = yield* input.length();
  // Where ARINSERT goes on, if anywhere.
  if ((yield* input.length()) !== 0) yield* input.length();
  for (let left = count; left > 0; left--) {
    yield* input.length();
    const kind = yield* input.length();
    expect(kind <= ARRAY_ITEM.SHORT_STRING, 'an array has an item of an unknown form');
    const isNumber = kind === ARRAY_ITEM.INTEGER || kind === ARRAY_ITEM.DOUBLE;
    yield* isNumber ? input.bytes(8) : input.string();
  }
}

/** By default it writes for Redis 7.2. A hash must then have no times, and a stream nothing of Redis 8. */
export class FileWriter {
  readonly #output: RdbOutput;
  readonly #version: number;
  #database = -1;

  constructor(output: RdbOutput, version: number = VERSION.COMMON) {
    this.#version = version;
    this.#output = output;
    output.bytes(asciiBytes(`REDIS00${version}`));
  }

  *library(source: Uint8Array): Job {
    this.#output.byte(OPCODE.FUNCTION);
    yield* this.#output.string(source);
  }

  /** False: Valkey 9.1 and Redis 8.8 misread the value (see `writeValue`). */
  *key(
    { database, name, expiresAtMs }: Omit<KeyStart, 'kind' | 'type' | 'isUnread'>,
    value: Value,
  ): Job<boolean> {
    const output = this.#output;
    if (database !== this.#database) {
      this.#database = database;
      output.byte(OPCODE.DATABASE);
      output.length(database);
    }
    if (expiresAtMs !== null) {
      output.byte(OPCODE.EXPIRY_MS);
      output.i64(BigInt(expiresAtMs));
    }
    output.byte(encodingOf(value));
    yield* output.string(name);
    return (yield* writeValue(output, value, this.#version)) || this.#version === VERSION.REDIS;
  }

  end(): void {
    this.#output.byte(OPCODE.END);
    this.#output.end();
  }
}
