/**
 * The scratch cluster: real nodes in virtual time, whose ports lead only to each other.
 *
 * 1. It shares only stateless parts with the real node: the memory port, the stopwatch and Lua's engine.
 * 2. Its objects have the shapes of the real node's. V8 discards optimized code that meets another shape.
 * 3. No job stays paused after a step. So whatever a job keeps in a module's buffers is dead when the
 *    real node runs.
 */
import { assert } from '../../base/assert.ts';
import { newPrng, nextWord } from '../../base/prng.ts';
import type { Millis, NodeId } from '../../base/units.ts';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import { NO_ACCESS } from '../../node/clients/logins.ts';
import { NODE_DEFAULTS, type NodeConfig } from '../../node/config.ts';
import type { NodeEvent, NodePorts } from '../../node/contract.ts';
import { Node } from '../../node/node.ts';
import type { ConnectionId, NetPort } from '../../ports/net.ts';
import { LocalConnections } from '../net/local-connections.ts';
import { ScratchDisk, ScratchReader } from './ports.ts';

const KIB = 1024;
const STEP_MICROS = 250;

/** What the scratch cluster takes from the real node. */
export interface Model {
  readonly config: NodeConfig;
  readonly ports: Pick<NodePorts, 'memory' | 'scripts' | 'stemmers' | 'reader'>;
  readonly stopwatch: () => number;
}

export type OnReply = (connection: ConnectionId, bytes: Uint8Array) => void;

export class ScratchCluster {
  readonly nodes: readonly Node[];
  readonly #wallAtStart = Date.now();
  /** The events for each node's next turn. */
  readonly #inboxes: NodeEvent[][];
  #micros = 0;

  /** It has one node if the real node is alone, and otherwise a leader and a follower. */
  constructor(model: Model, onReply: OnReply) {
    const { config, stopwatch } = model;
    const isAlone = config.ids.length === 1 && config.joinAs === null;
    const ids = (isAlone ? [1] : [1, 2]) as NodeId[];
    this.#inboxes = ids.map(() => []);
    this.nodes = ids.map(
      (id) => new Node(configOf(config, id, ids), this.#portsOf(model, id, onReply), stopwatch),
    );
  }

  /** Null: there is none yet. */
  get leader(): NodeId | null {
    const leading = this.nodes.find(({ state }) => state.groups[0]?.raft.role === 'leader');
    return leading?.state.config.id ?? null;
  }

  deliver(id: NodeId, event: NodeEvent): void {
    this.#inboxes[id - 1]!.push(event);
  }

  /** Advances the time, and gives a turn to each node that has input or has reached its deadline. */
  step(micros = STEP_MICROS): void {
    this.#micros += micros;
    const now = Math.floor(this.#micros / 1000) as Millis;
    for (const node of this.nodes) {
      const events = this.#inboxes[node.state.config.id - 1]!.splice(0);
      if (events.length === 0 && node.deadline() > now) continue;
      for (const event of events) node.input(event);
      do node.turn(now, this.#wallAtStart + now, this.#micros);
      while (node.state.pausedJob !== null && node.failure === null);
      assert(node.failure === null, 'internal', 'a scratch node has failed');
    }
  }

  #portsOf({ ports }: Model, id: NodeId, onReply: OnReply): NodePorts {
    const prng = newPrng([id]);
    const net: NetPort = {
      keepsBytes: false,
      sendPeer: (target, frame) =>
        this.deliver(target, { kind: 'peer-frame', bytes: frame.slice() }),
      sendGossip: (target, datagram) =>
        this.deliver(target, { kind: 'gossip', bytes: datagram.slice() }),
      send: onReply,
      unsentBytes: () => 0,
      askUnacknowledged() {},
      pause: () => {},
      resume: () => {},
      close: () => assert(false, 'internal', 'a scratch node closes a connection'),
    };
    return {
      disk: new ScratchDisk((completion) => this.deliver(id, { kind: 'disk', completion })),
      net: new LocalConnections(() => {}).around(net),
      memory: ports.memory,
      stemmers: ports.stemmers,
      reader: ports.reader ? new ScratchReader() : null,
      entropy: { word: () => nextWord(prng) },
      processFacts: () => null,
      access: NO_ACCESS,
      scripts: { engine: ports.scripts.engine, log: () => {} },
    };
  }
}

/** The defaults with small buffers. The real configuration gives only the order of the fields. */
function configOf(real: NodeConfig, id: NodeId, ids: readonly NodeId[]): NodeConfig {
  return {
    ...real,
    ...NODE_DEFAULTS,
    id,
    ids,
    addresses: new Map(),
    settings: DEFAULT_SETTINGS,
    regionBytes: 1024 * KIB,
    segmentBytes: 4096 * KIB,
    entryMemoryBytes: 256 * KIB,
    historyBytesMax: Math.min(real.historyBytesMax, 256 * KIB),
  };
}
