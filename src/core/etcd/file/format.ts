/**
 * The format of etcd's snapshot file: a bbolt database, and then its SHA-256.
 * docs/internals/formats/etcd.md says what we write. Each table here has offsets in bytes.
 */

export const MAGIC = 0xed0c_daed;
export const FORMAT_VERSION = 2;
export const DIGEST_BYTES = 32;

/** A node of a B+ tree starts with this head. `OVERFLOW` counts its pages after the first. */
export const PAGE = { ID: 0, KIND: 8, COUNT: 10, OVERFLOW: 12, BYTES: 16 } as const;
export const PAGE_KIND = { BRANCH: 1, LEAF: 2, META: 4, FREE_LIST: 16 } as const;

export const META_PAGES = 2;
export const META = {
  MAGIC: 16,
  VERSION: 20,
  PAGE_BYTES: 24,
  ROOT: 32,
  FREE_LIST: 48,
  PAGES: 56,
  TRANSACTION: 64,
  CHECKSUM: 72,
  BYTES: 80,
} as const;

/** An element's `OFFSET` is the distance from the element to its key. A value follows its key. */
export const ELEMENT_BYTES = 16;
export const BRANCH = { OFFSET: 0, KEY_BYTES: 4, CHILD: 8 } as const;
export const LEAF = { FLAGS: 0, OFFSET: 4, KEY_BYTES: 8, VALUE_BYTES: 12 } as const;
export const IS_BUCKET = 1;
/** A bucket's value starts with its root page. If that is 0, its only leaf follows these bytes. */
export const BUCKET_BYTES = 16;

/** The name of a version in the bucket `key`. That of a delete has one more byte. */
export const REVISION = { MAIN: 0, SEPARATOR: 8, SUB: 9, BYTES: 17 } as const;
export const SEPARATOR = 0x5f;
export const TOMBSTONE = 0x74;

/** The keys in the bucket `meta` that hold the compacted revision. */
export const COMPACTION_KEYS = ['finishedCompactRev', 'scheduledCompactRev'];
/** The key in the bucket `auth` whose value is the byte 1 if clients must log in. */
export const AUTH_ENABLED_KEY = 'authEnabled';
export const AUTH_REVISION_KEY = 'authRevision';
/** The numbers of the protobuf fields of a user. A role has its name in the same field. */
export const AUTH_FIELD = { NAME: 1, PASSWORD: 2, ROLES: 3 } as const;
/** The numbers of the protobuf fields of a value in the bucket `lease`. */
export const LEASE_FIELD = { ID: 1, TTL: 2, REMAINING_TTL: 3 } as const;

export const wordsOf = ({ buffer, byteOffset, length }: Uint8Array): DataView =>
  new DataView(buffer, byteOffset, length);

/** FNV-1a in 64 bits, of a meta page's fields. */
export function metaChecksum(page: Uint8Array): bigint {
  let hash = 0xcbf2_9ce4_8422_2325n;
  for (const byte of page.subarray(META.MAGIC, META.CHECKSUM)) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100_0000_01b3n);
  }
  return hash;
}
