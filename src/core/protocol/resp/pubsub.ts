/** What the pub/sub commands ask of the node, and the pushes that a subscriber gets. */
import type { Identity } from '../../access/users.ts';
import type { RespWriter } from '../../commands/writer.ts';

/** What a connection subscribes to. Each kind has its own names. */
export const TOPIC = { CHANNEL: 0, PATTERN: 1, SHARD: 2 } as const;
export type TopicKind = (typeof TOPIC)[keyof typeof TOPIC];
export const TOPIC_KINDS: readonly TopicKind[] = [TOPIC.CHANNEL, TOPIC.PATTERN, TOPIC.SHARD];

/** One connection's names by kind, with one character for each byte. */
export type Subscriptions = readonly ReadonlySet<string>[];

/** SUBSCRIBE, UNSUBSCRIBE or one of their relatives. */
export interface Change {
  readonly kind: TopicKind;
  readonly isAdding: boolean;
  /** Empty: all that the connection has of this kind. */
  readonly names: readonly string[];
}

/** The part of a Redis connection's state that pub/sub uses. */
export interface Listener {
  readonly connection: number;
  readonly isResp3: boolean;
  readonly login: Readonly<Pick<Identity, 'rights' | 'user' | 'proof'>>;
  /** Null: it has none. */
  subscriptions: Subscriptions | null;
}

/** Work in the units of core/budget/budget.ts. */
export interface Tally {
  /** Comparing channels with patterns. It stops at its limit. */
  matching: number;
  receivers: number;
}

/** Whose subscribers a count covers. */
export type Reach = 'cluster' | 'node';

export interface PubSub {
  /** Makes the change, sends its confirmations, and then lets the blocked connection go on. */
  change(listener: Listener, change: Change): void;
  /** Inside EXEC: makes the change at once, and writes its confirmations to `out`. */
  changeNow(listener: Listener, change: Change, out: RespWriter): void;
  /** Ends all subscriptions without a reply. */
  leave(listener: Listener): void;
  /** Closes the connection if its rights no longer cover its subscriptions. */
  checkRights(listener: Listener): void;
  /** Adds to `tally` the subscribers of all nodes that a message would reach. */
  countReceivers(isShard: boolean, channel: Uint8Array, tally: Tally): void;
  countSubscribers(kind: TopicKind, name: string, reach: Reach): number;
  /** The names with subscribers, as the keys of one map for each node. */
  names(kind: TopicKind, reach: Reach): readonly ReadonlyMap<string, unknown>[];
}

/** For a protocol machine that runs without a node. */
export const NO_PUBSUB: PubSub = {
  change: () => {},
  changeNow: () => {},
  leave: () => {},
  checkRights: () => {},
  countReceivers: () => {},
  countSubscribers: () => 0,
  names: () => [],
};

const PREFIXES = ['', 'p', 's'];

export const commandOf = ({ kind, isAdding }: Change): string =>
  `${PREFIXES[kind]}${isAdding ? '' : 'un'}subscribe`;

/** `own`: the connection's subscriptions after this part of the change. */
export function writeConfirmation(
  out: RespWriter,
  change: Change,
  name: string | null,
  own: Subscriptions | null,
): void {
  const sizeOf = (kind: TopicKind): number => own?.[kind]?.size ?? 0;
  out.push(3);
  out.string(commandOf(change));
  if (name === null) out.null();
  else out.string(name);
  const isShard = change.kind === TOPIC.SHARD;
  out.integer(isShard ? sizeOf(TOPIC.SHARD) : sizeOf(TOPIC.CHANNEL) + sizeOf(TOPIC.PATTERN));
}

/** Writes a message up to its payload. `name` is that of the subscription. */
export function writeMessageHead(
  out: RespWriter,
  { kind, name }: { readonly kind: TopicKind; readonly name: string },
  channel: Uint8Array,
): void {
  out.push(kind === TOPIC.PATTERN ? 4 : 3);
  out.string(`${PREFIXES[kind]}message`);
  if (kind === TOPIC.PATTERN) out.string(name);
  out.bulk(channel, 0, channel.length);
}
