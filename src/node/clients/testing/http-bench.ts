/** A node's real connections on a net in memory. The test takes the place of etcd's services. */
import { clearList } from '../../../base/lists.ts';
import { millis } from '../../../base/units.ts';
import { checkProtocol } from '../../../core/protocol/check.ts';
import { type CallEvent, OK } from '../../../core/protocol/grpc/call.ts';
import type { CloseCause } from '../../../ports/access.ts';
import type { NetPort } from '../../../ports/net.ts';
import type { ConnectionLimits } from '../../config.ts';
import { Connections } from '../connection-table.ts';
import { NO_ACCESS } from '../logins.ts';
import { LOCAL } from './connections.ts';

const MIB = 1024 * 1024;

const LIMITS: ConnectionLimits = {
  connectionsMax: 100,
  pipelineMax: 64,
  openWorkMax: 2 * MIB,
  unsentBytesMax: 4 * MIB,
  unsentTotalBytesMax: 1024 * MIB,
  partialTotalBytesMax: 64 * MIB,
  slowReaderMs: 1000,
};

/** Sends each message back, and ends the call after its last. */
export function echo({ kind, call, bytes }: CallEvent): void {
  if (kind === 'message') call.send(bytes);
  if (kind === 'half-close' || (kind === 'message' && call.method.shape !== 'streams'))
    call.end(OK);
}

/** The client's side of a connection. */
export interface Socket {
  readonly id: number;
  /** What the node has sent and the test has not taken. */
  readonly received: Uint8Array[];
  /** What the port reports. */
  unsentBytes: number;
  isPaused: boolean;
  isClosed: boolean;
}

export class HttpBench {
  readonly connections: Connections;
  /** Why the node has closed connections. */
  readonly causes: CloseCause[] = [];
  serve: (event: CallEvent) => void = echo;
  now = millis(1);
  readonly #sockets: Socket[] = [];

  constructor(limits: Partial<ConnectionLimits> = {}) {
    const sockets = this.#sockets;
    const net: NetPort = {
      keepsBytes: false,
      sendPeer() {},
      sendGossip() {},
      send: (id, bytes) => sockets[id]!.received.push(bytes.slice()),
      askUnacknowledged() {},
      unsentBytes: (id) => sockets[id]!.unsentBytes,
      pause: (id) => Object.assign(sockets[id]!, { isPaused: true }),
      resume: (id) => Object.assign(sockets[id]!, { isPaused: false }),
      close: (id) => Object.assign(sockets[id]!, { isClosed: true }),
    };
    this.connections = new Connections({
      nodeId: 1,
      net,
      access: { ...NO_ACCESS, closed: ({ cause }) => this.causes.push(cause) },
      limits: { ...LIMITS, ...limits },
      local: LOCAL,
      turnWorkMax: 4 * MIB,
      estimate: () => 1,
    });
  }

  connect(): Socket {
    const id = this.#sockets.length;
    this.#sockets.push({ id, received: [], unsentBytes: 0, isPaused: false, isClosed: false });
    this.connections.open(id, this.now, `client:${id}`);
    return this.#sockets[id]!;
  }

  /** Runs turns until the node would sleep. Returns how many. */
  write({ id }: Socket, bytes: Uint8Array): number {
    const lent = Uint8Array.from(bytes);
    this.turn(() => this.connections.receive(id, lent, this.now));
    // A port takes its bytes back after the turn.
    lent.fill(0xee);
    return 1 + this.settle();
  }

  settle(): number {
    const { intake, out } = this.connections;
    let turns = 0;
    for (; intake.hasQueue || out.calls.length + out.ready.length > 0; turns++) this.turn();
    return turns;
  }

  turn(takeInput = (): void => {}): void {
    const { connections } = this;
    const { out } = connections;
    connections.beginTurn(this.now);
    takeInput();
    for (const { connection } of out.closes) connections.close(connection, 'protocol-error');
    out.clear();
    if (this.now >= out.deadlines.dueAt) out.deadlines.expire(this.now);
    for (const event of out.calls) this.serve(event);
    clearList(out.calls);
    connections.flush(this.now);
    for (const { protocol } of connections.all()) checkProtocol(protocol);
  }
}
