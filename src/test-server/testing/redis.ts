/** A Redis client without retries, whose answers are the texts of the story. */
import { ConnectionLost, RespConnection } from '../../client/resp-connection.ts';
import { describeReplies } from '../dialects/resp.ts';
import { realImmediate } from '../host-clock.ts';

export const CLOSED = '(closed)';

export class Redis implements Disposable {
  readonly #connection: RespConnection;

  constructor(address: string) {
    const port = Number(address.split(':')[1]);
    this.#connection = new RespConnection({ host: '127.0.0.1', port }, { timeoutMs: 0 });
  }

  /** Each line has words with spaces between them. */
  async pipeline(...lines: string[]): Promise<string[]> {
    try {
      const replies = await this.#connection.pipeline(lines.map((line) => line.split(' ')));
      return replies.map(({ bytes }) => describeReplies(bytes)!);
    } catch (error) {
      if (error instanceof ConnectionLost) return [CLOSED];
      throw error;
    }
  }

  async call(line: string): Promise<string> {
    return (await this.pipeline(line))[0]!;
  }

  [Symbol.dispose](): void {
    this.#connection.close();
  }
}

/** One command on a new connection. */
export async function ask({ address }: { address: string }, line: string): Promise<string> {
  using redis = new Redis(address);
  return await redis.call(line);
}

/** Lets the event loop run until the server has done something. */
export async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await new Promise((resolve) => realImmediate(resolve));
}
