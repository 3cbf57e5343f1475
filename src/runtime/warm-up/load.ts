/** The course of a warm-up: the scratch cluster forms, and its clients send rounds of requests. */
import { assert } from '../../base/assert.ts';
import { newPrng, nextBelow } from '../../base/prng.ts';
import type { NodeId } from '../../base/units.ts';
import { encodeCommands } from '../../core/protocol/resp/client.ts';
import type { ConnectionId } from '../../ports/net.ts';
import { type Model, type OnReply, ScratchCluster } from './cluster.ts';
import {
  type Command,
  type Draw,
  drawAddedJob,
  drawOther,
  drawRunJob,
  drawSet,
  VISIT,
} from './requests.ts';

const CLIENTS = 64;
/** These speak RESP3, and are connected to a follower if there is one. */
const UNUSUAL_CLIENTS = 2;
const FORMING_STEP_MICROS = 20_000;
const FORMING_STEPS_MAX = 1000;
const SETTLING_STEPS = 20;
const VISIT_STEPS = 6;
const ADDRESS = '127.0.0.1:1';

interface Round {
  readonly draw: Draw;
  /** The clients that send a request in each step, and the number of such steps. */
  readonly clients: number;
  readonly steps: number;
}

/** The kinds of requests alternate quickly, so that V8 has seen them all before it optimizes. */
const ROUNDS: readonly Round[] = [
  { draw: drawAddedJob, clients: 3, steps: 8 },
  { draw: drawSet, clients: 1, steps: 12 },
  { draw: drawRunJob, clients: 2, steps: 10 },
  { draw: drawSet, clients: 16, steps: 6 },
  { draw: drawOther, clients: 3, steps: 10 },
];

export class ScratchLoad {
  readonly cluster: ScratchCluster;
  readonly #prng = newPrng([0]);
  /** The node of each connection. */
  readonly #nodes: NodeId[] = [];
  /** The connections that have had a reply since their last request. */
  readonly #free = new Set<ConnectionId>();

  constructor(model: Model, onReply: OnReply | null = null) {
    this.cluster = new ScratchCluster(model, (connection, bytes) => {
      if (connection < CLIENTS) this.#free.add(connection);
      onReply?.(connection, bytes);
    });
  }

  /** Each `yield` follows one step of the cluster. */
  *run(repeats: number): Generator<void, void> {
    const { cluster } = this;
    for (let steps = 0; cluster.leader === null; steps++) {
      assert(steps < FORMING_STEPS_MAX, 'internal', 'the scratch cluster has no leader');
      yield cluster.step(FORMING_STEP_MICROS);
    }
    for (let steps = 0; steps < SETTLING_STEPS; steps++) yield cluster.step(FORMING_STEP_MICROS);
    const { leader } = cluster;
    this.#connect(leader);
    for (let repeat = 0; repeat < repeats; repeat++) {
      if (repeat < 3 || repeat % 16 === 0) yield* this.#visit(leader, CLIENTS + repeat);
      for (const round of ROUNDS) {
        for (let step = 0; step < round.steps; step++) {
          this.#sendSome(round);
          yield cluster.step();
          if (nextBelow(this.#prng, 2) === 0) yield cluster.step();
        }
      }
    }
  }

  /** A further client connects, sends what is rare but comes with every client, and leaves. */
  *#visit(leader: NodeId, connection: ConnectionId): Generator<void, void> {
    const { cluster } = this;
    const [address, localAddress] = [ADDRESS, ADDRESS];
    cluster.deliver(leader, { kind: 'connected', connection, address, localAddress });
    for (const commands of VISIT) {
      const all = encodeCommands(commands);
      const middle = all.length >> 1;
      for (const bytes of [all.subarray(0, middle), all.subarray(middle)]) {
        cluster.deliver(leader, { kind: 'received', connection, bytes });
        yield cluster.step();
      }
      for (let steps = 0; steps < VISIT_STEPS; steps++) yield cluster.step();
    }
    cluster.deliver(leader, { kind: 'closed', connection });
  }

  #connect(leader: NodeId): void {
    const follower = ((leader % this.cluster.nodes.length) + 1) as NodeId;
    for (let connection = 0; connection < CLIENTS; connection++) {
      const isUnusual = connection < UNUSUAL_CLIENTS;
      const node = isUnusual ? follower : leader;
      this.#nodes.push(node);
      const [address, localAddress] = [ADDRESS, ADDRESS];
      this.cluster.deliver(node, { kind: 'connected', connection, address, localAddress });
      if (isUnusual) this.#send(connection, [['HELLO', '3']]);
      else this.#free.add(connection);
    }
  }

  #sendSome({ draw, clients }: Round): void {
    let left = clients;
    for (const connection of this.#free) {
      if (left-- === 0) return;
      this.#send(connection, draw(this.#prng));
    }
  }

  #send(connection: ConnectionId, commands: readonly Command[]): void {
    this.#free.delete(connection);
    const bytes = encodeCommands(commands);
    this.cluster.deliver(this.#nodes[connection]!, { kind: 'received', connection, bytes });
  }
}
