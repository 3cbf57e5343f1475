/** etcd's keys and leases as restores and importers bring them, and as they compare them. */

export interface RestoredKey {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** Its revisions, and what etcd calls its version. */
  readonly create: number;
  readonly mod: number;
  readonly count: number;
}

export type AnyChange =
  | ({ readonly kind: 'PUT'; readonly lease: bigint } & RestoredKey)
  | { readonly kind: 'DEL'; readonly key: Uint8Array }
  | ({ readonly kind: 'GRANT' } & EtcdLease)
  | { readonly kind: 'DROP'; readonly id: bigint }
  | { readonly kind: 'REVOKEALL' }
  | { readonly kind: 'CLEAR' };

export type ChangeOf<Kind> = Extract<AnyChange, { readonly kind: Kind }>;

export const KINDS_OF_APPLY = ['PUT', 'DEL', 'GRANT', 'DROP', 'REVOKEALL'] as const;
export const KINDS_OF_COPY = ['PUT', 'DEL', 'GRANT', 'DROP', 'CLEAR'] as const;
export const COPY_LISTS = ['KEYS', 'LEASES'] as const;

export type EtcdChange = ChangeOf<(typeof KINDS_OF_APPLY)[number]>;
export type CopiedChange = ChangeOf<(typeof KINDS_OF_COPY)[number]>;

export interface EtcdLease {
  readonly id: bigint;
  readonly ttlSeconds: number;
  readonly leftMs: number;
}

export interface StampPage {
  /** Two keys with the same stamp have the same value and the same numbers. */
  readonly stamps: readonly (readonly [key: Uint8Array, stamp: string])[];
  /** The key at which the next page starts, or null on the last page. */
  readonly next: Uint8Array | null;
}

export interface CopyQuery {
  readonly list: (typeof COPY_LISTS)[number];
  readonly from: Uint8Array;
  readonly count: number;
}

export interface CopyPage extends StampPage {
  readonly revision: number;
  /** The length of the whole list. */
  readonly total: number;
}

/** The TTL of a lease that a copied key names, until a GRANT gives the true one. */
export const UNKNOWN_TTL_SECONDS = 1;

/** The most stamps that one page of FOLLOW ETCDSCAN has. */
export const STAMPS_MAX = 1000;
