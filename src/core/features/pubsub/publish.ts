/** PUBLISH changes no key. It goes through the log so that every node gets the message. */
import { CHANGES, COMMAND, commands, NO_KEY, type Run } from '../../commands/row.ts';
import { UNCOUNTED } from './subscriber-counts.ts';

/** With this limit and that on patterns, matching one channel against one pattern is a short slice. */
export const CHANNEL_BYTES_MAX = 8192;
export const LONG_CHANNEL = `ERR a channel's name cannot be longer than ${CHANNEL_BYTES_MAX} bytes`;

/** These keep the messages of one request far below what a node can queue. */
const MESSAGE_WORK = 512;
const WORK_PER_BYTE = 4;

/** A message whose transaction has committed. */
export interface Published {
  readonly isShard: boolean;
  readonly channel: Uint8Array;
  readonly payload: Uint8Array;
  /** Only in a keyspace notification: the key that a subscriber must be allowed to read. */
  readonly about: { readonly database: number; readonly key: Uint8Array } | null;
  /** The node itself announces a new master. A subscriber without a login gets no other message. */
  readonly isAnnouncement?: true;
}

/** Where a store puts the messages of the requests that it has committed. */
export interface MessageTarget {
  push(message: Published): void;
}

/** The memory of a message, without its bytes. */
export const MESSAGE_BYTES = 384;

export const memoryOfMessage = ({ channel, payload }: Published): number =>
  MESSAGE_BYTES + channel.length + payload.length;

/** Replicas do not know the subscribers. Outside a script, the client's node replaces the 0 with their number. */
const publish =
  (isShard: boolean): Run =>
  (args, keys, out) => {
    if (args.bytes[1]! > CHANNEL_BYTES_MAX) {
      out.error(LONG_CHANNEL);
      return;
    }
    const receivers = keys.receivers(args, isShard);
    if (receivers === null) {
      out.error(UNCOUNTED);
      return;
    }
    const work = MESSAGE_WORK + WORK_PER_BYTE * (args.bytes[1]! + args.bytes[2]!);
    if (keys.charge(work)) keys.publish(args, isShard);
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
