/**
 * The interface of the native addon (native/addon). TypeScript validates the arguments. The addon
 * trusts them, and aborts the process on a wrong type.
 */

import type { KeyLookup } from '../../base/key-lookup.ts';
import type { BitKernels } from '../../core/features/strings/public.ts';
import type { NetBinding } from './net-binding.ts';
import type { NativeTlsSettings } from './tls.ts';

declare const diskHandle: unique symbol;
/** A disk that the addon has opened. */
export type DiskHandle = { readonly [diskHandle]: true };

declare const loadHandle: unique symbol;
/** A running load generator. */
export type LoadHandle = { readonly [loadHandle]: true };

/** How each connection of a load begins. */
export interface LoadAccess {
  readonly tls: NativeTlsSettings | null;
  /** For each share: what its server's certificate must name. */
  readonly serverNames: readonly string[];
  /** The first request; empty: no login. */
  readonly login: Uint8Array;
  /** The start of every key that it uses. */
  readonly keyPrefix: Uint8Array;
}

/** The arguments of the key lookup's `find` that describe the keys. */
type SoughtKeys =
  Parameters<KeyLookup['checksum']> extends [...infer Keys, Uint32Array] ? Keys : never;

/** A HashSeed as flat arguments. The last is 0 or 1. */
type Seed = [seedHigh: number, seedLow: number, hasOwnSecrets: number];

export interface Addon extends BitKernels {
  readonly version: number;
  /** Of bytes [from, to). */
  crc32c(bytes: Uint8Array, from: number, to: number, seed: number): number;
  /** Writes the hash, little-endian, into the eight bytes of `into`. */
  wyhash(...args: [bytes: Uint8Array, ...seed: Seed, into: Uint8Array]): void;
  readonly checksum: KeyLookup['checksum'];
  /** The address of `memory`. It is valid as long as the array lives. */
  placeOf(memory: Uint8Array | Uint32Array | Float64Array): number;
  /** The key lookup's `find`, with the table and the results as flat arguments. */
  findKeys(
    ...args: [
      ...keys: SoughtKeys,
      ...seed: Seed,
      slotPlaces: Float64Array,
      capacities: Float64Array,
      lengths: Float64Array,
      regionPlaces: Float64Array,
      unitShift: number,
      high: Uint32Array,
      low: Uint32Array,
      slots: Uint32Array,
      addresses: Uint32Array,
    ]
  ): void;
  /** Null: out of memory, or this Node forbids external buffers. */
  allocateRegion(bytes: number): ArrayBuffer | null;
  /** Returns the whole pages of 2 MiB within `bytes` to the kernel; they read as zeros afterwards. */
  discardPages(bytes: Uint8Array): void;
  /** Returns the free pages of malloc's heap to the kernel. */
  trimHeap(): void;
  /** Makes the malloc of the whole process keep freed buffers for the next ones. */
  keepFreedHeap(): void;
  /** Returns an errno on failure. native/addon/disk.cc describes the arrays. */
  diskOpen(
    directory: string,
    hiddenFile: string,
    results: Float64Array,
    deliver: (count: number, files: readonly (string | number)[]) => void,
  ): DiskHandle | number;
  diskStartAio(handle: DiskHandle): void;
  diskSubmit(handle: DiskHandle, operations: readonly unknown[]): void;
  /** Makes the write on this thread and fills `row`. Returns 0 if the file is busy, else 1. */
  diskWriteNow(handle: DiskHandle, write: readonly unknown[], row: Float64Array): number;
  diskFreeBytes(handle: DiskHandle): number;
  /** 1 while all its threads run. */
  diskIsUp(handle: DiskHandle): number;
  /** The errno for which flushes do not use AIO, or 0. */
  diskAioError(handle: DiskHandle): number;
  /** Waits for running operations. The handle is invalid afterwards. */
  diskClose(handle: DiskHandle): void;
  /** Returns an errno, or why TLS cannot be used, on failure. native/addon/load.cc describes the arrays. */
  loadStart(
    plan: Float64Array,
    shares: Float64Array,
    hosts: readonly string[],
    access: LoadAccess,
    onEnd: () => void,
  ): LoadHandle | number | string;
  /** Requests completed so far. */
  loadAnswered(handle: LoadHandle): number;
  /** Fills `into` with the latency buckets of all requests so far. */
  loadLatencies(handle: LoadHandle, into: Float64Array): void;
  /** Call only after `onEnd`. */
  loadRead(handle: LoadHandle, into: Float64Array): readonly (string | number)[];
  /** Stops the load. The handle is invalid afterwards. */
  loadClose(handle: LoadHandle): void;
  /** Why the helper cannot use this Node's OpenSSL; '': it can. */
  tlsProblem(): string;
  readonly net: NetBinding;
}
