/**
 * Cuts a script into lines of bytes.
 *
 * Bytes pass unchanged, but UTF-16 with a byte-order mark is converted to UTF-8. Other wide
 * encodings are refused. No command begins with a mark or a zero byte, so no valid script is misread.
 *
 * A CR inside a line is data. So a script whose lines end in CR alone would be one command with a long
 * value. It is refused and not split, because splitting would run a part of a real value as a command.
 */

import { type ByteString, toByteString } from '../../terminal/quoting.ts';
import { isBasicCommand } from './commands/table.ts';

/** The rest of the script cannot be read. */
export interface Unreadable {
  readonly reason: string;
}

const HEAD_BYTES = 4;
const ADVICE = 'save it as UTF-8';
const CR_ALONE =
  'lines that end in CR alone were not run; save the script with LF or CRLF line ends, ' +
  'or write a CR in a value as "\\r"';

/** Without their LF; the last line needs none. */
export async function* linesOf(
  input: AsyncIterable<Buffer>,
): AsyncGenerator<ByteString | Unreadable> {
  let rest = '';
  for await (const text of decoded(input)) {
    if (typeof text !== 'string') return yield text;
    // Only the new text is searched: a long value comes in many chunks.
    const lines = text.split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop()!;
    yield* lines;
  }
  if (hasCommandAfterCr(rest) || /\r[^\r]+\r+$/.test(rest)) yield { reason: CR_ALONE };
  else if (rest !== '') yield rest;
}

export function hasCommandAfterCr(line: ByteString): boolean {
  if (!line.includes('\r')) return false;
  for (const [, word] of line.matchAll(/\r[ \t]*([a-z]+)(?![^ \t\r])/gi)) {
    if (isBasicCommand(word!)) return true;
  }
  return false;
}

/** Null: the input has ended. */
type Decode = (chunk: Buffer | null) => ByteString | Unreadable;

async function* decoded(input: AsyncIterable<Buffer>): AsyncGenerator<ByteString | Unreadable> {
  let head = Buffer.alloc(0);
  let decode: Decode | null = null;
  for await (const chunk of input) {
    if (decode !== null) {
      yield decode(chunk);
      continue;
    }
    head = Buffer.concat([head, chunk]);
    if (head.length < HEAD_BYTES && !head.includes('\n')) continue;
    decode = decoderFor(head);
    yield decode(head);
  }
  yield decode === null ? decoderFor(head)(head) : decode(null);
}

function decoderFor(head: Buffer): Decode {
  const mark = head.toString('hex', 0, HEAD_BYTES);
  if (mark === 'fffe0000' || mark === '0000feff') return refuse('is UTF-32');
  if (mark.startsWith('fffe')) return utf16('utf-16le');
  if (mark.startsWith('feff')) return utf16('utf-16be');
  if (head[0] === 0 || head[1] === 0) {
    return refuse('looks like UTF-16 or UTF-32 without a byte-order mark');
  }
  return (chunk) => chunk?.toString('latin1') ?? '';
}

function refuse(cause: string): Decode {
  return () => ({ reason: `the script ${cause}; ${ADVICE}` });
}

function utf16(encoding: 'utf-16le' | 'utf-16be'): Decode {
  const decoder = new TextDecoder(encoding, { fatal: true });
  return (chunk) => {
    try {
      return toByteString(
        chunk === null ? decoder.decode() : decoder.decode(chunk, { stream: true }),
      );
    } catch {
      return { reason: `the rest of the script is not valid UTF-16 and was not run; ${ADVICE}` };
    }
  };
}
