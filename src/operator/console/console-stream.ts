/** The response to a line that subscribes or waits: one JSON object a line, until the caller hangs up. */
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { errorBody, type Headers, STREAM_HEADERS } from '../http/answer.ts';
import type { Caller } from '../http/callers.ts';
import type { ConsoleOutput, ConsoleReply } from './types.ts';

const CHECK_EVERY_MS = 1000;
/** An empty line this often keeps the node and proxies from closing a quiet stream. */
const CHECKS_PER_LINE = 15;
const HEADERS: Headers = { ...STREAM_HEADERS, 'content-type': 'application/x-ndjson' };

export class ConsoleStream {
  readonly #response: ServerResponse;
  readonly #caller: Caller;
  readonly #session: string;
  readonly #opened: () => void;
  readonly #stop = new AbortController();
  readonly signal = this.#stop.signal;

  /** `opened` is called at the first line: the session can then run other commands. */
  constructor(response: ServerResponse, caller: Caller, session: string, opened: () => void) {
    this.#opened = opened;
    this.#response = response;
    this.#caller = caller;
    this.#session = session;
    response.once('close', () => this.#stop.abort());
  }

  get isOpen(): boolean {
    return this.#response.headersSent;
  }

  /** Resolves when the reader can take more. */
  async write(output: ConsoleOutput): Promise<void> {
    const { signal } = this;
    if (signal.aborted) return;
    if (!this.isOpen) this.#open();
    if (this.#response.write(this.#lineOf(output))) return;
    await once(this.#response, 'drain', { signal }).catch(() => {});
  }

  /** `last` is the awaited reply, or says why the subscription has ended. */
  end(last: ConsoleOutput): void {
    const { reason } = this.signal;
    const isCut = typeof reason === 'string' && (last.text === '' || last.isError);
    const output = isCut ? { ...last, ...failed(reason) } : last;
    this.#response.end(this.#lineOf(output));
    this.#stop.abort();
  }

  stop(code: 'AUTH_REQUIRED' | 'UNAVAILABLE'): void {
    this.#stop.abort(code);
  }

  #open(): void {
    this.#response.writeHead(200, HEADERS);
    this.#opened();
    let checks = 0;
    const timer = setInterval(() => {
      if (!this.#caller.isValid()) this.stop('AUTH_REQUIRED');
      else if (++checks % CHECKS_PER_LINE === 0) this.#response.write('\n');
    }, CHECK_EVERY_MS);
    // The server keeps a half-closed connection, so `close` does not show that a caller has hung up.
    const { socket } = this.#response.req;
    const hangUp = (): void => this.#stop.abort();
    socket.once('end', hangUp);
    this.signal.addEventListener('abort', () => {
      clearInterval(timer);
      socket.off('end', hangUp);
    });
    if (socket.readableEnded) hangUp();
  }

  #lineOf(output: ConsoleOutput): string {
    return `${JSON.stringify({ ...output, session: this.#session } satisfies ConsoleReply)}\n`;
  }
}

function failed(reason: string): Omit<ConsoleOutput, 'prompt'> {
  const { code, detail, remedy } =
    reason === 'AUTH_REQUIRED'
      ? errorBody(reason, 'the login has ended, and with it the command')
      : errorBody('UNAVAILABLE', 'the node stops, and the command has ended');
  return { text: `${code} ${detail}`, isError: true, remedy };
}
