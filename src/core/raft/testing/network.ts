/**
 * The test network: a queue that the test drains.
 *
 * Every message goes through the codec, so no test relies on data that the wire cannot carry.
 * Besides Raft messages it carries two node-level ones: a whole snapshot and its acknowledgement.
 */
import { assert } from '../../../base/assert.ts';
import type { GroupId, LogIndex } from '../../../base/units.ts';
import type { Member } from '../../types.ts';
import { encodeMessage, MESSAGE_TYPE, messageBytes, readMessage } from '../codec.ts';
import type { Message } from '../message.ts';
import type { Snapshot } from './disk.ts';

export type Packet =
  | Message
  | {
      readonly type: 'snapshot';
      readonly from: Member;
      readonly to: Member;
      readonly snapshot: Snapshot;
    }
  | {
      readonly type: 'snapshot-answer';
      readonly from: Member;
      readonly to: Member;
      readonly index: LogIndex;
      readonly isInstalled: boolean;
    };

/** Selects packets by type, sender and receiver. Null matches any. */
export interface Filter {
  readonly type: Packet['type'] | null;
  readonly from: number | null;
  readonly to: number | null;
}

/** Sender and receiver. An absent field matches any. */
export interface Ends {
  readonly from?: number;
  readonly to?: number;
}

export const filterOf = (type: Packet['type'] | '*', ends: Ends): Filter => ({
  type: type === '*' ? null : type,
  from: ends.from ?? null,
  to: ends.to ?? null,
});

export function matches(filter: Filter, packet: Packet): boolean {
  if (filter.type !== null && filter.type !== packet.type) return false;
  if (filter.from !== null && filter.from !== packet.from.id) return false;
  return filter.to === null || filter.to === packet.to.id;
}

export class Network {
  queue: Packet[] = [];
  heldBack: Packet[] = [];
  /** Number of packets sent, by type. */
  sent = new Map<string, number>();
  bytesSent = 0;
  #cuts = new Set<string>();
  #drops: Filter[] = [];
  #holds: Filter[] = [];

  send(packet: Packet): void {
    this.sent.set(packet.type, (this.sent.get(packet.type) ?? 0) + 1);
    const arriving = isRaft(packet) ? this.#throughTheWire(packet) : packet;
    if (this.#holds.some((filter) => matches(filter, arriving))) this.heldBack.push(arriving);
    else this.queue.push(arriving);
  }

  /** The next packet to arrive; null if none is in flight. */
  next(): Packet | null {
    while (this.queue.length > 0) {
      const packet = this.queue.shift()!;
      if (!this.isLost(packet)) return packet;
    }
    return null;
  }

  isLost(packet: Packet): boolean {
    const isCut = this.#cuts.has(`${packet.from.id}>${packet.to.id}`);
    return isCut || this.#drops.some((filter) => matches(filter, packet));
  }

  cut(source: number, target: number, isOneWay = false): void {
    this.#cuts.add(`${source}>${target}`);
    if (!isOneWay) this.#cuts.add(`${target}>${source}`);
  }

  heal(): void {
    this.#cuts.clear();
    this.#drops = [];
  }

  /** Drops matching packets until the network heals. */
  drop(filter: Filter): void {
    this.#drops.push(filter);
  }

  /** Drops matching packets that are in flight now. */
  discard(filter: Filter): void {
    this.queue = this.queue.filter((packet) => !matches(filter, packet));
  }

  /** Delays matching packets until `release`. */
  hold(filter: Filter): void {
    this.#holds.push(filter);
    this.heldBack.push(...this.queue.filter((packet) => matches(filter, packet)));
    this.discard(filter);
  }

  release(): void {
    this.#holds = [];
    this.queue.push(...this.heldBack);
    this.heldBack = [];
  }

  #throughTheWire(message: Message): Message {
    const bytes = encodeMessage(message);
    assert(bytes.length === messageBytes(message), 'internal', 'messageBytes gives a wrong size');
    this.bytesSent += bytes.length;
    const { from, to } = message;
    const source = { from, to, group: 0 as GroupId };
    const range = { at: 0, end: bytes.length };
    const arrived = readMessage(MESSAGE_TYPE[message.type], source, bytes, range);
    assert(arrived !== null, 'internal', 'the codec rejects a message from Raft');
    return arrived;
  }
}

function isRaft(packet: Packet): packet is Message {
  return packet.type !== 'snapshot' && packet.type !== 'snapshot-answer';
}
