/**
 * The table of functions of a data type that a feature adds, as Valkey has one for each type of a module.
 *
 * DUMP, RESTORE and the tools that copy keys know such a type only through this table. They carry a
 * value as strings of bytes: a *whole* type has one for each key, and a *chunked* type has many.
 * docs/internals/hacking.md has the steps to add a type.
 */
import type { Job } from '../budget/job.ts';
import type { Collection, CollectionType, Span } from '../commands/collection.ts';
import type { KeySpace } from '../commands/key-space.ts';
import type { ModuleType } from '../rdb/parts.ts';
import type { ValueReader } from '../rdb/values.ts';

/** How the engine stores a value. A release fixes it for good, and its code is never used again. */
export interface StoredShape extends CollectionType {
  readonly name: ModuleType;
}

interface Described {
  readonly shape: StoredShape;
  /** What messages call one value, such as `Bloom filter`. They add an `s` for the plural. */
  readonly title: string;
  /** The group of the type's rows in the table of commands. */
  readonly group: string;
  /** The feature level from which a cluster can hold the type. */
  readonly level: number;
  /** The id of the type in a payload of DUMP, from `moduleIdOf`. */
  readonly payloadId: bigint;
  /** The words before the key of a command that returns the size for the dashboard, without reading the value. By default MEMORY USAGE. */
  readonly sizeCommand?: readonly string[];
  /** The name under which MODULE LIST shows the type's commands, if libraries look for them there. */
  readonly moduleName?: string;
}

/** A type whose values fit into one word of a command. A standby gets the whole value after each change. */
export interface WholeType extends Described {
  readonly form: 'whole';
  /** Returns the bytes of a stored value. */
  bytesOf(stored: Collection): Uint8Array;
  /** For RESTORE: returns a fresh value with these bytes, or a phrase that says why they are invalid. */
  restore(bytes: Uint8Array, keys: KeySpace): Job<Collection | string> | Collection | string;
  /** For the tools: returns a phrase that says why a cluster would refuse these bytes, or null. */
  whyInvalid(bytes: Uint8Array): string | null;
  /** For imports: returns a phrase that says how a cluster would change the meaning of valid bytes, or null. */
  whyAltered?(bytes: Uint8Array): string | null;
  /** The command that takes only a key, and replies with its bytes, or with null if it is missing. */
  readonly readCommand: string;
  /** Returns the words of the command that creates a missing key from its bytes. */
  writeCommand<Key>(key: Key, bytes: Uint8Array): readonly (string | Key | Uint8Array)[];
  /** Returns a text that equal values share. Without it, values are equal only if their bytes are. */
  comparable?(bytes: Uint8Array): string;
  /** Without it, a file of JSON lines may have the value in any form that a string may have. */
  readonly asText?: TextRules;
  /** Without it, Redis has no such type, and an RDB file leaves its keys out. */
  readonly inRedis?: SameInRedis;
}

/** The rules of a type that a file of JSON lines must have as quoted text. */
export interface TextRules {
  /** A second name of the type, in lower case, for files that people write. */
  readonly alias: string;
  /** The message for a value that is not quoted. */
  readonly unquoted: string;
  /** The start of the message for a value that `whyInvalid` refuses. */
  readonly invalid: string;
}

/** A module of Redis has the same type and commands, so keys move in both directions. */
export interface SameInRedis {
  /** The names of that module in Redis and in Valkey. */
  readonly modules: readonly string[];
  /** The readers of the versions that RDB files have, by their ids. */
  readonly readers: ReadonlyMap<bigint, ValueReader>;
  /** Why an import skips a value of any other version. */
  readonly otherVersion: string;
  /** The note of an export on which servers can load a file with this type. */
  readonly exportNote: string;
  /** Rewrites a payload of Redis that RESTORE cannot read. Returns null for any other, or its damage as text. */
  convertPayload(payload: Uint8Array): Uint8Array | string | null;
}

/** The iterator of a value's first chunk. Loading that chunk replaces the value. */
export const FIRST_ITERATOR = 1;

/**
 * A type whose values may be too large for one request. A chunk is a head, which repeats the metadata,
 * and some cells of the first sequence. A standby gets only the cells that have changed.
 */
export interface ChunkedType extends Described {
  readonly form: 'chunked';
  /** Returns a stored value as at least one chunk. */
  chunksOf(stored: Collection): Iterable<Uint8Array>;
  /** Returns at least one chunk, with the cells that have these keys. */
  chunksWith(stored: Collection, cellKeys: readonly Span[]): Uint8Array[];
  /** For RESTORE: returns a function that adds a chunk to a fresh value, or returns false for an invalid chunk. */
  loader(fresh: Collection, keys: KeySpace): (chunk: Uint8Array) => boolean;
  isChunk(bytes: Uint8Array): boolean;
  /** Whether the later of two valid chunks can be loaded onto a value that has the earlier one. */
  continues(earlier: Uint8Array, later: Uint8Array): boolean;
  /** Splits a valid chunk into its head and its cells, each with its key. */
  contentOf(chunk: Uint8Array): { readonly head: Uint8Array; readonly cells: Uint8Array[] };
  /** Returns the number of elements that a user would count, from a value's metadata. */
  countIn(meta: DataView): number;
  /** The command that takes a key and an iterator, and replies with the next iterator and a chunk. It starts and ends at 0. */
  readonly scanCommand: string;
  /** The command that takes a key, an iterator and a chunk. */
  readonly loadCommand: string;
  readonly lookalike?: Lookalike;
}

/** A module of Redis has commands of the same names, but values that cannot move in either direction. */
export interface Lookalike {
  /** What TYPE replies for them in Redis and in Valkey. */
  readonly names: readonly string[];
  readonly whyNotImported: string;
  readonly whyNotExported: string;
}

export type DataType = WholeType | ChunkedType;

/** Returns a stored value as the strings of bytes in which it is copied. */
export const piecesOf = (type: DataType, stored: Collection): Iterable<Uint8Array> =>
  type.form === 'whole' ? [type.bytesOf(stored)] : type.chunksOf(stored);
