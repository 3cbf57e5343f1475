/** The bodies of the routes in keys.ts. Keys are percent-encoded. */

export interface EtcdKeys {
  readonly keys: readonly {
    readonly key: string;
    readonly revision: number;
    readonly version: number;
  }[];
  /** The keys from the page's first on. */
  readonly count: number;
  readonly revision: number;
}

export interface EtcdVersion {
  readonly revision: number;
  /** The version counts from 1, since the key was last created. */
  readonly version: number;
  /** In hexadecimal, as etcdctl shows it. */
  readonly lease: string | null;
  /** In base64. */
  readonly value: string;
}

export interface EtcdHistory {
  /** Newest first. */
  readonly versions: readonly EtcdVersion[];
  /** The `revision` of the next page. Null: there is none. */
  readonly older: number | null;
  /** A compaction has removed the older ones. */
  readonly isCompacted: boolean;
}
