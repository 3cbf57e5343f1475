/**
 * One connection between a simulated client and a node, made of two pipes.
 *
 *      client ── toNode ──▶ node        A pump moves a pipe's bytes in segments of random size
 *      client ◀── toClient ── node      and delay. Segments split and merge writes.
 *
 * 1. Bytes arrive once and in order, or the connection breaks. It may break inside a frame.
 * 2. Each end gets `closed` exactly once, as its last event, regardless of which end closed.
 * 3. Bytes wait while the node has paused the connection or the client does not read.
 * 4. A close delivers queued bytes first; a reset does not. As in a kernel, a client's close with
 *    unread bytes becomes a reset.
 * 5. While a node is partitioned from its clients, no bytes or closes pass in either direction.
 *    They resume after the heal.
 * 6. A client that half-closes still reads. The node gets the event after the client's last byte.
 */
import type { NodeId } from '../../src/base/units.ts';
import type { ConnectionId, NetEvent } from '../../src/ports/net.ts';
import type { ClientKnobs } from './config.ts';
import { Pipe } from './net-pipe.ts';
import type { Stream } from './streams.ts';
import { type EventKind, eventKind, fingerprint } from './trace.ts';

const SEGMENT_EVENT = eventKind('segment');
const CLOSE_EVENT = eventKind('close');

export type CloseReason = 'refused' | 'closed' | 'reset' | 'timeout';

/** The events that a workload's client receives. */
export interface ClientSink {
  connected(): void;
  received(bytes: Uint8Array): void;
  closed(reason: CloseReason): void;
}

/** What a connection needs from its network. */
export interface ConnectionHost {
  readonly knobs: ClientKnobs;
  /** Runs `run` after `delayUs`, or once the node can be reached again. */
  route(node: NodeId, delayUs: number, kind: EventKind, run: () => void): void;
  note(word: number): void;
  /** Reports that the node modified bytes that were queued but not yet sent. */
  bytesModified(node: NodeId): void;
  /** The node's end is gone. */
  forget(connection: Connection): void;
}

type Side = 'toNode' | 'toClient';

export class Connection {
  readonly id: ConnectionId;
  readonly node: NodeId;
  private readonly host: ConnectionHost;
  private readonly stream: Stream;
  private readonly client: ClientSink;
  readonly isSlowReader: boolean;
  private readonly pipes: Record<Side, Pipe>;
  private readonly isPumping: Record<Side, boolean> = { toNode: false, toClient: false };
  /** Runs when a pipe becomes empty. */
  private readonly whenEmpty: Record<Side, (() => void) | null> = { toNode: null, toClient: null };
  private nodeEnd: ((event: NetEvent) => void) | null;
  private isClientOpen = true;
  private isHalfClosed = false;
  private isNodePaused = false;
  private isClientReading = true;
  private isNodeClosing = false;
  private isConnected = false;
  /** The network lost bytes, so no later byte may arrive. */
  private isBroken = false;
  private needsDrained = false;
  private takenByNode = 0;
  /** The bytes that the node has sent and no open client has received, lost ones included. */
  private unacknowledged = 0;
  private isShort = false;

  constructor(
    host: ConnectionHost,
    ends: {
      readonly id: ConnectionId;
      readonly node: NodeId;
      readonly nodeEnd: (event: NetEvent) => void;
      readonly client: ClientSink;
    },
    stream: Stream,
  ) {
    this.host = host;
    this.stream = stream;
    this.id = ends.id;
    this.node = ends.node;
    this.nodeEnd = ends.nodeEnd;
    this.client = ends.client;
    const { knobs } = host;
    this.isSlowReader = stream.permille(knobs.slowReaderPermille);
    this.pipes = {
      toNode: new Pipe(0, false),
      toClient: new Pipe(stream.pick(knobs.windowBytes), knobs.checkFrozen),
    };
  }

