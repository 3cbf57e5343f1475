/** The network between clients and nodes: listeners, connections and partitions. */
import { InvariantViolation } from '../../src/base/assert.ts';
import type { NodeId } from '../../src/base/units.ts';
import type { ConnectionId, NetEvent } from '../../src/ports/net.ts';
import type { ClientKnobs } from './config.ts';
import type { FaultLedger } from './faults.ts';
import {
  type ClientSink,
  type CloseReason,
  Connection,
  type ConnectionHost,
} from './net-connection.ts';
import type { Scheduler } from './scheduler.ts';
import type { Stream, Streams } from './streams.ts';
import { type EventKind, eventKind } from './trace.ts';

const CONNECT_EVENT = eventKind('connect');

/**
 * A client's end of a connection. Its functions may be called at any moment. Once it is closed,
 * `send` and `close` do nothing and the sink gets no further event, so a client needs no guard
 * against the events of an earlier connection.
 */
export interface ClientConnection {
  /** The sink has got `connected`. This stays true after a close. */
  readonly isConnected: boolean;
  /** The client has called `close`, or the sink has got `closed`. */
  readonly isClosed: boolean;
  /** It is connected and not closed. */
  readonly isOpen: boolean;
  /** The reason that the sink got. Null: it is not closed, or the client has closed it. */
  readonly closedFor: CloseReason | null;
  send(bytes: Uint8Array): void;
  close(reset: boolean): void;
  /** Sends a FIN after the queued bytes, and keeps reading. */
  halfClose(): void;
  /** Stops or resumes reading from the node. */
  read(isReading: boolean): void;
  /** Sent bytes that the node has not read. */
  unsentBytes(): number;
  /** Bytes that the node received while it had the connection open. */
  takenBytes(): number;
  /** Whether any bytes from the node were lost. */
  isCutShort(): boolean;
  /** It may read as little as 50 bytes a second. */
  isSlowReader(): boolean;
}

type Writable<T> = { -readonly [Key in keyof T]: T[Key] };

export interface ClientsOptions {
  readonly scheduler: Scheduler;
  readonly streams: Streams;
  readonly knobs: ClientKnobs;
  readonly faults: FaultLedger;
  readonly report: (node: NodeId, error: unknown) => void;
}

interface Listener {
  deliver: ((event: NetEvent) => void) | null;
  nextId: ConnectionId;
  readonly connections: Map<ConnectionId, Connection>;
  isCut: boolean;
  /** Events that wait for the partition to heal. */
  readonly parked: { readonly kind: EventKind; readonly run: () => void }[];
  readonly stream: Stream;
}

export class ClientNetwork {
  private readonly options: ClientsOptions;
  private readonly listeners = new Map<NodeId, Listener>();
  private readonly host: ConnectionHost;

  constructor(options: ClientsOptions) {
    this.options = options;
    this.host = {
      knobs: options.knobs,
      route: (node, delayUs, kind, run) => this.route(node, delayUs, kind, run),
      note: (word) => options.scheduler.note(word),
      bytesModified: (node) => options.report(node, bytesModified()),
      forget: ({ node, id }) => this.listener(node).connections.delete(id),
    };
  }

  up(node: NodeId, deliver: (event: NetEvent) => void): void {
    const listener = this.listener(node);
    listener.deliver = deliver;
    listener.nextId = 1;
  }

  down(node: NodeId): void {
    const listener = this.listener(node);
    listener.deliver = null;
    for (const connection of [...listener.connections.values()]) connection.nodeDied();
  }

  /** The node's open connections, oldest first. */
  connections(node: NodeId): Connection[] {
    return [...this.listener(node).connections.values()];
  }

  find(node: NodeId, id: ConnectionId): Connection | null {
    return this.listener(node).connections.get(id) ?? null;
  }

  /** Breaks a connection in the network. Each end detects it separately. */
  reset(connection: Connection): void {
    this.options.faults.count('client-reset', connection.node);
    connection.breakOff();
  }

  cut(node: NodeId): void {
    this.listener(node).isCut = true;
    this.options.faults.count('client-cut', node);
  }

  uncut(node: NodeId): void {
    const listener = this.listener(node);
    listener.isCut = false;
    for (const { kind, run } of listener.parked.splice(0)) {
      this.route(node, listener.stream.delay(this.options.knobs.delay), kind, run);
    }
  }

  /** Connects to a node. The sink gets `connected`, or `closed` if the node is not listening. */
  connect(node: NodeId, address: string, sink: Partial<ClientSink>): ClientConnection {
    const listener = this.listener(node);
    const stream = listener.stream.fork();
    let connection: Connection | null = null;
    const client: ClientSink = {
      connected: () => {
        handle.isConnected = true;
        sink.connected?.();
      },
      received: (bytes) => sink.received?.(bytes),
      closed: (reason) => {
        handle.isClosed = true;
        handle.closedFor = reason;
        sink.closed?.(reason);
      },
    };
    let isAbandoned = false;
    const delayUs = (): number => stream.delay(this.options.knobs.delay);
    this.route(node, delayUs(), CONNECT_EVENT, () => {
      if (isAbandoned) return;
      connection = this.accept(node, address, client, stream);
      this.route(node, delayUs(), CONNECT_EVENT, () => {
        if (isAbandoned) return;
        if (connection === null) client.closed('refused');
        else connection.notifyConnected();
      });
    });
    const handle: Writable<ClientConnection> = {
      isConnected: false,
      isClosed: false,
      get isOpen() {
        return handle.isConnected && !handle.isClosed;
      },
      closedFor: null,
      send: (bytes) => connection?.sendFromClient(bytes),
      close: (reset) => {
        isAbandoned = true;
        handle.isClosed = true;
        connection?.closeFromClient(reset);
      },
      halfClose: () => connection?.halfCloseFromClient(),
      read: (isReading) => connection?.readAsClient(isReading),
      unsentBytes: () => connection?.unsentFromClient() ?? 0,
      takenBytes: () => connection?.takenFromClient() ?? 0,
      isCutShort: () => connection?.isCutShort() ?? false,
      isSlowReader: () => connection?.isSlowReader ?? false,
    };
    return handle;
  }

  private accept(
    node: NodeId,
    address: string,
    client: ClientSink,
    stream: Stream,
  ): Connection | null {
    const listener = this.listener(node);
    const nodeEnd = listener.deliver;
    if (nodeEnd === null) return null;
    const id = listener.nextId++;
    const connection = new Connection(this.host, { node, id, nodeEnd, client }, stream);
    listener.connections.set(id, connection);
    nodeEnd({ kind: 'connected', connection: id, address });
    return connection;
  }

  private route(node: NodeId, delayUs: number, kind: EventKind, run: () => void): void {
    this.options.scheduler.after(delayUs, kind, node, () => {
      const listener = this.listener(node);
      if (listener.isCut) listener.parked.push({ kind, run });
      else run();
    });
  }

  private listener(node: NodeId): Listener {
    let listener = this.listeners.get(node);
    if (listener === undefined) {
      listener = {
        deliver: null,
        nextId: 1,
        connections: new Map(),
        isCut: false,
        parked: [],
        stream: this.options.streams.stream(`clients:${node}`),
      };
      this.listeners.set(node, listener);
    }
    return listener;
  }
}

const bytesModified = (): InvariantViolation =>
  new InvariantViolation(
    'state-machine-safety',
    'bytes handed to a connection were changed before they were sent',
  );
