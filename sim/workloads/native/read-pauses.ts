/** Makes a client stop reading replies now and then, while it keeps sending requests. */
import type { ClientConnection } from '../../world/net-clients.ts';
import type { Stream } from '../../world/streams.ts';

export class ReadPauses {
  readonly #stream: Stream;
  readonly #permille: number;
  /** The client reads no replies before this time. 0: it is reading. */
  #untilMs = 0;

  constructor(stream: Stream, permille: number) {
    this.#stream = stream;
    this.#permille = permille;
  }

  /** The client reads from a new connection. */
  reset(): void {
    this.#untilMs = 0;
  }

  /** Called before each request. May start or end a pause. */
  isPaused(connection: ClientConnection, nowMs: number): boolean {
    if (this.#untilMs > 0 && nowMs >= this.#untilMs) this.end(connection);
    else if (this.#untilMs === 0 && this.#stream.permille(this.#permille)) {
      this.#untilMs = nowMs + this.#stream.pick([50, 500, 2_000, 7_000]);
      connection.read(false);
    }
    return this.#untilMs > 0;
  }

  end(connection: ClientConnection): void {
    if (this.#untilMs > 0) connection.read(true);
    this.#untilMs = 0;
  }
}
