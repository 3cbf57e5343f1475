/** One watch on a connection of its own, for `kv watch` and the HTTP API. */
import { type Failure, isErrorCode } from '../base/errors.ts';
import { encodeCommands, type RespReply, textOf } from '../core/protocol/resp/client.ts';
import {
  type WatchNews,
  type WatchOptions,
  WatchReader,
  watchIdOf,
  watchWords,
} from '../core/protocol/resp/watch-pushes.ts';
import { readRefusal } from './refusals.ts';
import type { RespConnection } from './resp-connection.ts';

/** A node sends progress every second, and says within 5 s why it cannot. */
const SILENCE_MS_MAX = 7000;
const RESUMED: readonly string[] = ['UNAVAILABLE', 'NO_LEADER', 'OVERLOADED'];

export type WatchStep = Exclude<WatchNews, { kind: 'end' }>;

/** Whether another attempt with the same cursor may succeed. */
export const isResumable = ({ code }: Failure): boolean => RESUMED.includes(code);

/**
 * Returns why the watch has ended. The node holds further changes back until `take` resolves.
 * `other` gets what is not of the watch, such as the replies to commands that the caller writes.
 */
export async function watchOn(
  connection: RespConnection,
  options: WatchOptions & { readonly database: number },
  take: (steps: readonly WatchStep[]) => void | Promise<void>,
  other: (reply: RespReply) => void = () => {},
): Promise<Failure> {
  const select = options.database === 0 ? [] : [['SELECT', `${options.database}`]];
  connection.write(encodeCommands([['HELLO', '3'], ...select, watchWords('w', options)]));
  const reader = new WatchReader();
  for (;;) {
    const replies = await connection.readSome(SILENCE_MS_MAX);
    if (replies.length === 0) return { code: 'UNAVAILABLE', detail: connection.lostBecause! };
    for (const reply of replies) if (watchIdOf(reply) === null) other(reply);
    const refused = replies.find(({ kind }) => kind === '-');
    if (refused !== undefined) return refusalIn(refused);
    const news = replies.flatMap((reply) => (watchIdOf(reply) === null ? [] : reader.read(reply)));
    const steps = news.filter((each) => each.kind !== 'end');
    if (steps.length > 0) await take(steps);
    const end = news.find((each) => each.kind === 'end');
    if (end === undefined) continue;
    return { code: isErrorCode(end.code) ? end.code : 'UNAVAILABLE', detail: end.detail };
  }
}

function refusalIn(reply: RespReply): Failure {
  const { code, detail } = readRefusal(textOf(reply)!);
  // After CLUSTERDOWN and its like, the detail begins with the exact code.
  const exact = code === 'UNAVAILABLE' ? readRefusal(detail) : { code, detail };
  if (isErrorCode(exact.code)) return { code: exact.code, detail: exact.detail };
  return { code: isErrorCode(code) ? code : 'MALFORMED', detail };
}
