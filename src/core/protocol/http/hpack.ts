/**
 * HTTP/2's header compression (RFC 7541).
 *
 * 1. A table entry keeps what its name means. So the usual header, one byte of index, costs no text.
 * 2. The decoded size is limited too, because a few bytes can name a long entry many times.
 * 3. Our own headers are plain literals, so sending needs no table.
 */
import { latin1Text } from './bytes.ts';
import { meaningOf } from './headers.ts';
import { decodeHuffman } from './huffman.ts';
import { HEADER_BYTES_MAX } from './limits.ts';

export interface HeaderField {
  readonly name: string;
  readonly value: string;
  readonly meaning: number;
}

/** Appendix A, from index 1 on. */
const STATIC: readonly HeaderField[] = `:authority|:method=GET|:method=POST|:path=/|
  :path=/index.html|:scheme=http|:scheme=https|:status=200|:status=204|:status=206|:status=304|
  :status=400|:status=404|:status=500|accept-charset|accept-encoding=gzip, deflate|accept-language|
  accept-ranges|accept|access-control-allow-origin|age|allow|authorization|cache-control|
  content-disposition|content-encoding|content-language|content-length|content-location|
  content-range|content-type|cookie|date|etag|expect|expires|from|host|if-match|if-modified-since|
  if-none-match|if-range|if-unmodified-since|last-modified|link|location|max-forwards|
  proxy-authenticate|proxy-authorization|range|referer|refresh|retry-after|server|set-cookie|
  strict-transport-security|transfer-encoding|user-agent|vary|via|www-authenticate`
  .split('|')
  .map((entry) => {
    const [name, value = ''] = entry.trim().split('=') as [string, string?];
    return { name, value, meaning: meaningOf(name) };
  });

/** HTTP/2's default, which the node does not change. */
export const TABLE_BYTES_MAX = 4096;
/** Begins a block, and says that the sender's table is empty from now on. */
export const EMPTY_TABLE = 0x20;

const sizeOf = ({ name, value }: HeaderField): number => name.length + value.length + 32;

/** Scratch space for one string. */
const decoded = new Uint8Array(HEADER_BYTES_MAX);

export class HeaderDecoder {
  tableBytes = 0;
  /** The newest entry is the last. */
  readonly #table: HeaderField[] = [];
  #tableBytesMax = TABLE_BYTES_MAX;
  #bytes: Uint8Array = decoded;
  #at = 0;
  #end = 0;

  /**
   * Appends the fields of a whole block. Returns their size as HTTP/2 counts it. After -1 the block
   * was broken or too large, and the table is of no more use.
   */
  decode(bytes: Uint8Array, from: number, to: number, fields: HeaderField[]): number {
    this.#bytes = bytes;
    this.#at = from;
    this.#end = to;
    const size = this.#block(fields);
    this.#bytes = decoded;
    return size;
  }

  #block(fields: HeaderField[]): number {
    let size = 0;
    while (this.#at < this.#end) {
      const first = this.#bytes[this.#at]!;
      if ((first & 0xe0) === 0x20) {
        if (size > 0 || !this.#resize(this.#integer(5))) return -1;
        continue;
      }
      const field = first >= 0x80 ? this.#entry(this.#integer(7)) : this.#literal(first >= 0x40);
      if (field === null) return -1;
      size += sizeOf(field);
      if (size > HEADER_BYTES_MAX) return -1;
      fields.push(field);
    }
    return size;
  }

  #entry(index: number): HeaderField | null {
    if (index <= 0 || index > STATIC.length + this.#table.length) return null;
    if (index <= STATIC.length) return STATIC[index - 1]!;
    return this.#table[this.#table.length + STATIC.length - index]!;
  }

  #literal(isKept: boolean): HeaderField | null {
    const index = this.#integer(isKept ? 6 : 4);
    const known = this.#entry(index);
    const name = index === 0 ? this.#text() : (known?.name ?? null);
    const value = name === null ? null : this.#text();
    if (name === null || value === null) return null;
    const field = { name, value, meaning: known?.meaning ?? meaningOf(name) };
    if (isKept) {
      this.#table.push(field);
      this.tableBytes += sizeOf(field);
      this.#evict();
    }
    return field;
  }

  #resize(bytes: number): boolean {
    if (bytes < 0 || bytes > TABLE_BYTES_MAX) return false;
    this.#tableBytesMax = bytes;
    this.#evict();
    return true;
  }

  #evict(): void {
    while (this.tableBytes > this.#tableBytesMax) this.tableBytes -= sizeOf(this.#table.shift()!);
  }

  /** -1: it is cut off, or has more than 28 bits. */
  #integer(prefixBits: number): number {
    const mask = (1 << prefixBits) - 1;
    let value = this.#bytes[this.#at++]! & mask;
    if (value < mask) return value;
    for (let shift = 0; shift < 28 && this.#at < this.#end; shift += 7) {
      const byte = this.#bytes[this.#at++]!;
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    return -1;
  }

  #text(): string | null {
    if (this.#at >= this.#end) return null;
    const isCoded = this.#bytes[this.#at]! >= 0x80;
    const length = this.#integer(7);
    const from = this.#at;
    if (length < 0 || length > this.#end - from) return null;
    this.#at += length;
    if (!isCoded) return latin1Text(this.#bytes, from, this.#at);
    const size = decodeHuffman(this.#bytes, from, this.#at, decoded);
    return size < 0 ? null : latin1Text(decoded, 0, size);
  }
}

/** A block of literals. Names and values are Latin-1. */
export function encodeHeaders(fields: readonly (readonly [string, string])[]): Uint8Array {
  const bytes: number[] = [];
  for (const field of fields) {
    bytes.push(0);
    for (const text of field) {
      let rest = text.length - 0x7f;
      bytes.push(Math.min(text.length, 0x7f));
      for (; rest >= 0x80; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
      if (rest >= 0) bytes.push(rest);
      for (let at = 0; at < text.length; at++) bytes.push(text.charCodeAt(at));
    }
  }
  return Uint8Array.from(bytes);
}
