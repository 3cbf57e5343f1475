/** Reads what a blocking command waits for. The node does the waiting (node/waiters). */
import { equalRanges } from '../../../base/copy.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { readMultiPop } from '../../commands/cells/words.ts';
import { TYPE } from '../../commands/collection.ts';
import { COMMAND, hasFlag } from '../../commands/row.ts';
import { readTimeout } from '../../features/blocking/public.ts';
import { SIDES } from '../../features/lists/public.ts';
import { readRequest } from '../../features/streams/public.ts';
import { ENDS } from '../../features/zsets/public.ts';
import type { AnyCommand } from './local.ts';

export interface Wait {
  readonly command: AnyCommand;
  /** A copy of the words. */
  readonly args: Arguments;
  /** The last two are XREAD and XREADGROUP. */
  readonly kind: 'pop' | 'move' | 'read' | 'group';
  /** The TYPE of the keys, which are the words [from, to). */
  readonly type: number;
  readonly from: number;
  readonly to: number;
  /** The most that it takes. */
  readonly count: number;
  /** A pop that replies with an array of elements, and whether it takes them from a list's head. */
  readonly isMany: boolean;
  readonly isLeft: boolean;
  /** The consumer group, or empty. */
  readonly group: string;
  /** The idle time from which XREADGROUP claims pending entries, or -1. */
  readonly claimMs: number;
  /** 0: for ever. */
  readonly timeoutMs: number;
}

/** The node's side of a connection's blocking command. */
export interface Waiting {
  /** It has found nothing so far, and is sure to notice what comes. */
  readonly isBlocked: boolean;
  /** The connection is closing, or its rights have changed. */
  review(): void;
  /** False: it was unblocked before. */
  unblock(withError: boolean): boolean;
}

type Target = Omit<Wait, 'command' | 'args' | 'timeoutMs'> & { readonly timeout: number | string };

const ONE = { from: 1, count: 1, group: '', claimMs: -1, isMany: false, isLeft: false };

/**
 * Null: the command does not wait, or the store will refuse its words. A wait depends only on the
 * words, so the connection's `last` one serves again if they are the same.
 */
export function waitOf(command: AnyCommand, args: Arguments, last?: Wait): Wait | null {
  if (last !== undefined && areSameWords(last.args, args)) return last;
  const target = command.group === 'stream' ? readTarget(command, args) : popTarget(command, args);
  if (target === null || typeof target.timeout === 'string') return null;
  return { ...target, command, args: args.copy(), timeoutMs: target.timeout };
}

function areSameWords(kept: Arguments, { source, at, bytes, count }: Arguments): boolean {
  for (let word = 0; word < count && count === kept.count; word++) {
    if (bytes[word] !== kept.bytes[word]) return false;
    if (!equalRanges(source, at[word]!, kept.source, kept.at[word]!, bytes[word]!)) return false;
  }
  return count === kept.count;
}

function popTarget({ keys, group, arity, side }: AnyCommand, args: Arguments): Target | null {
  const type = group === 'list' ? TYPE.LIST : TYPE.ZSET;
  if (keys.length > 3) {
    const options = readMultiPop(args, 2, type === TYPE.LIST ? SIDES : ENDS);
    if (typeof options === 'string') return null;
    const form = { isMany: true, isLeft: args.is(options.to, 'LEFT') };
    return { ...ONE, ...options, ...form, kind: 'pop', type, timeout: readTimeout(args, 1) };
  }
  const last = args.count - 1;
  const timeout = readTimeout(args, last);
  if (arity < 0) return { ...ONE, kind: 'pop', type, to: last, timeout, isLeft: side === 'LEFT' };
  for (let word = 3; word < last; word++) if (args.oneOf(word, SIDES) === null) return null;
  return { ...ONE, kind: 'move', type, to: 2, timeout };
}

/** The first attempt finds the faults in its ids. */
function readTarget(command: AnyCommand, args: Arguments): Target | null {
  const isGroup = hasFlag(command, COMMAND.WRITES);
  const request = readRequest(args, isGroup);
  if (typeof request === 'string' || request.blockMs < 0) return null;
  return {
    ...ONE,
    kind: isGroup ? 'group' : 'read',
    type: TYPE.STREAM,
    from: request.streams,
    to: request.streams + request.keys,
    count: request.count || Number.MAX_SAFE_INTEGER,
    group: isGroup ? args.text(request.group) : '',
    claimMs: request.claimMs,
    timeout: request.blockMs,
  };
}
