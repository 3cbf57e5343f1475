import type { Connector } from '../../client/connector.ts';
import type { RespConnection } from '../../client/resp-connection.ts';
import { encodeCommands, type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import type { RawReply } from './connect.ts';
import { type Reply, refused, replyOfCall } from './reply.ts';
import { type Listener, refusalIn, refusalOfLoss } from './subscription.ts';

/** How long a reply that is on its way may take after the user has stopped. */
const LAST_REPLY_MS = 2000;

export interface Waiting {
  readonly words: readonly Uint8Array[];
  readonly database: number;
}

/** Null: the listener has stopped it. */
export async function wait(
  connector: Connector,
  what: Waiting,
  listener: Listener,
): Promise<Reply | null> {
  let connection: RespConnection | null = null;
  try {
    connection = await connector.openResp();
    // The command must not follow a SELECT that failed.
    const replies = await connection.pipeline([
      ['HELLO', '3'],
      ['SELECT', `${what.database}`],
    ]);
    const error = replies.find(({ kind }) => kind === '-');
    if (error !== undefined) return refusalIn(error);
    return listener.signal.aborted ? null : await replyOn(connection, what, listener);
  } catch (error) {
    return refusalOfLoss(error);
  } finally {
    connection?.close();
  }
}

async function replyOn(connection: RespConnection, { words }: Waiting, listener: Listener) {
  const { signal } = listener;
  // Closing at once would lose an element that the node has just sent.
  const stop = (): void => connection.end(LAST_REPLY_MS);
  signal.addEventListener('abort', stop);
  connection.write(encodeCommands([words]));
  listener.waiting();
  const [reply] = await connection.read(1, 0);
  signal.removeEventListener('abort', stop);
  if (reply !== undefined) return reply.kind === '-' ? refusalIn(reply) : replyOfCall(rawOf(reply));
  if (signal.aborted) return null;
  const cause = `the wait has ended: ${connection.lostBecause}`;
  return refused('UNCERTAIN', `${cause}; the command may or may not have been applied`);
}

/** In the form of the JavaScript client. */
function rawOf(reply: RespReply): RawReply {
  const { kind, value } = reply;
  const items = reply.items.map(rawOf);
  if (kind === '*') return items;
  if (kind === '%') {
    return new Map(items.flatMap((name, at) => (at % 2 === 0 ? [[name, items[at + 1]!]] : [])));
  }
  if (kind === ',') return Number(textOf(reply)!.replace('inf', 'Infinity'));
  if (kind === ':') return BigInt(textOf(reply)!);
  return value && Buffer.from(value);
}
