/**
 * Sends messages to peers: one frame per peer and turn, for all groups and channels.
 *
 * A frame starts with its first message and is sent when it is full or the turn ends. Messages to
 * one peer keep their order. A target that is idle for a minute is forgotten, because its buffer
 * takes memory and replaced stores never return. Messages for the express link have their own frame.
 * A frame whose messages can all wait stays open beyond the turn, until one of them is due or another
 * one joins them.
 */

import { fromHex } from '../../base/bytes.ts';
import { clearList } from '../../base/lists.ts';
import {
  type ClusterId,
  type GroupId,
  type Millis,
  millis,
  NEVER,
  type NodeId,
  type StoreId,
} from '../../base/units.ts';
import { FORWARD_TYPE } from '../../core/forward/codec.ts';
import { encodeLeaderAddress } from '../../core/forward/leader-address.ts';
import {
  CHANNEL,
  EXPRESS,
  type MessageHead,
  type PeerAddress,
  PeerFrameWriter,
  SYNC_IN_TURN,
} from '../../core/protocol/peer-frame.ts';
import { MESSAGE_TYPE, messageBytes, writeMessage } from '../../core/raft/codec.ts';
import type { Message } from '../../core/raft/message.ts';
import type { Member } from '../../core/types.ts';
import type { NetPort } from '../../ports/net.ts';

const IDLE_MS = 60_000;
/** This many bytes ahead of a heartbeat delay it noticeably on a slow link. */
export const BULK_BYTES = 64 * 1024;
/** The kernel hides what it has not sent yet. So a link counts as crowded as if it had this rate. */
const SLOW_BYTES_PER_MS = 128;
const CROWDED_MS_MAX = 5000;
/** Messages that can wait are sent once they have this many bytes. */
const WAITING_BYTES_MAX = 16 * 1024;
const UNKNOWN_ID = new Uint8Array(16);
/** Addresses a peer whose store id is unknown. Only for formation and repair messages. */
export const ANY_STORE = '' as StoreId;

interface Outgoing {
  readonly to: NodeId;
  readonly store: StoreId;
  readonly address: PeerAddress;
  readonly writer: PeerFrameWriter;
  readonly isExpress: boolean;
  isOpen: boolean;
  /** For how long after `sentAt` all messages of the open frame can wait. */
  waitMs: number;
  /** The bytes of the open frame's messages. */
  waitingBytes: number;
  /** For how long after `sentAt` large frames may still be on their way. */
  crowdedMs: number;
  /** When its last frame was sent. */
  sentAt: Millis;
}

export class Peers {
  readonly #net: NetPort;
  readonly #self: Member;
  readonly #advertised: string | null;
  #cluster: Uint8Array = UNKNOWN_ID;
  /** A short list with one item per target member and link. A replacement store is a new target. */
  readonly #outgoing: Outgoing[] = [];
  /** Every frame carries these flags: HAS_USERS and HAS_REVOCATIONS. */
  catalogFlags = 0;
  framesSent = 0;
  /** When the first of the frames is due that the last `flush` has left open. */
  deadline: number = NEVER;
  /** The time from which no append waits, because a commit is late (few-writers.ts). */
  lateAt: number = NEVER;

  constructor(net: NetPort, self: Member, advertised: string | null) {
    this.#net = net;
    this.#self = self;
    this.#advertised = advertised;
  }

