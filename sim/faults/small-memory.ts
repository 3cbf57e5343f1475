/**
 * Gives a node, or all nodes, a limit of memory for a while. The limit lies just above what the stores hold, so
 * that writes meet it, or far below, as after an operator has lowered it. A restart keeps it.
 */
import type { NodeId } from '../../src/base/units.ts';
import type { Cluster } from '../run/cluster.ts';
import type { Stream } from '../world/streams.ts';

const ALL_NODES_PERMILLE = 400;
const LOWERED_PERMILLE = 300;
const SPARE_BYTES = [0, 2_000, 20_000, 100_000];
const LIMIT_BYTES_MIN = 50_000;

export class SmallMemory {
  readonly #cluster: Cluster;
  readonly #limited = new Set<NodeId>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Returns the function that ends the fault. */
  inject(victim: NodeId, stream: Stream): () => void {
    const { world } = this.#cluster;
    const nodes = stream.permille(ALL_NODES_PERMILLE) ? world.nodes : [victim];
    const [isLowered, spareBytes] = [stream.permille(LOWERED_PERMILLE), stream.pick(SPARE_BYTES)];
    const fresh = nodes.filter((id) => !this.#limited.has(id));
    for (const id of fresh) {
      const usedBytes = this.#cluster.node(id)?.state.space.memory.usedBytes ?? 0;
      const bytes = isLowered ? usedBytes / 3 : usedBytes + spareBytes;
      this.#limited.add(id);
      this.#set(id, Math.max(LIMIT_BYTES_MIN, Math.floor(bytes)));
      world.faults.count('small-memory', id);
    }
    return () => this.lift(fresh);
  }

  lift(nodes: readonly NodeId[] = [...this.#limited]): void {
    for (const id of nodes) {
      if (this.#limited.delete(id)) this.#set(id, this.#cluster.config.node.fullMemoryBytes);
    }
  }

  #set(id: NodeId, fullMemoryBytes: number): void {
    const { ownKnobs } = this.#cluster;
    ownKnobs.set(id, { ...ownKnobs.get(id), fullMemoryBytes });
    const config = this.#cluster.node(id)?.state.config;
    if (config !== undefined) Object.assign(config, { fullMemoryBytes });
  }
}
