/** PUBLISH changes no key. It goes through the log so that every node gets the message. */

import { CHANNEL_BYTES_MAX } from '../../access/channels.ts';
import { SINCE } from '../../capabilities.ts';
import { CHANGES, COMMAND, commands, NO_KEY, type Run } from '../../commands/row.ts';
import { storeOf } from '../../engine/transactions/call.ts';
import { receiversOf } from './in-scripts.ts';
import { UNCOUNTED } from './subscriber-counts.ts';

export const LONG_CHANNEL = `ERR a channel's name cannot be longer than ${CHANNEL_BYTES_MAX} bytes`;

/** These keep the messages of one request far below what a node can queue. */
const MESSAGE_WORK = 512;
const WORK_PER_BYTE = 4;
/** One message counts at most this share of the request's limit. So a request can have three of any size. */
const SHARE_MAX = 0.26;

/** Replicas do not know the subscribers. Outside a script, the client's node replaces the 0 with their number. */
const publish =
  (isShard: boolean): Run =>
  (args, keys, out) => {
    if (args.bytes[1]! > CHANNEL_BYTES_MAX) return out.error(LONG_CHANNEL);
    const receivers = keys.isInScript ? receiversOf(storeOf(keys), args.view(1), isShard) : 0;
    if (receivers === null) return out.error(UNCOUNTED);
    const work = MESSAGE_WORK + WORK_PER_BYTE * (args.bytes[1]! + args.bytes[2]!);
    const workMax = keys.level < SINCE.largeValues ? work : storeOf(keys).workBytesMax * SHARE_MAX;
    if (keys.charge(work < workMax ? work : workMax | 0)) keys.publish(args, isShard);
    out.integer(receivers);
  };

const PUBLISHES = CHANGES | COMMAND.PUBLISHES;

// biome-ignore format: a table
export const PUBLISH_COMMANDS = commands('pubsub', 4, [
  ['PUBLISH channel message', 3, PUBLISHES, NO_KEY, publish(false),
    "Sends a message to a channel's subscribers on all nodes"],
  ['SPUBLISH shardchannel message', 3, PUBLISHES, NO_KEY, publish(true),
    "Sends a message to a shard channel's subscribers on all nodes", { isSharded: true }],
]);
