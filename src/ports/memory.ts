import type { KeyLookup } from '../base/key-lookup.ts';

/** Large regions for slabs: an mmap in production, an ArrayBuffer elsewhere. */
export interface MemoryPort {
  /** A zeroed region of `bytes` bytes, at most 1 GiB. Throws when there is no memory. */
  allocate(bytes: number): Uint8Array;
  /** The native key lookup. If null, the caller prefetches memory by reading it. */
  readonly keyLookup: KeyLookup | null;
}
