/** PUBSUB and the reply of PUBLISH in a script, from the counts that its request has brought. */

import { Glob } from '../../../base/glob.ts';
import { allowsName, PATTERN_BYTES_MAX } from '../../access/channels.ts';
import { WORK } from '../../budget/budget.ts';
import { type Arguments, latin1, latin1Bytes } from '../../commands/arguments.ts';
import { badSubcommand, error, literal, type Reply } from '../../commands/replies.ts';
import type { StoreState } from '../../engine/state.ts';
import { COUNTED, decodeCounts, SubscriberCounts, UNCOUNTED } from './subscriber-counts.ts';

type Translate = (call: { readonly args: Arguments; readonly state: StoreState }) => Reply;

const NOBODY = new SubscriberCounts(true);
const LONG_PATTERN = error(`ERR a pattern cannot be longer than ${PATTERN_BYTES_MAX} bytes`);

/** By the bytes of a running request, so that its scripts decode them only once. */
const DECODED = new WeakMap<Uint8Array, SubscriberCounts>();

function countsOf({ scratch }: StoreState): SubscriberCounts {
  const bytes = scratch.transaction.progress.subscribers;
  if (bytes === null) return NOBODY;
  if (!DECODED.has(bytes)) DECODED.set(bytes, decodeCounts(bytes));
  return DECODED.get(bytes)!;
}

/** As in PUBSUB outside a script, a user learns nothing about the channels that it may not use. */
const maySee = ({ scratch }: StoreState, name: string): boolean =>
  allowsName(scratch.transaction.list.rights, name, false);

function matches({ budget }: StoreState, pattern: Uint8Array, channel: Uint8Array): boolean {
  // In Redis, even `*` does not match the empty channel.
  if (channel.length === 0) return pattern.length === 0;
  const glob = new Glob(pattern);
  const isMatch = glob.matches(channel, 0, channel.length);
  budget.spent += WORK.KEY + WORK.STEP * (pattern.length + glob.takeSteps());
  return isMatch;
}

/** The subscribers that a message reaches. Null: they were not counted. */
export function receiversOf(
  state: StoreState,
  channel: Uint8Array,
  isShard: boolean,
): number | null {
  const counts = countsOf(state);
  if (counts === NOBODY) return 0;
  const name = latin1(channel);
  let receivers = counts.countOf(isShard ? COUNTED.SHARD : COUNTED.CHANNEL, name);
  if (isShard || receivers === null) return receivers;
  for (const [pattern, count] of counts.byKind[COUNTED.PATTERN]!) {
    if (matches(state, latin1Bytes(pattern), channel)) receivers += count;
  }
  return receivers + (counts.countOf(COUNTED.MATCHES, name) ?? 0);
}

export const channels =
  (kind: number): Translate =>
  ({ args, state }) => {
    if (args.count > 3) return error(badSubcommand(args, 'PUBSUB'));
    const { isComplete, byKind } = countsOf(state);
    if (!isComplete) return error(UNCOUNTED);
    const all = [...byKind[kind]!.keys()];
    const pattern = args.count === 3 ? args.view(2) : null;
    if (all.length > 0 && pattern !== null && pattern.length > PATTERN_BYTES_MAX)
      return LONG_PATTERN;
    state.budget.spent += WORK.KEY * all.length;
    const names = all.filter(
      (name) =>
        maySee(state, name) && (pattern === null || matches(state, pattern, latin1Bytes(name))),
    );
    return (out) => {
      out.array(names.length);
      for (const name of names.sort()) out.string(name);
    };
  };

export const numsub =
  (kind: number): Translate =>
  ({ args, state }) => {
    const counts: number[] = [];
    for (let word = 2; word < args.count; word++) {
      const name = args.text(word);
      const count = countsOf(state).countOf(kind, name);
      if (count === null) return error(UNCOUNTED);
      counts.push(count > 0 && maySee(state, name) ? count : 0);
    }
    return (out) => {
      out.array(2 * counts.length);
      for (const [at, count] of counts.entries()) {
        out.span(args.span(2 + at));
        out.integer(count);
      }
    };
  };

export const numpat: Translate = ({ state }) => {
  const { isComplete, byKind } = countsOf(state);
  return isComplete ? literal(`:${byKind[COUNTED.PATTERN]!.size}\r\n`) : error(UNCOUNTED);
};