  /** From now on, frames carry this cluster id. */
  joinCluster(cluster: ClusterId): void {
    for (const outgoing of this.#outgoing) if (outgoing.isOpen) this.#finish(outgoing);
    this.#cluster = fromHex(cluster);
    clearList(this.#outgoing);
  }

  /** The message may wait until `waitMs` have passed since the last frame to its target. */
  sendRaft(group: GroupId, message: Message, waitMs = 0): void {
    this.#addRaft(group, message, false, waitMs);
    if (message.type === 'append') this.sendAddress(message.to, group, message.term, waitMs);
  }

  sendExpress(group: GroupId, message: Message): void {
    this.#addRaft(group, message, true, 0);
  }

  /** Lets the member sync the entries of its open frame inside its turn. That frame must be due. */
  invite(to: Member): void {
    this.#find(to, false).writer.setFlags(this.catalogFlags | SYNC_IN_TURN);
  }

  /** Whether a message on the main link may have to wait behind large frames. */
  isCrowded(to: Member, now: Millis): boolean {
    const { sentAt, crowdedMs } = this.#find(to, false);
    return now - sentAt < crowdedMs;
  }

  #addRaft(group: GroupId, message: Message, isExpress: boolean, waitMs: number): void {
    const head = { channel: CHANNEL.RAFT, type: MESSAGE_TYPE[message.type], group };
    const bodyBytes = messageBytes(message);
    const writer = this.#writerFor(message.to, bodyBytes, isExpress, waitMs);
    const at = writer.addBlank(head, bodyBytes);
    writeMessage(message, writer.bytes, at);
  }

  /** After a leader's message that brings the other node to its term: see redirect-address.ts. */
  sendAddress(to: Member, group: GroupId, term: number, waitMs = 0): void {
    if (this.#advertised === null) return;
    const head = { channel: CHANNEL.FORWARD, type: FORWARD_TYPE.PROGRESS, group };
    this.send(to, head, encodeLeaderAddress(term, this.#advertised), waitMs);
  }

  send(to: Member, head: MessageHead, parts: readonly Uint8Array[], waitMs = 0): void {
    let bytes = 0;
    for (const part of parts) bytes += part.length;
    this.#writerFor(to, bytes, false, waitMs).addMessage(head, parts);
  }

  /** Like `send`, for a message that is worth no frame of its own. It is lost if none follows. */
  sendWithNext(to: Member, head: MessageHead, parts: readonly Uint8Array[]): void {
    this.send(to, head, parts, IDLE_MS);
  }

  /** Its open frame has space for one more message with a body of `bytes`. */
  #writerFor(to: Member, bytes: number, isExpress: boolean, waitMs: number): PeerFrameWriter {
    const outgoing = this.#find(to, isExpress);
    if (outgoing.isOpen && outgoing.waitMs > 0) outgoing.writer.setFlags(this.catalogFlags);
    if (outgoing.isOpen && outgoing.writer.wouldExceed(bytes)) this.#finish(outgoing);
    if (!outgoing.isOpen) {
      const flags = this.catalogFlags | (isExpress ? EXPRESS : 0);
      outgoing.writer.begin(outgoing.address, flags);
      outgoing.isOpen = true;
      outgoing.waitMs = waitMs;
      outgoing.waitingBytes = 0;
    }
    outgoing.waitingBytes += bytes;
    if (outgoing.waitingBytes >= WAITING_BYTES_MAX) outgoing.waitMs = 0;
    else if (waitMs < outgoing.waitMs) outgoing.waitMs = waitMs;
    return outgoing.writer;
  }

  /** The number of target members with a buffer. */
  get targets(): number {
    return this.#outgoing.filter(({ isExpress }) => !isExpress).length;
  }

  /** Runs every turn, so it avoids copying the list. */
  flush(now: Millis): void {
    this.deadline = NEVER;
    for (let at = 0; at < this.#outgoing.length; at++) {
      const outgoing = this.#outgoing[at]!;
      const isWanted = outgoing.isOpen && outgoing.waitMs < IDLE_MS;
      const dueAt = isWanted ? Math.min(outgoing.sentAt + outgoing.waitMs, this.lateAt) : NEVER;
      if (now >= dueAt) {
        outgoing.crowdedMs = Math.max(0, outgoing.crowdedMs - (now - outgoing.sentAt));
        outgoing.sentAt = now;
        this.#finish(outgoing);
      } else if (now - outgoing.sentAt >= IDLE_MS) this.#outgoing.splice(at--, 1);
      else if (dueAt < this.deadline) this.deadline = dueAt;
    }
  }

  /** Like `flush`, but the frames do not wait for the end of the turn. */
  flushEarly(now: Millis): void {
    const before = this.framesSent;
    this.flush(now);
    if (this.framesSent > before) this.#net.sendNow?.();
  }

  #finish(outgoing: Outgoing): void {
    outgoing.isOpen = false;
    this.framesSent++;
    const frame = outgoing.writer.finish();
    if (frame.length >= BULK_BYTES) {
      const spanMs = Math.ceil(frame.length / SLOW_BYTES_PER_MS);
      outgoing.crowdedMs = Math.min(CROWDED_MS_MAX, outgoing.crowdedMs + spanMs);
    }
    this.#net.sendPeer(outgoing.to, frame);
    if (!this.#net.keepsBytes) outgoing.writer.rewind();
  }

  #find(to: Member, isExpress: boolean): Outgoing {
    for (const known of this.#outgoing) {
      if (known.to === to.id && known.store === to.store && known.isExpress === isExpress)
        return known;
    }
    const address = {
      from: this.#self.id,
      to: to.id,
      cluster: this.#cluster,
      fromStore: fromHex(this.#self.store),
      toStore: to.store === ANY_STORE ? UNKNOWN_ID : fromHex(to.store),
    };
    const writer = new PeerFrameWriter();
    const sentAt = millis(0);
    const outgoing = {
      to: to.id,
      store: to.store,
      address,
      writer,
      isExpress,
      isOpen: false,
      waitMs: 0,
      waitingBytes: 0,
      crowdedMs: 0,
      sentAt,
    };
    this.#outgoing.push(outgoing);
    return outgoing;
  }
}
