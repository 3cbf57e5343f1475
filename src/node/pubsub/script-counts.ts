/**
 * Adds the numbers of subscribers to a request whose scripts can see them (core/features/pubsub/subscriber-counts.ts).
 * As for PUBLISH, they are those of all nodes when the request arrives.
 *
 * If all channels and patterns do not fit, the request gets the channels that its scripts probably name:
 * their arguments, their strings, and a string joined with an argument. Any other is then an error.
 *
 * If a lone script's source shows all its channels, it gets only those, so that its entry in the log stays small.
 * One that might compute the name PUBSUB gets all counts if they are few, and otherwise none, which is an error too.
 */

import { CHANNEL_BYTES_MAX } from '../../core/access/channels.ts';
import { COMMAND_FLAG, encodeCommand, newCommandView, readCommand } from '../../core/command.ts';
import { type Arguments, latin1Bytes } from '../../core/commands/arguments.ts';
import { CONDITION_BYTES, CONDITION_KIND, withCondition } from '../../core/commands/payload.ts';
import { COMMAND, type Command, hasFlag } from '../../core/commands/row.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { COUNTED, ROW_HEAD_BYTES, SubscriberCounts } from '../../core/features/pubsub/public.ts';
import { TAG } from '../../core/protocol/resp/activity/activity.ts';
import { TOPIC } from '../../core/protocol/resp/pubsub.ts';
import { TX_BYTES_MAX } from '../../core/transaction.ts';
import { CATALOG_GROUP, isCommandList, KEY_BYTES_MAX } from '../../core/types.ts';
import type { Connection } from '../clients/connection.ts';
import { type CommonView, findGroup } from '../common.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import type { Route } from '../route.ts';
import type { ChannelPart, Interest } from './script-sources.ts';
import { allTopics, countMatches } from './server.ts';
import type { Topics } from './topics.ts';
import type { CountingView } from './view.ts';

const NAMES_MAX = 4096;
const FEW_BYTES = 512;
const SCRIPT_NAMES = new Set('eval eval_ro evalsha evalsha_ro fcall fcall_ro exec'.split(' '));
const COMMAND_NAMES = ['PUBLISH', 'SPUBLISH', 'PUBSUB'];

/** Whether the request may run a script. The tag in the slot of a Redis client's request names its command. */
export function mayRunScript(
  node: CommonView,
  { protocol, slots }: Connection,
  request: RoutedRequest,
) {
  const { commands } = node.connections.out.call.activity.counts;
  const { name } = commands[slots.tag[slots.at(request.slot)]! & TAG.NUMBER]!;
  return isCommandList(request.operation) && (protocol.resp === null || SCRIPT_NAMES.has(name));
}

/** `request` has commands as their words. Returns it with the counts, or as it is. If they do not fit, it is refused and the result is null. */
export function withSubscriberCounts(
  node: CountingView,
  route: Route,
  request: RoutedRequest,
): RoutedRequest | null {
  const store = (route.replica ?? findGroup(node, CATALOG_GROUP))?.store;
  if (!store?.settings) return request;
  const all = allTopics(node);
  const counts = all.length === 0 ? null : countsFor(node, store, request, all);
  if (counts === null) return request;
  const { source, at, bytes } = request;
  const key = counts.encode();
  const head = newCommandView();
  readCommand(source, at, at + bytes, head);
  const payload = source.subarray(head.valueAt, head.valueAt + head.valueBytes);
  const condition = { database: 0, kind: CONDITION_KIND.SUBSCRIBERS, revision: 0, key };
  if (payload.length + CONDITION_BYTES + key.length > TX_BYTES_MAX) {
    request.requester.refuse(request.slot, 'TRANSACTION_TOO_LARGE');
    return null;
  }
  const { operation, flags, database } = head;
  const fields = (flags & COMMAND_FLAG.SESSION) === 0 ? { operation, flags, database } : head;
  const value = withCondition(payload, condition);
  const copy = encodeCommand({ ...fields, key: source.subarray(head.keyAt, head.valueAt), value });
  return { ...request, source: copy, at: 0, bytes: copy.length };
}

