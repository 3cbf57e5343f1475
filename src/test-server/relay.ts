/**
 * Relays one client's real connection to a simulated node of the test server.
 *
 * 1. It gives out one request at a time, and the next only when the node has answered. So results do
 *    not depend on how TCP has cut the bytes, and the output in between is that request's answer.
 * 2. It connects to a node at its first request for one. A relay that sends only controls therefore
 *    outlives every fault and reset.
 * 3. The simulator's events only collect output. `flush` writes it to the client.
 */

import type { Duplex } from 'node:stream';
import type { NodeId } from '../base/units.ts';
import type { Behalf } from '../core/protocol/authors.ts';
import type { Connection } from '../node/clients/connection.ts';
import { Waiter } from '../node/waiters/waiter.ts';
import { dialectOf } from './dialects/detect.ts';
import type { Dialect, Request } from './dialects/dialect.ts';
import type { NodeEnd, Nodes } from './nodes.ts';

/** With this much input waiting for an earlier request, the stream is not read. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;
/** A client that leaves this much unread is closed. */
const UNREAD_BYTES_MAX = 256 * 1024 * 1024;

export interface RelayOptions extends Behalf {
  readonly stream: Duplex;
  /** Null: the leader. */
  readonly node: NodeId | null;
}

export class Relay {
  /** Its name in the story. 0: it has sent no command. */
  number = 0;
  /** A fault holds its request back. */
  isHeld = false;
  /** All output is dropped, and the relay closes once the node has answered. */
  isLosingAnswer = false;
  /** Gets the answer to the open request. */
  onAnswer: ((text: string) => void) | null = null;
  readonly #options: RelayOptions;
  readonly #wake: (relay: Relay) => void;
  #input: Uint8Array = new Uint8Array(0);
  #inputFrom = 0;
  #inputTo = 0;
  #output: Uint8Array[] = [];
  #dialect: Dialect | null = null;
  #end: NodeEnd | null = null;
  #hasInputEnded = false;
  #isClosed = false;
  #isSilent = false;

  /** `wake`: it has something to do. */
  constructor(options: RelayOptions, wake: (relay: Relay) => void) {
    this.#options = options;
    this.#wake = wake;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get isConnected(): boolean {
    return this.#end !== null && !this.#isClosed;
  }

  /** The group whose leader the client has asked for. */
  get home(): number {
    return this.#dialect?.home ?? 0;
  }

  get atNode(): Connection | null {
    return this.#end?.atNode() ?? null;
  }

  /** The node has not answered the last request. */
  get isBusy(): boolean {
    const connection = this.#isClosed ? null : this.atNode;
    if (connection === null) return false;
    const { resp, http, login, backlog } = connection.protocol;
    if (this.#end!.wire.unsentBytes() > 0 || backlog.length > 0 || login.wait !== null) return true;
    if (http !== null) return http.openWork > 0;
    return connection.slots.pending > 0 || (resp !== null && resp.flow !== 'open');
  }

  /** Its request waits for the node, and not for a key. */
  get isOwed(): boolean {
    return this.isBusy && !isWaitingForKey(this.atNode!);
  }

  receive(chunk: Uint8Array): void {
    if (this.#isClosed) return;
    if (this.#inputTo + chunk.length > this.#input.length) {
      // Never in place, because requests that were given out are views of it.
      const rest = this.#input.subarray(this.#inputFrom, this.#inputTo);
      this.#input = new Uint8Array(2 * rest.length + chunk.length);
      this.#input.set(rest);
      [this.#inputFrom, this.#inputTo] = [0, rest.length];
    }
    this.#input.set(chunk, this.#inputTo);
    this.#inputTo += chunk.length;
  }

  /** The client sends no more. */
  endInput(): void {
    this.#hasInputEnded = true;
  }

  /** Rule 1. */
  next(): Request | null {
    if (this.isLosingAnswer && !this.isBusy) this.close();
    if (this.#isClosed || this.isHeld) return null;
    const input = this.#input.subarray(this.#inputFrom, this.#inputTo);
    const mustWait = this.isLosingAnswer || (!this.#dialect?.isMultiplexed && this.isBusy);
    if (input.length > 0) this.#dialect ??= dialectOf(input);
    const request = mustWait || input.length === 0 ? null : (this.#dialect?.cut(input) ?? null);
    this.#inputFrom += request?.bytes.length ?? 0;
    if (mustWait && input.length > WAITING_BYTES_MAX) this.#options.stream.pause();
    else this.#options.stream.resume();
    if (request === null && this.#hasInputEnded && !this.isOwed) this.#passEnd();
    return request;
  }

  /** Rule 2. Without a node that runs, the relay closes. */
  connect(nodes: Nodes): void {
    if (this.#end !== null) return;
    const node = this.#options.node ?? nodes.servingNode(this.home);
    const sink = {
      connected: () => {},
      received: (bytes: Uint8Array) => this.#received(bytes),
      closed: () => this.close(),
    };
    if (node === null || nodes.state(node) === null) this.close();
    else this.#end = nodes.connect(node, sink, this.#options);
  }

  toNode(bytes: Uint8Array): void {
    this.#end?.wire.send(bytes);
  }

  /** The client gets nothing of what the node answers at once. */
  toNodeSilently(bytes: Uint8Array, nodes: Nodes): void {
    this.#isSilent = true;
    this.toNode(bytes);
    nodes.settle();
    this.#isSilent = false;
  }

  toClient(bytes: Uint8Array): void {
    this.#output.push(bytes);
    this.#wake(this);
  }

  /** The request that a fault has held back goes on. */
  unhold(): void {
    this.isHeld = false;
    this.#wake(this);
  }

  /** The client still gets the output so far. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#end?.wire.close(true);
    this.#wake(this);
  }

  /** Rule 3. */
  flush(): void {
    const { stream } = this.#options;
    const output = this.#output;
    this.#output = [];
    if (output.length > 0 && stream.writable) stream.write(Buffer.concat(output));
    if (stream.writableLength > UNREAD_BYTES_MAX) stream.destroy();
    else if (this.#isClosed && stream.writable) stream.resume().end();
  }

  #received(bytes: Uint8Array): void {
    if (this.#isSilent) return;
    const { onAnswer } = this;
    const text = onAnswer && this.#dialect!.describe(bytes);
    if (text !== null) {
      this.onAnswer = null;
      onAnswer!(text);
    }
    if (this.isLosingAnswer) this.#wake(this);
    else this.toClient(bytes);
  }

  /** The node ends a blocking command itself. */
  #passEnd(): void {
    if (this.isBusy) this.#end!.wire.halfClose();
    else {
      // The client has closed in order. The node must not take the relay's reset for an unread pop.
      this.atNode?.receipts?.deliverAll();
      this.close();
    }
  }
}

function isWaitingForKey({ protocol }: Connection): boolean {
  const waiting = protocol.resp?.waiting;
  return waiting instanceof Waiter && waiting.isBlocked && !waiting.isAttempting;
}
