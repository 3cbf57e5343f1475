/**
 * One request's body and its response, with limits on size and time.
 *
 * 1. A body that is declared too long is refused before any of it is read. `100 Continue` is sent
 *    only when a route reads the body.
 * 2. A body must keep arriving, because its request holds a place that others wait for.
 * 3. A response may be sent while the body still arrives. Closing the socket then would reset it,
 *    and the client could lose the response. So the rest is read and dropped, for a limited time.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { pipeline, type Writable } from 'node:stream';
import type { ErrorCode } from '../../base/errors.ts';
import type { Clock } from '../../runtime/clock.ts';
import { type Answer, COMMON_HEADERS, malformed, refusal } from './answer.ts';

/** Each `PROGRESS_BYTES` of a body must arrive within this time. */
export const STALL_MS = 10_000;
export const PROGRESS_BYTES = 16 * 1024;

export interface BodyLimit {
  readonly bytesMax: number;
  /** The error for a longer body. */
  readonly code: ErrorCode;
  readonly detail: string;
}

const STALLED = refusal(
  408,
  'HTTP_TIMEOUT',
  `less than ${PROGRESS_BYTES / 1024} KiB of the body arrived in ${STALL_MS / 1000} s`,
);
const CUT_OFF = malformed('the connection closed before the end of the body');

export class Transfer {
  readonly #response: ServerResponse;
  readonly #clock: Clock;
  readonly #awaitsContinue: boolean;

  constructor(response: ServerResponse, clock: Clock, awaitsContinue: boolean) {
    this.#response = response;
    this.#clock = clock;
    this.#awaitsContinue = awaitsContinue;
  }

  /** The whole body, or the refusal to send. With `target`, the body goes there at its pace, until it closes. */
  async readBody(
    { bytesMax, code, detail }: BodyLimit,
    target: Writable | null = null,
  ): Promise<Buffer | Answer> {
    const request = this.#response.req;
    const tooLong = refusal(413, code, detail);
    if (Number(request.headers['content-length']) > bytesMax) return tooLong;
    if (this.#awaitsContinue) this.#response.writeContinue();
    return new Promise((resolve) => {
      const chunks: Buffer[] = [];
      let bytes = 0;
      let bytesWanted = PROGRESS_BYTES;
      const wait = () => this.#clock.after(STALL_MS, () => finish(STALLED));
      let cancel = wait();
      const take = (chunk: Buffer): void => {
        bytes += chunk.length;
        if (bytes > bytesMax) finish(tooLong);
        else if (bytes >= bytesWanted) {
          bytesWanted = bytes + PROGRESS_BYTES;
          cancel();
          cancel = wait();
        }
        if (target === null) chunks.push(chunk);
        else if (!target.write(chunk)) {
          cancel();
          request.pause();
        }
      };
      const drained = (): void => {
        cancel();
        cancel = wait();
        request.resume();
      };
      const ended = (): void => finish(Buffer.concat(chunks));
      const closed = (): void => finish(CUT_OFF);
      const finish = (result: Buffer | Answer): void => {
        cancel();
        request.off('data', take).off('end', ended).off('close', closed);
        target?.off('drain', drained).off('close', closed);
        resolve(result);
      };
      target?.on('drain', drained).on('close', closed);
      request.on('data', take).on('end', ended).on('close', closed);
    });
  }

  /** Node omits the body of a response to HEAD. */
  send({ status, type, body, headers, stream }: Answer): void {
    const response = this.#response;
    const request = response.req;
    const isEarly = hasBody(request) && !request.complete && !request.destroyed;
    response.writeHead(status, {
      'content-type': type,
      'content-length': Buffer.byteLength(body),
      ...COMMON_HEADERS,
      ...headers,
      ...(isEarly ? { connection: 'close' } : {}),
    });
    if (stream !== undefined && request.method !== 'HEAD') {
      // A failure closes the socket, so the client sees a body that is too short.
      pipeline(stream, response, () => {});
      return;
    }
    stream?.destroy();
    if (!isEarly) {
      response.end(body);
      return;
    }
    // The response is complete with this write. Ending it only closes the socket.
    response.write(body);
    const cancel = this.#clock.after(STALL_MS, () => response.end());
    response.on('close', cancel);
    request.on('end', () => response.end()).resume();
  }
}

const hasBody = ({ headers }: IncomingMessage): boolean =>
  'transfer-encoding' in headers || Number(headers['content-length']) > 0;
