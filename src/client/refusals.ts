/**
 * Gives a node's error replies their stable codes, so that no tool branches on a text.
 *
 * Redis' protocol has no field for a code. core/commands/failures.ts writes the forms that are read here.
 */
import { type ErrorCode, isErrorCode } from '../base/errors.ts';
import { CLAIMED, NOT_APPLIED } from '../core/features/follow/public.ts';
import { type RespReply, textOf } from '../core/protocol/resp/client.ts';

/** The further codes are never printed. OTHER stands for a reply without a code. */
export type RefusalCode =
  ErrorCode | keyof typeof NOT_APPLIED | 'SEAL_CLAIMED' | 'NO_DATABASE' | 'OTHER';

export interface Refusal {
  readonly code: RefusalCode;
  readonly detail: string;
}

/** By a reply's first word. After UNAVAILABLE the command has not run, and a retry may succeed. */
const CODE_OF_WORD: ReadonlyMap<string, RefusalCode> = new Map([
  ['NOAUTH', 'AUTH_REQUIRED'],
  ['WRONGPASS', 'AUTH_FAILED'],
  ['NOPERM', 'FORBIDDEN'],
  ['DENIED', 'PROTECTED_MODE'],
  ['LOADING', 'UNAVAILABLE'],
  ['CLUSTERDOWN', 'UNAVAILABLE'],
  ['TRYAGAIN', 'UNAVAILABLE'],
  ['REFUSED', 'UNAVAILABLE'],
  ['NOINDEX', 'NO_INDEX'],
  ['BUILDING', 'INDEX_BUILDING'],
]);

/** Redis or a released feature level fixes these beginnings, so they cannot carry a code. */
const CODE_OF_START: readonly (readonly [string, RefusalCode])[] = [
  ['ERR unknown command', 'UNKNOWN_COMMAND'],
  ['ERR unknown subcommand', 'UNKNOWN_COMMAND'],
  ['ERR DB index', 'NO_DATABASE'],
  [NOT_APPLIED.OTHER_ATTEMPT, 'OTHER_ATTEMPT'],
  [NOT_APPLIED.REPEATED, 'REPEATED'],
  [NOT_APPLIED.EARLY, 'EARLY'],
  [CLAIMED, 'SEAL_CLAIMED'],
];

/** `text` is an error reply, or the detail of the library's COMMAND_FAILED. */
export function readRefusal(text: string): Refusal {
  const whole = text.replace(/^ERR /, '');
  const [word = ''] = whole.split(' ', 1);
  const code = CODE_OF_WORD.get(word) ?? (isErrorCode(word) ? word : null);
  if (code !== null) return { code, detail: whole.slice(word.length + 1) };
  const fixed = CODE_OF_START.find(([start]) => text.startsWith(start));
  return { code: fixed?.[1] ?? 'OTHER', detail: whole };
}

/** Null: the reply is not an error. */
export const codeOf = (reply: RespReply): RefusalCode | null =>
  reply.kind === '-' ? readRefusal(textOf(reply)!).code : null;
