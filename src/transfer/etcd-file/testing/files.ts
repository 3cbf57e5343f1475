import { readEtcdSnapshot } from '../snapshot.ts';

export const sourceOf = (file: Uint8Array) => ({
  size: file.length,
  read: (at: number, length: number) => file.subarray(at, at + length),
});

/** Reads all of a snapshot that is in memory. */
export function readBytes(file: Uint8Array, checksHash = true) {
  const snapshot = readEtcdSnapshot(sourceOf(file), { checksHash, progress: { show() {} } });
  return { ...snapshot, keys: [...snapshot.keys] };
}
