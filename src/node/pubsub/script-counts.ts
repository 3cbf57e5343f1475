/**
 * Adds the numbers of subscribers to a request whose scripts can see them (core/commands/pubsub/subscriber-counts.ts).
 * As for PUBLISH, they are those of all nodes when the request arrives.
 *
 * If all channels and patterns do not fit, the request gets the channels that its scripts probably name:
 * their arguments, their strings, and a string joined with an argument. Any other is then an error.
 * A script that can name no others gets only those, so that its entry in the log stays small.
 */
import { SINCE } from '../../core/capabilities.ts';
import { COMMAND_FLAG, encodeCommand, newCommandView, readCommand } from '../../core/command.ts';
import { type Arguments, latin1Bytes } from '../../core/commands/arguments.ts';
import { CONDITION_BYTES, CONDITION_KIND, withCondition } from '../../core/commands/payload.ts';
import { CHANNEL_BYTES_MAX } from '../../core/commands/pubsub/publish.ts';
import {
  COUNTED,
  ROW_HEAD_BYTES,
  SubscriberCounts,
} from '../../core/commands/pubsub/subscriber-counts.ts';
import { COMMAND, type Command, hasFlag } from '../../core/commands/row.ts';
import { TAG } from '../../core/protocol/resp/activity/activity.ts';
import { TOPIC } from '../../core/protocol/resp/pubsub.ts';
import { hasCapability } from '../../core/store/databases.ts';
import type { StoreState } from '../../core/store/state.ts';
import { TX_BYTES_MAX } from '../../core/transaction.ts';
import { CATALOG_GROUP, KEY_BYTES_MAX } from '../../core/types.ts';
import { findGroup } from '../common.ts';
import type { RoutedRequest } from '../requests/batch.ts';
import type { Route } from '../route.ts';
import { allTopics, countMatches } from './server.ts';
import type { Topics } from './topics.ts';
import type { PubsubView } from './view.ts';

const NAMES_MAX = 4096;
const SCRIPT_NAMES = new Set('eval eval_ro evalsha evalsha_ro fcall fcall_ro exec'.split(' '));
const COMMAND_NAMES = ['PUBLISH', 'SPUBLISH', 'PUBSUB'];

/** Whether a Redis client's request with this tag may run a script. */
export const isScriptTag = ({ connections }: PubsubView, tag: number): boolean =>
  SCRIPT_NAMES.has(connections.out.call.activity.counts.commands[tag & TAG.NUMBER]!.name);

/** `request` has commands as their words. Returns it with the counts, or as it is. Null: they do not fit into it. */
export function withSubscriberCounts(
  node: PubsubView,
  route: Route,
  request: RoutedRequest,
): RoutedRequest | null {
  const store = (route.replica ?? findGroup(node, CATALOG_GROUP))?.store;
  if (!store?.settings || !hasCapability(store, SINCE.fullerScripts)) return request;
  const all = allTopics(node);
  const named = all.length === 0 ? null : namesOf(node, store, request);
  if (named === null) return request;
  const { source, at, bytes } = request;
  const key = countsFor(all, named, bytes).encode();
  const head = newCommandView();
  readCommand(source, at, at + bytes, head);
  const payload = source.subarray(head.valueAt, head.valueAt + head.valueBytes);
  const condition = { database: 0, kind: CONDITION_KIND.SUBSCRIBERS, revision: 0, key };
  if (payload.length + CONDITION_BYTES + key.length > TX_BYTES_MAX) return null;
  const { operation, flags, database } = head;
  const fields = (flags & COMMAND_FLAG.SESSION) === 0 ? { operation, flags, database } : head;
  const value = withCondition(payload, condition);
  const copy = encodeCommand({ ...fields, key: source.subarray(head.keyAt, head.valueAt), value });
  return { ...request, source: copy, at: 0, bytes: copy.length };
}

interface Named {
  readonly names: ReadonlySet<string>;
  /** The scripts can count no other channel. */
  readonly areAll: boolean;
}

/** The channels that the request's scripts probably name. Null: none of them sees a count. */
function namesOf(node: PubsubView, store: StoreState, request: RoutedRequest): Named | null {
  let names: Set<string> | null = null;
  let [scripts, areAll] = [0, false];
  const words = (command: Command, args: Arguments): void => {
    if (!hasFlag(command, COMMAND.SCRIPT) || args.count < 3) return;
    const interest = node.pubsub.interests.of(store, command, args);
    // Another script's PUBLISH would fail without its count, even if it ignores the reply.
    areAll = ++scripts === 1 && interest.namesChannels;
    if (!interest.seesCounts && !(interest.callsByName && namesCommand(args))) return;
    names ??= new Set();
    for (const literal of interest.literals) if (names.size < NAMES_MAX) names.add(literal);
    for (const prefix of ['', ...interest.prefixes]) {
      for (let word = 3; word < Math.min(args.count, NAMES_MAX) && names.size < NAMES_MAX; word++) {
        if (args.bytes[word]! <= CHANNEL_BYTES_MAX) names.add(prefix + args.text(word));
      }
    }
  };
  node.summary.visitRequest(request, { plain() {}, step() {}, words });
  return names === null ? null : { names, areAll };
}

function namesCommand(args: Arguments): boolean {
  for (let word = 3; word < args.count; word++)
    if (args.oneOf(word, COMMAND_NAMES) !== null) return true;
  return false;
}

function countsFor(all: readonly Topics[], named: Named, requestBytes: number): SubscriberCounts {
  const { names, areAll } = named;
  // The rows for a request's words are about twice as large as the request.
  const few = areAll
    ? (countAll(all, Math.min(2 * requestBytes, KEY_BYTES_MAX)) ?? countNamed(all, names))
    : null;
  if (few !== null && (few.isComplete || few.byKind[COUNTED.CHANNEL]!.size === names.size))
    return few;
  return countAll(all, KEY_BYTES_MAX) ?? few ?? countNamed(all, names);
}

/** Null: they do not fit. */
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
