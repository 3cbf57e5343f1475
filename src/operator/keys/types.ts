/** The bodies of the routes for keys, ranges and watches. Keys and prefixes are percent-encoded. */

export interface RangeView {
  readonly keys: readonly {
    readonly key: string;
    /** In base64. Null with `keysOnly`, and for other types than strings. */
    readonly value: string | null;
    readonly revision: number;
    readonly type: string;
  }[];
  readonly more: boolean;
  readonly count: number | null;
  readonly revisions: readonly { readonly group: number; readonly revision: number }[];
}

export interface Branches {
  readonly branches: readonly { readonly prefix: string; readonly count: number }[];
  /** The search has stopped before the last key. */
  readonly more: boolean;
}

export interface IndexView {
  readonly prefix: string;
  readonly database: number;
  readonly percent: number;
  /** Null until it is complete. */
  readonly keys: number | null;
}

export interface KeyPage {
  /** Percent-encoded, in no order. */
  readonly keys: readonly string[];
  /** Null: the scan is complete. */
  readonly cursor: string | null;
}

/** The data of the event `change` of /api/v1/watch: one revision. */
export interface WatchChange {
  readonly cursor: string;
  readonly group: number;
  readonly revision: number;
  readonly events: readonly WatchEvent[];
}

export interface WatchEvent {
  readonly kind: 'put' | 'delete' | 'expire' | 'flush';
  /** Percent-encoded. It is empty for a flush. */
  readonly key: string;
  /** Only for a put. A value that is not UTF-8 comes as base64. */
  readonly type?: string;
  readonly value?: string;
  readonly valueBase64?: string;
}

export interface DatabaseCounts {
  /** The number of keys in each database. */
  readonly keys: readonly number[];
}
