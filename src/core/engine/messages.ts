/** The messages that leave the store with a commit: those of commands, and keyspace notifications. */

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
