/**
 * The numbers of Redis' RDB format, and what its readers and writers share
 * (docs/internals/formats/rdb.md).
 *
 * They are all jobs: generators that count their work and yield when their caller wants a pause.
 */
import { refuse } from '../budget/refusal.ts';

/** Long strings are compressed, expanded and checked in pieces, with a chance to pause after each. */
export const PIECE_BYTES = 64 * 1024;

export const VERSION = {
  /** The first whose files end with a checksum. */
  CHECKSUM: 5,
  /** Redis 7.2 and Valkey 8. Every later server of either kind reads it. */
  COMMON: 11,
  /** Redis 8.8, the latest that RESTORE reads and that is written here. */
  REDIS: 14,
  /** Redis 8.10. It adds only hashes with templates, and only the tools read it. */
  TEMPLATES: 15,
  /** Valkey 9. It gives its own meanings to the types from 22 on. */
  VALKEY: 80,
} as const;

export const isKnownVersion = (version: number): boolean =>
  version <= VERSION.REDIS || version === VERSION.VALKEY;

export const isReadByTools = (version: number): boolean =>
  isKnownVersion(version) || version === VERSION.TEMPLATES;

/** The byte before a value. */
export const ENCODING = {
  STRING: 0,
  LIST: 1,
  SET: 2,
  ZSET_TEXT: 3,
  HASH: 4,
  ZSET: 5,
  MODULE: 7,
  HASH_ZIPMAP: 9,
  LIST_ZIPLIST: 10,
  SET_INTSET: 11,
  ZSET_ZIPLIST: 12,
  HASH_ZIPLIST: 13,
  LIST_ZIPLISTS: 14,
  STREAM_1: 15,
  HASH_LISTPACK: 16,
  ZSET_LISTPACK: 17,
  LIST_LISTPACKS: 18,
  STREAM_2: 19,
  SET_LISTPACK: 20,
  STREAM_3: 21,
  /** Valkey's hash with expiring fields. In Redis' versions, that of the candidates for 7.4. */
  HASH_TIMES: 22,
  HASH_LISTPACK_TIMES: 23,
  /** Redis' two forms since 7.4, which start with the earliest time. */
  HASH_OFFSETS: 24,
  HASH_LISTPACK_EARLIEST: 25,
  STREAM_4: 26,
  STREAM_5: 27,
  ARRAY: 28,
  /** A hash with its template, or with the id of one. Its values are in a listpack, or strings. */
  TEMPLATE_LISTPACK: 29,
  TEMPLATE_ID_LISTPACK: 30,
  TEMPLATE: 31,
  TEMPLATE_ID: 32,
} as const;

/** The bytes that stand where an encoding could. */
export const OPCODE = {
  TEMPLATE: 242,
  /** In Redis, what modules have attached to the next key. In Valkey, a slot that is moving in. */
  ATTACHMENT: 243,
  SLOT_SIZES: 244,
  FUNCTION: 245,
  /** Only the candidates for Redis 7.0 wrote it. */
  EARLY_FUNCTION: 246,
  MODULE_DATA: 247,
  IDLE_TIME: 248,
  FREQUENCY: 249,
  PROPERTY: 250,
  SIZES: 251,
  EXPIRY_MS: 252,
  EXPIRY_SECONDS: 253,
  DATABASE: 254,
  END: 255,
} as const;

/** The first byte of a length or a string. Below these, its two high bits say 6 or 14 bits of length. */
export const PREFIX = {
  U32: 0x80,
  U64: 0x81,
  I8: 0xc0,
  I16: 0xc1,
  I32: 0xc2,
  LZF: 0xc3,
} as const;

/** Refuses damaged input. `what` is a phrase such as "a listpack has a false length". */
export function expect(holds: boolean, what: string): asserts holds {
  if (!holds) refuse(what);
}
