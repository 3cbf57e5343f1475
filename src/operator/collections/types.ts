/** The JSON of /api/v1/describe and /api/v1/elements. docs/reference/api.md lists the routes. */
import type { ModuleType } from '../../core/rdb/parts.ts';

export const COLLECTION_TYPES = ['hash', 'list', 'set', 'zset', 'stream'] as const;
export type CollectionType = (typeof COLLECTION_TYPES)[number];
export type KeyType = 'string' | CollectionType | ModuleType;

/** Whether a key of this type has elements that /api/v1/elements lists. */
export const isCollection = (type: string): type is CollectionType =>
  (COLLECTION_TYPES as readonly string[]).includes(type);

export const DESCRIBED_KEYS_MAX = 100;

export interface KeyFacts {
  readonly type: KeyType | 'lease';
  /** A string's bytes, a collection's elements, a lease's attached keys, or the reply to another type's `sizeCommand`. */
  readonly size: number;
  /** Null: it does not expire. */
  readonly ttlMs: number | null;
  readonly revision: number;
  /** Only of a lease. The texts are percent-encoded, and the value is cut to 256 bytes. */
  readonly lease?: { readonly token: number; readonly owner: string; readonly value: string };
}

export interface Descriptions {
  /** In the order of the request. Null: the key is missing. */
  readonly keys: readonly (KeyFacts | null)[];
}

export interface ElementWord {
  /** Only its start in a page, and if it has more than 8 MiB. */
  readonly base64: string;
  readonly bytes: number;
}

export interface Element {
  /** Together they name the element as it is now. */
  readonly ref: string;
  readonly digest: string;
  /** The index in a list, the rank in a sorted set, or the id in a stream. */
  readonly position: string | null;
  readonly score: string | null;
  /** A field and its value, an element, a member, or an entry's fields and values in turn. */
  readonly words: readonly ElementWord[];
  /** A page has only the first words of an entry. */
  readonly wordCount: number;
  /** Only in a page, for a field of a hash that expires. */
  readonly ttlMs?: number;
}

export interface ConsumerGroup {
  readonly name: ElementWord;
  readonly consumers: number;
  readonly pending: number;
  readonly lastId: string;
  readonly lag: number | null;
}

export interface ElementPage extends KeyFacts {
  readonly type: CollectionType;
  readonly elements: readonly Element[];
  /** The next page's `from`. Null: this is the last. */
  readonly next: string | null;
  /** A stream's first groups. */
  readonly groups: readonly ConsumerGroup[];
}

/** The most paths in each list of `MemberChanges`. */
export const MEMBERS_MAX = 100;

/** A value in a JSON document. */
export interface Member {
  /** A JSONPath of names and indexes below the root. */
  readonly path: string;
  /** Its compact text. Null: it is absent. */
  readonly text: string | null;
}

/** The body of a POST to /api/v1/document. The changes apply only if the document has all that is expected. */
export interface MemberChanges {
  readonly expected: readonly Member[];
  readonly changes: readonly Member[];
}

export interface Content {
  /** In base64. */
  readonly words: readonly string[];
  readonly score?: string;
}

export interface Addition extends Content {
  readonly op: 'add';
  readonly type: CollectionType;
  /** For a list. By default the element becomes the last. */
  readonly atHead?: boolean;
  /** For a stream. By default it is made from the time. */
  readonly id?: string;
  /** The key must not exist, and gets this expiry. */
  readonly create?: { readonly ttlMs: number | null };
}

export type ElementChange =
  | Addition
  | ({ readonly op: 'replace'; readonly ref: string; readonly digest: string } & Content)
  | { readonly op: 'remove'; readonly ref: string; readonly digest: string }
  | { readonly op: 'expire'; readonly ttlMs: number | null };
