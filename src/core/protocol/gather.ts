/**
 * Buffers a partly received frame.
 *
 * 1. Each byte is copied once, plus once per doubling. A new chunk does not recopy the buffer.
 * 2. The buffer grows with the received bytes, not the announced length, so a false length costs no
 *    memory.
 * 3. A large buffer is freed with its frame. A small one is reused.
 */

const NO_BYTES = new Uint8Array(0);
const SMALL_BYTES = 4 * 1024;
const KEPT_BYTES_MAX = 64 * 1024;
const UNKNOWN_BYTES = 0x3fff_ffff;

export interface Gather {
  bytes: Uint8Array;
  used: number;
}

export const newGather = (): Gather => ({ bytes: NO_BYTES, used: 0 });

/**
 * Copies from `source` at `at` until `gather` holds `wanted` bytes or `source` ends. Returns the
 * next offset in `source`.
 */
export function gatherUpTo(gather: Gather, wanted: number, source: Uint8Array, at: number): number {
  const taken = Math.min(wanted - gather.used, source.length - at);
  const used = gather.used + taken;
  if (used > gather.bytes.length) grow(gather, used, wanted);
  gather.bytes.set(source.subarray(at, at + taken), gather.used);
  gather.used = used;
  return at + taken;
}

/** Appends all of `source`. For a protocol that does not announce the length of a request. */
export function appendGather(gather: Gather, source: Uint8Array): void {
  gatherUpTo(gather, UNKNOWN_BYTES, source, 0);
}

/** Removes the first `count` bytes. A large buffer that is mostly empty then is replaced. */
export function dropGathered(gather: Gather, count: number): void {
  if (count === 0) return;
  const { bytes, used } = gather;
  gather.used -= count;
  if (largeBytes(gather) > 2 * gather.used) gather.bytes = bytes.slice(count, used);
  else bytes.copyWithin(0, count, used);
}

function grow(gather: Gather, used: number, wanted: number): void {
  const capacity = Math.max(used, gather.bytes.length * 2, SMALL_BYTES);
  // The buffer never holds more than `wanted`, so cap its size there.
  const bytes = new Uint8Array(Math.max(SMALL_BYTES, Math.min(capacity, wanted)));
  bytes.set(gather.bytes.subarray(0, gather.used));
  gather.bytes = bytes;
}

/** The size of a buffer that is too large to reuse, else 0. Only a partial frame has one. */
export const largeBytes = ({ bytes }: Gather): number =>
  bytes.length > KEPT_BYTES_MAX ? bytes.length : 0;

/** Resets the buffer after its frame is consumed. */
export function emptyGather(gather: Gather): void {
  gather.used = 0;
  if (gather.bytes.length > KEPT_BYTES_MAX) gather.bytes = NO_BYTES;
}

/** Returns the frame. The caller owns the bytes. */
export function takeGathered(gather: Gather): Uint8Array {
  const bytes = gather.bytes.subarray(0, gather.used);
  gather.bytes = NO_BYTES;
  gather.used = 0;
  return bytes;
}
