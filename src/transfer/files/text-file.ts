/** A file that can be read twice, as text. */
import type { FileHandle } from 'node:fs/promises';
import { FileFault } from './records.ts';

const CHUNK_BYTES = 256 * 1024;
/** This many bytes are read to detect the kind of file. The magic of a tar archive ends there. */
const START_BYTES = 265;

const OTHER_KINDS: readonly (readonly [start: RegExp, message: string])[] = [
  [
    /^(504b0304|d0cf11e0)/,
    'it is a workbook or a ZIP archive. Save the sheet as CSV UTF-8, or unpack it',
  ],
  [/^1f8b/, 'it is compressed. Use: gunzip < FILE | kv import -'],
  [/^(425a683.314159|fd377a585a00|28b52ffd|04224d18)/, 'it is compressed. Unpack it first'],
  [/^.{514}7573746172(00|202000)/, 'it is a tar archive. Unpack it first'],
  [/^(fffe0000|0000feff|..000000|000000)/, 'it is UTF-32. Save it as UTF-8'],
];

export class TextFile {
  readonly size: number;
  /** How far the latest pass has come. */
  position = 0;
  readonly #handle: FileHandle;
  readonly #encoding: string;

  private constructor(handle: FileHandle, size: number, encoding: string) {
    this.#handle = handle;
    this.size = size;
    this.#encoding = encoding;
  }

  /** `encoding` is for a file that does not show its own. The caller closes `handle`. */
  static async of(handle: FileHandle, encoding: string): Promise<TextFile> {
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(START_BYTES), 0, START_BYTES, 0);
    const own = encodingOf(buffer.toString('hex', 0, bytesRead));
    return new TextFile(handle, (await handle.stat()).size, own ?? encoding);
  }

  /** Yields the text from the start, without a byte-order mark. No CRLF lies between two chunks. */
  async *chunks(): AsyncGenerator<string> {
    const decoder = new TextDecoder(this.#encoding, { fatal: true });
    const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
    let line = 1;
    let held = '';
    for (let at = 0, isEnd = false; !isEnd;) {
      const length = Math.min(CHUNK_BYTES, this.size - at);
      const { bytesRead } = await this.#handle.read(buffer, 0, length, at);
      const bytes = buffer.subarray(0, bytesRead);
      at += bytesRead;
      this.position = at;
      isEnd = bytesRead === 0;
      let text: string;
      try {
        text = held + decoder.decode(bytes, { stream: !isEnd });
      } catch {
        throw this.#undecodable(bytes, line);
      }
      held = !isEnd && text.endsWith('\r') ? '\r' : '';
      line += countLineEnds(text) - held.length;
      yield text.slice(0, text.length - held.length);
    }
  }

  #undecodable(bytes: Uint8Array, line: number): FileFault {
    // The chunk may start inside a character.
    const text = new TextDecoder(this.#encoding).decode(bytes).replace(/^\ufffd{1,3}/, '');
    const before = text.slice(0, Math.max(0, text.indexOf('\ufffd')));
    const remedy = 'Save it as UTF-8, or name its encoding, as in --encoding windows-1252';
    const message = `it is not valid ${this.#encoding.toUpperCase()}. ${remedy}`;
    return new FileFault(message, line + countLineEnds(before));
  }
}

export const LINE_END = /\r\n?|\n/g;

export function countLineEnds(text: string): number {
  if (text.includes('\r')) return text.match(LINE_END)!.length;
  let count = 0;
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) count++;
  return count;
}

/**
 * Detects the encoding from the file's first bytes, given in hexadecimal. A zero among the first
 * two means UTF-16.
 */
function encodingOf(start: string): string | null {
  for (const [pattern, message] of OTHER_KINDS)
    if (pattern.test(start)) throw new FileFault(message);
  if (/^(fffe|..00)/.test(start)) return 'utf-16le';
  if (/^(feff|00)/.test(start)) return 'utf-16be';
  return start.startsWith('efbbbf') ? 'utf-8' : null;
}
