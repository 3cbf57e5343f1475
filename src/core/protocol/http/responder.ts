/** The text of one response of the gateway, on its way to a connection of either version of HTTP. */
import { asciiBytes } from '../../../base/text.ts';
import { ByteQueue } from './bytes.ts';
import type { Response, ResponseHead } from './responses.ts';
import type { HttpState } from './state.ts';

/** What differs between the versions of HTTP. */
export interface Framing {
  /** A body of unknown length is sent in HTTP/1.1's chunks. */
  readonly isChunked: boolean;
  /** Begins the response, and returns the text that precedes its body. A stream's length is null. */
  beginResponse(head: ResponseHead, length: number | null): string;
  /** So many bytes of text go to the output next. */
  beginData(size: number): void;
  /** The response has new output. */
  wake(): void;
}

const SUCCESS = { status: 200, type: 'json' } as const;

export class Responder {
  readonly framing: Framing;
  hasHead = false;
  readonly #http: HttpState;
  #text = new ByteQueue();

  constructor(http: HttpState, framing: Framing) {
    this.#http = http;
    this.framing = framing;
  }

  get queuedBytes(): number {
    return this.#text.bytes;
  }

  get hasOutput(): boolean {
    return this.#text.bytes > 0;
  }

  respond(response: Response): void {
    this.#begin(response, response.body.length);
    this.#add([response.body]);
  }

  /** Responds with one message, whose pieces have `size` bytes. */
  succeed(pieces: readonly Uint8Array[], size: number): void {
    this.#begin(SUCCESS, size);
    this.#add(pieces);
  }

  /** Adds a line to a stream, in one chunk. No pieces end the stream. */
  addLine(pieces: readonly (Uint8Array | string)[]): void {
    const size = pieces.reduce((sum, { length }) => sum + length, 0);
    this.#begin(SUCCESS, null);
    this.#add(this.framing.isChunked ? [`${size.toString(16)}\r\n`, ...pieces, '\r\n'] : pieces);
  }

  /** Moves at most `room` bytes to the output, and returns their number. There must be some. */
  pump(room: number): number {
    const size = Math.min(room, this.#text.bytes);
    this.framing.beginData(size);
    this.#text.moveTo(this.#http.output, size);
    this.#http.queuedBytes -= size;
    return size;
  }

  cancel(): void {
    this.#http.queuedBytes -= this.#text.bytes;
    this.#text = new ByteQueue();
  }

  #begin(head: ResponseHead, length: number | null): void {
    if (!this.hasHead) this.#add([this.framing.beginResponse(head, length)]);
    this.hasHead = true;
  }

  #add(pieces: readonly (Uint8Array | string)[]): void {
    for (const piece of pieces) {
      this.#text.push(typeof piece === 'string' ? asciiBytes(piece) : piece);
      this.#http.queuedBytes += piece.length;
    }
  }
}
