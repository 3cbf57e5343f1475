/** The bodies of the routes in ranges.ts. Keys and prefixes are percent-encoded. */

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
