/** How the loads of this folder send their commands. */
import type { RespConnection } from '../../src/client/resp-connection.ts';
import { type RespReply, textOf, type Word } from '../../src/core/protocol/resp/client.ts';
import { addressOf, connect, type Server } from '../driver/contestant.ts';
import { NATIVE } from '../driver/nodes.ts';

/** The default quota is too small for the full sizes. */
export const SERVE_FLAGS = [...NATIVE, '--quota', '16GiB'];

const PIPELINE = 200;

export const open = (server: Server, cleanup: AsyncDisposableStack): RespConnection =>
  cleanup.adopt(connect(addressOf(server)), (connection) => connection.close());

/** Rejects if a reply is an error. */
export async function send(
  connection: RespConnection,
  commands: readonly Word[][],
): Promise<RespReply[]> {
  const replies = await connection.pipeline(commands);
  const error = replies.find(({ kind }) => kind === '-');
  if (error !== undefined) throw new Error(`${commands[0]![0]} failed: ${textOf(error)}`);
  return replies;
}

/** Sends one command for each number below `count`. */
export async function fillWith(server: Server, count: number, wordsOf: (n: number) => Word[]) {
  await using cleanup = new AsyncDisposableStack();
  const connection = open(server, cleanup);
  for (let from = 0; from < count; from += PIPELINE) {
    const length = Math.min(PIPELINE, count - from);
    await send(
      connection,
      Array.from({ length }, (_, n) => wordsOf(from + n)),
    );
  }
}
