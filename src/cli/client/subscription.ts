/**
 * SUBSCRIBE and its relatives, on a connection of their own.
 *
 * It never reconnects, because that would hide the messages that were missed meanwhile.
 */
import { CommandError } from '../../client/access.ts';
import type { Connector } from '../../client/connector.ts';
import { ConnectionLost, type RespConnection } from '../../client/resp-connection.ts';
import { accessErrorOf } from '../../client/resp-login.ts';
import { encodeCommands, type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import { printable } from '../../terminal/quoting.ts';
import type { Subscribe } from './commands/command.ts';
import { type Message, type Refused, refused } from './reply.ts';

/** The answers show that a quiet node is still there. */
const PING_EVERY_MS = 5000;
const PING = encodeCommands([['PING']]);

export interface Listener {
  /** Ends the subscription, or the wait of a blocking command. */
  readonly signal: AbortSignal;
  /** A blocking command has found nothing so far. */
  waiting(): void;
  /** Gets a sentence, once every message from now on will arrive. */
  subscribed(text: string): void;
  /** The node holds further messages back until this resolves. */
  received(messages: readonly Message[]): void | Promise<void>;
}

/** Null: the listener has ended it. */
export async function subscribe(
  connector: Connector,
  action: Subscribe,
  listener: Listener,
): Promise<Refused | null> {
  const connection = await connector.openResp().catch(refusalOfLoss);
  if ('kind' in connection) return connection;
  const { signal } = listener;
  const close = (): void => connection.close();
  const pinging = setInterval(() => connection.write(PING), PING_EVERY_MS);
  signal.addEventListener('abort', close);
  try {
    const failure = signal.aborted ? null : await follow(connection, action, listener);
    return signal.aborted ? null : failure;
  } finally {
    signal.removeEventListener('abort', close);
    clearInterval(pinging);
    close();
  }
}

async function follow(
  connection: RespConnection,
  { command, names }: Subscribe,
  listener: Listener,
): Promise<Refused> {
  connection.write(encodeCommands([[command, ...names]]));
  let unconfirmed = names.length;
  for (;;) {
    const replies = await connection.readSome(2 * PING_EVERY_MS);
    if (replies.length === 0) {
      const cause = `the subscription has ended: ${connection.lostBecause}`;
      return refused('UNAVAILABLE', `${cause}; later messages were not received`);
    }
    const wasConfirmed = unconfirmed === 0;
    unconfirmed -= replies.filter((reply) => kindOf(reply) === command.toLowerCase()).length;
    if (!wasConfirmed && unconfirmed === 0) {
      listener.subscribed(`subscribed to ${names.map(printable).join(', ')}`);
    }
    const messages = replies.filter((reply) => kindOf(reply).endsWith('message')).map(messageOf);
    if (messages.length > 0) await listener.received(messages);
    const error = replies.find(({ kind }) => kind === '-');
    if (error !== undefined) return refusalIn(error);
  }
}

const kindOf = ({ items: [first] }: RespReply): string => (first && textOf(first)) ?? '';

function messageOf({ items }: RespReply): Message {
  const [value, channel, pattern = null] = items
    .slice(1)
    .map((item) => item.value!)
    .reverse();
  return { kind: 'message', channel: channel!, pattern, value: value! };
}

export function refusalIn(error: RespReply): Refused {
  const denial = accessErrorOf(error);
  if (denial !== null) return refused(denial.code, denial.detail);
  const [code, ...words] = Buffer.from(error.value!).toString().split(' ');
  const kind = code === 'UNCERTAIN' ? code : 'UNAVAILABLE';
  return { ...refused(kind, words.join(' ')), code: code! };
}

/** The reply for a connection that could not be opened, or was lost. Any other error is thrown again. */
export function refusalOfLoss(error: unknown): Refused {
  if (error instanceof CommandError) return refused(error.code, error.detail);
  if (error instanceof ConnectionLost) return refused('UNAVAILABLE', error.message);
  throw error;
}
