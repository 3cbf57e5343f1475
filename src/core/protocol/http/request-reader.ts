/**
 * Reads one request of HTTP/1.1 at a time (RFC 9112).
 *
 *   head ──► body ─────────────────────────────► whole
 *     └────► size ──► chunk ──► chunk-end ──┐      ▲
 *             ▲ └──0──► trailers ───────────│──────┘
 *             └─────────────────────────────┘
 *
 * It is strict about lengths, so that a proxy in front cannot see other requests than the node.
 */
import { emptyGather, gatherUpTo, newGather, takeGathered } from '../gather.ts';
import { latin1Text } from './bytes.ts';
import { meaningOf, RequestHead } from './headers.ts';
import { bodyBytesMaxOf, HEADER_BYTES_MAX, type MessageLimit } from './limits.ts';

export interface HttpFault {
  readonly status: number;
  readonly text: string;
}

const BROKEN = { status: 400, text: 'the request is not valid HTTP/1.1' };
const LONG_HEAD = { status: 431, text: `the headers have more than ${HEADER_BYTES_MAX} bytes` };
export const LONG_BODY = { status: 413, text: 'etcdserver: request is too large' };
const FROM_PAGE = { status: 403, text: 'web pages may not call etcd' };

type Phase = 'head' | 'body' | 'size' | 'chunk' | 'chunk-end' | 'trailers' | 'whole';

export class RequestReader {
  readonly head = new RequestHead();
  readonly body = newGather();
  phase: Phase = 'head';
  fault: HttpFault | null = null;
  /** HTTP/1.0 has no chunks, and closes after each response. */
  isOld = false;
  isLast = false;
  readonly #line = newGather();
  /** Of the head, or of all that stands between two chunks. */
  #lineBytes = 0;
  #length: number | null = null;
  #isChunked = false;
  /** The body's size at the end of the present chunk. */
  #wanted = 0;
  readonly #limit: MessageLimit;

  constructor(limit: MessageLimit) {
    this.#limit = limit;
  }

  /** Reads one line or one piece of the body. Returns the next offset. */
  step(bytes: Uint8Array, from: number): number {
    if (this.phase === 'body' || this.phase === 'chunk') {
      const at = this.#takeBody(bytes, from);
      if (this.body.used === this.#wanted)
        this.phase = this.phase === 'body' ? 'whole' : 'chunk-end';
      return at;
    }
    const found = bytes.indexOf(0x0a, from);
    const end = found < 0 ? bytes.length : found + 1;
    this.#lineBytes += end - from;
    if (this.#lineBytes > HEADER_BYTES_MAX) {
      this.fault = LONG_HEAD;
      return end;
    }
    const line = this.#line;
    gatherUpTo(line, HEADER_BYTES_MAX, bytes.subarray(from, end), 0);
    if (found < 0) return end;
    const isEnded = line.used >= 2 && line.bytes[line.used - 2] === 0x0d;
    this.fault = isEnded ? this.#takeLine(latin1Text(line.bytes, 0, line.used - 2)) : BROKEN;
    emptyGather(line);
    return end;
  }

  /** Returns the body of a whole request. `head` stays until `next`. */
  takeBody(): Uint8Array {
    return takeGathered(this.body);
  }

  next(): void {
    this.head.clear();
    this.phase = 'head';
    this.#lineBytes = 0;
    this.#length = null;
    this.#isChunked = false;
  }

  /** The buffer may double beyond a chunk, or many small chunks would each copy it. */
  #takeBody(bytes: Uint8Array, from: number): number {
    const piece = bytes.subarray(from, from + this.#wanted - this.body.used);
    return (
      from +
      gatherUpTo(
        this.body,
        this.#length ?? Math.max(this.#wanted, bodyBytesMaxOf(this.#limit)),
        piece,
        0,
      )
    );
  }

  #takeLine(line: string): HttpFault | null {
    if (this.phase === 'size') return this.#takeSize(line);
    if (this.phase === 'chunk-end') {
      this.phase = 'size';
      return line === '' ? null : BROKEN;
    }
    if (this.phase === 'trailers') {
      if (line === '') this.phase = 'whole';
      return null;
    }
    if (this.head.verb === '') return line === '' ? null : this.#takeFirstLine(line);
    return line === '' ? this.#endHead() : this.#takeHeader(line);
  }

  #takeFirstLine(line: string): HttpFault | null {
    const match = /^([A-Z]+) (\/[^ ]*) HTTP\/1\.([01])$/.exec(line);
    if (match === null) return BROKEN;
    this.head.verb = match[1]!;
    this.head.path = match[2]!;
    this.isLast = this.isOld = match[3] === '0';
    return null;
  }

  #takeHeader(line: string): HttpFault | null {
    const colon = line.indexOf(':');
    const name = line.slice(0, Math.max(colon, 0)).toLowerCase();
    const value = line.slice(colon + 1).trim();
    if (!/^[!#-'*+.^-z|~\d-]+$/.test(name)) return BROKEN;
    if (name === 'content-length' || name === 'transfer-encoding') {
      if (this.#length !== null || this.#isChunked) return BROKEN;
      if (name === 'transfer-encoding') this.#isChunked = value.toLowerCase() === 'chunked';
      else if (/^\d+$/.test(value)) this.#length = Number(value);
      return this.#length !== null || this.#isChunked ? null : BROKEN;
    }
    if (name === 'connection') this.isLast ||= /\bclose\b/i.test(value);
    else this.head.note(meaningOf(name), value);
    return null;
  }

  #endHead(): HttpFault | null {
    if (this.head.isFromPage) return FROM_PAGE;
    this.#wanted = this.#length ?? 0;
    if (this.#wanted > bodyBytesMaxOf(this.#limit)) return LONG_BODY;
    this.#lineBytes = 0;
    this.phase = this.#isChunked ? 'size' : this.#wanted > 0 ? 'body' : 'whole';
    return null;
  }

  #takeSize(line: string): HttpFault | null {
    const digits = /^([\da-f]{1,8})(?:;|$)/i.exec(line)?.[1];
    if (digits === undefined) return BROKEN;
    const size = Number.parseInt(digits, 16);
    this.#wanted += size;
    this.#lineBytes = 0;
    this.phase = size === 0 ? 'trailers' : 'chunk';
    return this.#wanted > bodyBytesMaxOf(this.#limit) ? LONG_BODY : null;
  }
}