  /** Notifies the client that it is connected, unless its end is already closed. */
  notifyConnected(): void {
    this.isConnected = true;
    if (this.isClientOpen) this.client.connected();
    this.pump('toClient');
  }

  sendFromClient(bytes: Uint8Array): void {
    if (!this.canClientSend()) return;
    this.pipes.toNode.push(bytes);
    this.pump('toNode');
  }

  halfCloseFromClient(): void {
    if (!this.canClientSend()) return;
    this.isHalfClosed = true;
    this.whenEmpty.toNode = () => {
      if (!this.isNodeClosing) this.nodeEnd?.({ kind: 'half-closed', connection: this.id });
    };
    this.pump('toNode');
  }

  private canClientSend(): boolean {
    return this.isClientOpen && !this.isHalfClosed && !this.isBroken && this.nodeEnd !== null;
  }

  sendFromNode(bytes: Uint8Array): void {
    this.unacknowledged += bytes.length;
    if (this.nodeEnd === null || this.isNodeClosing || this.isBroken) return;
    this.pipes.toClient.push(bytes);
    if (this.pipes.toClient.unsent() > 0) this.needsDrained = true;
    this.pump('toClient');
  }

  unsentFromNode(): number {
    return this.pipes.toClient.unsent();
  }

  askUnacknowledged(): void {
    const event = {
      kind: 'unacknowledged',
      connection: this.id,
      bytes: this.unacknowledged,
    } as const;
    this.host.route(this.node, 0, SEGMENT_EVENT, () => this.nodeEnd?.(event));
  }

  /** Bytes that the client has sent and the node has not read. */
  unsentFromClient(): number {
    return this.pipes.toNode.queued();
  }

  /** Bytes that the node received while it had the connection open. */
  takenFromClient(): number {
    return this.takenByNode;
  }

  /** Whether any bytes from the node were lost. */
  isCutShort(): boolean {
    return this.isShort;
  }

  pauseNode(isPaused: boolean): void {
    this.isNodePaused = isPaused;
    if (!isPaused) this.pump('toNode');
  }

  readAsClient(isReading: boolean): void {
    this.isClientReading = isReading;
    if (isReading) this.pump('toClient');
  }

  closeFromNode(isReset: boolean): void {
    if (this.nodeEnd === null || (this.isNodeClosing && !isReset)) return;
    this.isNodeClosing = true;
    this.pipes.toNode.truncate(0);
    const end = (): void => {
      this.endNode(0);
      this.endClient(isReset ? 'reset' : 'closed', this.delayUs());
    };
    this.whenEmpty.toClient = isReset ? null : end;
    if (isReset) {
      this.pipes.toClient.truncate(0);
      end();
    }
    this.pump('toClient');
  }

  closeFromClient(isReset: boolean): void {
    if (!this.isClientOpen) return;
    this.isClientOpen = false;
    const isUnread = this.pipes.toClient.queued() > 0;
    if (isReset || isUnread) {
      this.pipes.toNode.truncate(0);
      this.endNode(this.delayUs());
      return;
    }
    this.whenEmpty.toNode = () => this.endNode(this.delayUs());
    this.pump('toNode');
  }

  /** Breaks the connection in the network. Some bytes in flight may still arrive. */
  breakOff(): void {
    this.isBroken = true;
    // A node that does not read may be waiting for `drained`, which will not come any more.
    if (this.isNodePaused) this.endNode(this.delayUs());
    else this.cutPipe('toNode', () => this.endNode(this.delayUs()));
    this.cutPipe('toClient', () => this.endClient('reset', this.delayUs()));
  }

  /** The node crashed. Sent bytes may still arrive. The client then gets a reset or a timeout. */
  nodeDied(): void {
    this.nodeEnd = null;
    this.host.forget(this);
    this.pipes.toNode.truncate(0);
    const isSilent = this.stream.permille(this.host.knobs.halfOpenPermille);
    const delayUs = this.delayUs();
    this.cutPipe('toClient', () =>
      isSilent
        ? this.endClient('timeout', this.host.knobs.halfOpenUs)
        : this.endClient('reset', delayUs),
    );
  }

