import { decodeUtf8, isUtf8 } from '../base/text.ts';

/** Bytes as a field of JSON. Those that are not UTF-8 come as base64, under a longer name. */
export function jsonField(name: string, bytes: Uint8Array | null): object {
  if (bytes === null) return {};
  if (isUtf8(bytes)) return { [name]: decodeUtf8(bytes) };
  return { [`${name}Base64`]: bytes.toBase64() };
}
