/** Longer copies of typed arrays. */

export function grownBytes(values: Uint8Array, size: number): Uint8Array<ArrayBuffer> {
  const grown = new Uint8Array(size);
  grown.set(values);
  return grown;
}

export function grownWords(values: Uint16Array, size: number): Uint16Array<ArrayBuffer> {
  const grown = new Uint16Array(size);
  grown.set(values);
  return grown;
}

export function grownInt32(values: Int32Array, size: number): Int32Array<ArrayBuffer> {
  const grown = new Int32Array(size);
  grown.set(values);
  return grown;
}