/** Null: none of the request's scripts sees a count. */
function countsFor(
  node: CountingView,
  store: StoreState,
  request: RoutedRequest,
  all: readonly Topics[],
): SubscriberCounts | null {
  const forEachScript = (visit: (interest: Interest, args: Arguments) => void): void => {
    const words = (command: Command, args: Arguments): void => {
      if (hasFlag(command, COMMAND.SCRIPT) && args.count >= 3)
        visit(node.pubsub.interests.of(store, command, args), args);
    };
    node.summary.visitRequest(request, { plain() {}, step() {}, words });
  };
  const found = { scripts: 0, seesCounts: false, computesName: false, namesCommand: false };
  forEachScript((interest, args) => {
    found.scripts++;
    found.seesCounts ||= interest.seesCounts;
    found.computesName ||= interest.callsByName;
    found.namesCommand ||= interest.namesCommand || (interest.callsByName && namesCommand(args));
  });
  if (!found.seesCounts && !found.computesName) return null;
  // An empty list would fail a PUBLISH, so only a request that names none may get it.
  if (!found.namesCommand) return countAll(all, FEW_BYTES) ?? new SubscriberCounts(false);

  const names = new Set<string>();
  let isShown = found.scripts === 1;
  forEachScript((interest, args) => {
    if (!interest.namesCommand && !interest.callsByName) return;
    const channels = interest.channels === null ? null : joined(interest.channels, args);
    isShown &&= channels !== null;
    for (const name of channels ?? guessed(interest, args))
      if (names.size < NAMES_MAX) names.add(name);
  });
  const shown = isShown ? countNamed(all, names) : null;
  if (shown !== null && shown.byKind[COUNTED.CHANNEL]!.size === names.size) return shown;
  return countAll(all, KEY_BYTES_MAX) ?? countNamed(all, names);
}

/** The channels that these parts make with a script's words. Null: they are too many. */
function joined(channels: readonly (readonly ChannelPart[])[], args: Arguments): string[] | null {
  if (args.count > NAMES_MAX) return null;
  const words = Array.from({ length: args.count - 3 }, (_, at) => 3 + at);
  const keys = words.splice(0, Number(args.text(2)));
  const textsOf = (part: ChannelPart): string[] => {
    if (typeof part === 'string') return [part];
    const table = part.isKey ? keys : words;
    const chosen = part.index === null ? table : table.slice(part.index - 1, part.index);
    return chosen.filter((at) => args.bytes[at]! <= CHANNEL_BYTES_MAX).map((at) => args.text(at));
  };
  const all: string[] = [];
  for (const parts of channels) {
    let names = [''];
    for (const texts of parts.map(textsOf)) {
      if (all.length + names.length * texts.length > NAMES_MAX) return null;
      names = names.flatMap((start) => texts.map((text) => start + text));
    }
    all.push(...names.filter(({ length }) => length <= CHANNEL_BYTES_MAX));
  }
  return all;
}

/** The channels that a script probably names. */
function guessed({ literals, prefixes }: Interest, args: Arguments): string[] {
  const names = [...literals];
  for (const prefix of ['', ...prefixes]) {
    for (let word = 3; word < Math.min(args.count, NAMES_MAX) && names.length < NAMES_MAX; word++) {
      if (args.bytes[word]! <= CHANNEL_BYTES_MAX) names.push(prefix + args.text(word));
    }
  }
  return names;
}

function namesCommand(args: Arguments): boolean {
  for (let word = 3; word < args.count; word++)
    if (args.oneOf(word, COMMAND_NAMES) !== null) return true;
  return false;
}

/** Adds up the counts of subscribers. Returns null if they exceed `bytesMax`. */
function countAll(all: readonly Topics[], bytesMax: number): SubscriberCounts | null {
  const counts = new SubscriberCounts(true);
  let bytes = 1;
  for (const topics of all) {
    if (topics.byKind.some(({ size }) => size * ROW_HEAD_BYTES > bytesMax)) return null;
    for (const { kind, name, count } of topics.all()) {
      // COUNTED starts with the kinds of TOPIC.
      const sums = counts.byKind[kind]!;
      if (!sums.has(name)) bytes += ROW_HEAD_BYTES + name.length;
      if (bytes > bytesMax) return null;
      sums.set(name, (sums.get(name) ?? 0) + count);
    }
  }
  return counts;
}

function countNamed(all: readonly Topics[], names: ReadonlySet<string>): SubscriberCounts {
  const counts = new SubscriberCounts(false);
  const tally = { matching: 0, receivers: 0 };
  let bytes = 1;
  for (const name of names) {
    const rowsBytes = 3 * (ROW_HEAD_BYTES + name.length);
    if (bytes + rowsBytes > KEY_BYTES_MAX) continue;
    bytes += rowsBytes;
    tally.receivers = 0;
    if (!all.every((topics) => countMatches(topics, latin1Bytes(name), tally))) break;
    for (const kind of [TOPIC.CHANNEL, TOPIC.SHARD]) {
      counts.byKind[kind]!.set(
        name,
        all.reduce((sum, it) => sum + it.countOf(kind, name), 0),
      );
    }
    if (tally.receivers > 0) counts.byKind[COUNTED.MATCHES]!.set(name, tally.receivers);
  }
  return counts;
}