  private cutPipe(side: Side, then: () => void): void {
    const pipe = this.pipes[side];
    const kept = this.stream.below(pipe.queued() + 1);
    if (side === 'toClient' && kept < pipe.queued()) this.isShort = true;
    pipe.truncate(kept);
    this.whenEmpty[side] = then;
    this.pump(side);
  }

  private delayUs(): number {
    return this.stream.delay(this.host.knobs.delay);
  }

  private isBlocked(side: Side): boolean {
    if (side === 'toNode') return this.isNodePaused && this.nodeEnd !== null;
    return this.isClientOpen && !(this.isClientReading && this.isConnected);
  }

  /** Schedules the pipe's next segment. */
  private pump(side: Side): void {
    const isIdle = this.pipes[side].queued() === 0 && this.whenEmpty[side] === null;
    if (this.isPumping[side] || isIdle || this.isBlocked(side)) return;
    this.isPumping[side] = true;
    const isSlow = side === 'toClient' && this.isSlowReader;
    const delayUs = isSlow ? this.host.knobs.slowReaderUs : this.delayUs();
    this.host.route(this.node, delayUs, SEGMENT_EVENT, () => {
      this.isPumping[side] = false;
      this.move(side);
      this.pump(side);
    });
  }

  /** Delivers one segment, and ends the pipe if it was the last. */
  private move(side: Side): void {
    if (this.isBlocked(side)) return;
    const pipe = this.pipes[side];
    if (pipe.queued() > 0) {
      const piece = pipe.take(this.pieceLength(side, pipe.queued()));
      this.host.note(fingerprint(piece));
      if (side === 'toNode') this.arriveAtNode(piece);
      else this.arriveAtClient(piece);
    }
    const then = this.whenEmpty[side];
    if (pipe.queued() > 0 || then === null) return;
    this.whenEmpty[side] = null;
    then();
  }

  private pieceLength(side: Side, queued: number): number {
    const { fragmentPermille, fragmentBytesMax, segmentBytesMax } = this.host.knobs;
    const isFragment = this.stream.permille(fragmentPermille);
    const isSlow = side === 'toClient' && this.isSlowReader;
    if (isFragment || isSlow) return this.stream.between(1, fragmentBytesMax);
    return Math.min(queued, segmentBytesMax);
  }

  private arriveAtNode(bytes: Uint8Array): void {
    if (this.nodeEnd === null) return;
    if (!this.isNodeClosing) this.takenByNode += bytes.length;
    this.nodeEnd({ kind: 'received', connection: this.id, bytes });
  }

  private arriveAtClient(bytes: Uint8Array): void {
    const pipe = this.pipes.toClient;
    if (pipe.wasModified()) this.host.bytesModified(this.node);
    if (this.needsDrained && pipe.unsent() === 0) {
      this.needsDrained = false;
      if (!this.isNodeClosing) this.nodeEnd?.({ kind: 'drained', connection: this.id });
    }
    if (!this.isClientOpen) return;
    this.unacknowledged -= bytes.length;
    this.client.received(bytes);
  }

  /** Tells the node once, after `delayUs`, that the connection is gone. */
  private endNode(delayUs: number): void {
    this.host.route(this.node, delayUs, CLOSE_EVENT, () => {
      const end = this.nodeEnd;
      if (end === null) return;
      this.nodeEnd = null;
      this.pipes.toClient.truncate(0);
      this.host.forget(this);
      end({ kind: 'closed', connection: this.id });
    });
  }

  private endClient(reason: CloseReason, delayUs: number): void {
    this.host.route(this.node, delayUs, CLOSE_EVENT, () => {
      if (!this.isClientOpen) return;
      this.isClientOpen = false;
      this.client.closed(reason);
    });
  }
}
