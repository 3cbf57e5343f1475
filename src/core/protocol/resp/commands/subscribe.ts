/** SUBSCRIBE, its relatives and PUBSUB. The node keeps the subscriptions (node/pubsub). */

import { Glob } from '../../../../base/glob.ts';
import { allowsName, CHANNEL_BYTES_MAX, PATTERN_BYTES_MAX } from '../../../access/channels.ts';
import type { Rights } from '../../../access/rights.ts';
import { WORK } from '../../../budget/budget.ts';
import { type Arguments, latin1Bytes } from '../../../commands/arguments.ts';
import { error, type Reply } from '../../../commands/replies.ts';
import { COMMAND, CONNECTION, LOCAL, NO_KEY, SLOW } from '../../../commands/row.ts';
import { LONG_CHANNEL } from '../../../features/pubsub/public.ts';
import {
  type Answer,
  type AnyCommand,
  inOrder,
  localCommands,
  refuse,
  wrongSubcommand,
} from '../local.ts';
import { type Change, type Reach, TOPIC, type TopicKind, writeConfirmation } from '../pubsub.ts';
import type { Server } from '../server.ts';
import type { RespState } from '../state.ts';
import { isClusterMode } from './cluster.ts';
import { isExec } from './multi.ts';

/** A list of channels is made in one slice of at most this much work. */
const LIST_WORK_MAX = 32 * 1024 * 1024;
const NAME_WORK = WORK.KEY / 4;

const LONG_PATTERN = error(`ERR a pattern cannot be longer than ${PATTERN_BYTES_MAX} bytes`);
const USERS_UNKNOWN = { code: 'UNAVAILABLE', text: null } as const;
const TOO_MANY = error('ERR there are too many channels to list. Use PUBSUB NUMSUB instead.');

/** In RESP2 a subscriber could not tell the replies of other commands from messages. */
export const isInSubscribedMode = (state: RespState): boolean =>
  state.subscriptions !== null && !state.isResp3;

/** The error for a command that this mode does not allow, or null. */
export function subscribedModeFault({ name, flags }: AnyCommand, args: Arguments): Reply | null {
  if ((flags & COMMAND.WHILE_SUBSCRIBED) !== 0) return null;
  const allowed = '(P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET';
  const word = isExec(args) ? 'EXECABORT Transaction discarded because of:' : 'ERR';
  return error(`${word} Can't execute '${name}': only ${allowed} are allowed in this context`);
}

const changing =
  (kind: TopicKind, isAdding: boolean): Answer =>
  ({ args, server: { pubsub }, mayAskStore }, state) => {
    const names: string[] = [];
    for (let word = 1; word < args.count; word++) {
      if (kind === TOPIC.PATTERN && args.bytes[word]! > PATTERN_BYTES_MAX) return LONG_PATTERN;
      if (args.bytes[word]! > CHANNEL_BYTES_MAX) return error(LONG_CHANNEL);
      names.push(args.text(word));
    }
    const change = { kind, isAdding, names };
    if (!mayAskStore) {
      if (kind === TOPIC.SHARD && isAdding) {
        return error("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client");
      }
      return (out) => pubsub.changeNow(state, change, out);
    }
    if (!isAdding && state.subscriptions === null) return nothingToEnd(state, change);
    // The node sends the reply. It starts once the earlier replies are written.
    state.flow = 'blocked';
    return () => pubsub.change(state, change);
  };

function nothingToEnd(state: RespState, change: Change): Reply {
  // CLIENT REPLY does not turn pushes off.
  state.isSilent = false;
  return (out) => {
    if (change.names.length === 0) writeConfirmation(out, change, null, null);
    for (const name of change.names) writeConfirmation(out, change, name, null);
  };
}

/** The names in any of the maps that match, and that the user may see. Null: too much work. */
function findNames(
  maps: readonly ReadonlyMap<string, unknown>[],
  glob: Glob | null,
  rights: Rights,
): Set<string> | null {
  const found = new Set<string>();
  let work = 0;
  for (const map of maps) {
    for (const name of map.keys()) {
      const isMatch = glob?.matches(latin1Bytes(name), 0, name.length) ?? true;
      if (isMatch && allowsName(rights, name, false)) found.add(name);
      work += NAME_WORK + WORK.STEP * (name.length + (glob?.takeSteps() ?? 0));
      if (work > LIST_WORK_MAX) return null;
    }
  }
  return found;
}

/**
 * A client of Redis Cluster adds up the answers of all nodes, and need not say what it is. So in cluster
 * mode a node answers for its own subscribers, as one of Redis does.
 */
