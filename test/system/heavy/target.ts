/** The node that gets heavy input, and the check that the cluster has kept its leader. */
import type { Address } from '../../../src/client/address.ts';
import { type Cluster, type GroupHealth, until } from '../harness/cluster.ts';
import { CheckFailed, demand } from '../harness/verdict.ts';
import { SILENCE_MS_MAX } from './exchange.ts';

export const ROLES = ['leader', 'follower'] as const;
export type Role = (typeof ROLES)[number];

export interface Timing {
  readonly what: string;
  readonly ms: number;
}

/** Waits until all nodes have applied the same entries in the same term. */
async function settle(cluster: Cluster): Promise<GroupHealth> {
  let groups: (GroupHealth | undefined)[] = [];
  await until('the nodes agree', SILENCE_MS_MAX, async () => {
    await cluster.untilReady(cluster.ids, SILENCE_MS_MAX);
    groups = (await cluster.healthOf(cluster.ids)).map((health) => health?.groups[0]);
    const [first] = groups;
    if (first === undefined || first.leader === null) return false;
    return groups.every((it) => it?.term === first.term && it.appliedIndex === first.commitIndex);
  });
  return groups[0]!;
}

export class Target {
  readonly address: Address;
  readonly id: number;
  readonly timings: Timing[] = [];
  readonly #cluster: Cluster;
  readonly #term: number;

  private constructor(cluster: Cluster, id: number, term: number) {
    this.address = cluster.address(id);
    this.#cluster = cluster;
    this.id = id;
    this.#term = term;
  }

  static async find(cluster: Cluster, role: Role): Promise<Target> {
    const { leader, term } = await settle(cluster);
    return new Target(cluster, role === 'leader' ? leader! : cluster.others(leader!)[0]!, term);
  }

  /** Times `action`, and fails if the node has seen an election. */
  async watch<Result>(what: string, action: () => Promise<Result>): Promise<Result> {
    try {
      const since = performance.now();
      const result = await action();
      this.timings.push({ what, ms: performance.now() - since });
      // A node without peers cannot lose an election.
      if (this.#cluster.ids.length === 1) return result;
      const health = await this.#cluster.health(this.id);
      this.#demandTerm(health?.groups[0] ?? (await settle(this.#cluster)));
      return result;
    } catch (error) {
      throw error instanceof CheckFailed ? new CheckFailed(`${what}: ${error.message}`) : error;
    }
  }

  /** Waits for the followers too, and fails if there has been an election. */
  async settle(): Promise<void> {
    this.#demandTerm(await settle(this.#cluster));
  }

  #demandTerm({ term }: GroupHealth): void {
    demand(term === this.#term, `an election, from term ${this.#term} to ${term}`);
  }
}