const reachOf = (server: Server): Reach => (isClusterMode(server) ? 'node' : 'cluster');

const channels =
  (kind: TopicKind): Answer =>
  (call, state) => {
    const { args, server } = call;
    const { login } = state;
    const reach = reachOf(server);
    if (args.count > 3) return wrongSubcommand(args, 'PUBSUB');
    if (args.count === 3 && args.bytes[2]! > PATTERN_BYTES_MAX) return LONG_PATTERN;
    if (!call.accessControl.users.isKnown) return refuse(call, USERS_UNKNOWN);
    const glob = args.count === 3 ? new Glob(args.view(2)) : null;
    // In Redis, even `*` does not match the empty channel.
    const hidesEmpty = args.count === 3 && args.bytes[2]! > 0;
    return inOrder(call, (out, rows) => {
      const names = findNames(server.pubsub.names(kind, reach), glob, login.rights);
      if (names === null) return TOO_MANY(out, rows);
      if (hidesEmpty) names.delete('');
      out.array(names.size);
      for (const name of [...names].sort()) out.string(name);
    });
  };

const numsub =
  (kind: TopicKind): Answer =>
  (call, state) => {
    const { args, server, accessControl } = call;
    const { login } = state;
    const reach = reachOf(server);
    if (!accessControl.users.isKnown) return refuse(call, USERS_UNKNOWN);
    const names: string[] = [];
    for (let word = 2; word < args.count; word++) {
      if (args.bytes[word]! > CHANNEL_BYTES_MAX) return error(LONG_CHANNEL);
      names.push(args.text(word));
    }
    return (out) => {
      out.array(2 * names.length);
      for (const name of names) {
        out.string(name);
        const isCounted = allowsName(login.rights, name, false);
        out.integer(isCounted ? server.pubsub.countSubscribers(kind, name, reach) : 0);
      }
    };
  };

const numpat: Answer = (call) => {
  const { pubsub } = call.server;
  const reach = reachOf(call.server);
  return inOrder(call, (out) => {
    const patterns = new Set<string>();
    for (const map of pubsub.names(TOPIC.PATTERN, reach))
      for (const name of map.keys()) patterns.add(name);
    out.integer(patterns.size);
  });
};

const { CHANNEL, PATTERN, SHARD } = TOPIC;

const CHANGING = CONNECTION | COMMAND.WHILE_SUBSCRIBED;

// biome-ignore format: a table
export const SUBSCRIBE_COMMANDS = localCommands('pubsub', [
  ['SUBSCRIBE channel [channel ...]', -2, CHANGING, NO_KEY, changing(CHANNEL, true),
    'Subscribes to channels', { scope: 'channels', findsMaster: true }],
  ['PSUBSCRIBE pattern [pattern ...]', -2, CHANGING, NO_KEY, changing(PATTERN, true),
    'Subscribes to the channels that match patterns', { scope: 'patterns', findsMaster: true }],
  ['SSUBSCRIBE shardchannel [shardchannel ...]', -2, CHANGING, NO_KEY, changing(SHARD, true),
    'Subscribes to shard channels', { scope: 'channels' }],
  ['UNSUBSCRIBE [channel ...]', -1, CHANGING, NO_KEY, changing(CHANNEL, false),
    'Ends subscriptions to channels, by default all', { findsMaster: true }],
  ['PUNSUBSCRIBE [pattern ...]', -1, CHANGING, NO_KEY, changing(PATTERN, false),
    'Ends subscriptions to patterns, by default all', { findsMaster: true }],
  ['SUNSUBSCRIBE [shardchannel ...]', -1, CHANGING, NO_KEY, changing(SHARD, false),
    'Ends subscriptions to shard channels, by default all'],
  ['PUBSUB|CHANNELS [pattern]', -2, LOCAL | SLOW, NO_KEY, channels(CHANNEL),
    'Lists the channels that have subscribers on any node'],
  ['PUBSUB|NUMSUB [channel ...]', -2, LOCAL, NO_KEY, numsub(CHANNEL),
    "Counts channels' subscribers on all nodes"],
  ['PUBSUB|NUMPAT', 2, LOCAL | SLOW, NO_KEY, numpat, 'Counts the patterns that have subscribers'],
  ['PUBSUB|SHARDCHANNELS [pattern]', -2, LOCAL | SLOW, NO_KEY, channels(SHARD),
    'Lists the shard channels that have subscribers on any node'],
  ['PUBSUB|SHARDNUMSUB [shardchannel ...]', -2, LOCAL, NO_KEY, numsub(SHARD),
    "Counts shard channels' subscribers on all nodes"],
]);
