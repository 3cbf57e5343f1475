/** The nodes that the tests of direct reads share, and their counts of direct reads. */
import type { Address } from '../../../src/client/address.ts';
import { loadAddonWithTls } from '../../../src/runtime/native/load.ts';
import { exposition } from '../../../src/runtime/testing/exposition.ts';
import { highestTerm } from '../handshakes/crowd.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import type { ClusterOptions, Fixture } from '../harness/fixture.ts';
import { CheckFailed, demand, Skipped } from '../harness/verdict.ts';
import { PATIENCE_MS, Wire } from './wire.ts';

export const DIRECT_READS = 'apex_direct_reads_total';
export const turnReads = (reason: string): string => `apex_turn_reads_total{reason="${reason}"}`;

export class Node {
  readonly name: string;
  readonly cluster: Cluster;
  readonly id: number;
  readonly address: Address;

  constructor(name: string, cluster: Cluster, id: number) {
    this.name = name;
    this.cluster = cluster;
    this.id = id;
    this.address = cluster.address(id);
  }

  get pid(): number {
    return this.cluster.member(this.id).process!.pid;
  }

  async samples(): Promise<ReadonlyMap<string, number>> {
    const page = await this.cluster.get(this.id, '/metrics');
    demand(page !== null, `${this.name} shows no metrics`);
    return exposition(page).samples;
  }

  async metric(series: string): Promise<number> {
    const value = (await this.samples()).get(series);
    demand(value !== undefined, `${this.name} has no series ${series}`);
    return value;
  }

  /** How much a counter grows during `action`. */
  async growth(series: string, action: () => Promise<unknown>): Promise<number> {
    const before = await this.metric(series);
    await action();
    return (await this.metric(series)) - before;
  }

  /** Repeats a read until the reader answers it. Nobody else may read at this node meanwhile. */
  async lend(wire: Wire, read: string): Promise<string> {
    let reply = '';
    const ask = async (): Promise<void> => {
      await wire.one(read);
      reply = await wire.one(read);
    };
    await until(`${this.name} reads directly`, PATIENCE_MS, async () => {
      return (await this.growth(DIRECT_READS, ask)) > 0;
    });
    return reply;
  }

  /** A Redis command on a connection of its own. */
  async call(...words: string[]): Promise<string> {
    const wire = await Wire.open(this, 'resp');
    return await wire.call(...words).finally(() => wire.close());
  }
}

export interface Plan extends Pick<ClusterOptions, 'env'> {
  readonly netThread: 'on' | 'off';
  readonly seed: number;
}

/** A busy machine causes elections of its own. A load that stalls the leader causes one each time. */
const ATTEMPTS = 3;

/** A cluster boots when a test first asks for one of its nodes. All accept TLS too. */
export class Clusters {
  readonly seed: number;
  readonly #fixture: Fixture;
  readonly #plan: Plan;
  readonly #clusters = new Map<string, Promise<Cluster>>();
  /** The term in which the current test first asked for the leader. */
  #term: number | null = null;

  /** Throws `Skipped` on a machine without the native reader. */
  constructor(fixture: Fixture, plan: Plan) {
    const { reason } = loadAddonWithTls();
    if (reason !== null) throw new Skipped(reason);
    this.seed = plan.seed;
    this.#fixture = fixture;
    this.#plan = plan;
  }

  /** After a failure the nodes are replaced. A test that has met an election then runs again. */
  async run(test: (clusters: Clusters) => Promise<string>): Promise<string> {
    for (let attempt = 1; ; attempt++) {
      this.forgetElections();
      try {
        return await test(this);
      } catch (error) {
        const mayRepeat = error instanceof CheckFailed && attempt < ATTEMPTS;
        const repeats = mayRepeat && (await this.#hasHadElection());
        await this.close();
        if (!repeats) throw error;
        console.log(`The test runs again, after an election: ${error.message}`);
      }
    }
  }

  /** Its reads run under the permit. */
  async lone(): Promise<Node> {
    return new Node('the lone node', await this.#cluster('lone', 1), 1);
  }

  /** A lone node whose core answers every read. Each name has its own. */
  async reference(name: string): Promise<Node> {
    const cluster = await this.#cluster(`reference-${name}`, 1, ['--direct-reads', 'off']);
    return new Node('the reference', cluster, 1);
  }

  /** It has no read lease, so its reads need a round trip. */
  async leader(): Promise<Node> {
    const cluster = await this.#cluster('three', 3);
    await cluster.untilReady();
    this.#term ??= await highestTerm(cluster);
    return new Node('the leader', cluster, await cluster.untilLeader());
  }

  async leaderOfFive(): Promise<Node> {
    const cluster = await this.#cluster('five', 5);
    await cluster.untilReady();
    return new Node('the leader of five', cluster, await cluster.untilLeader());
  }

  async follower(): Promise<Node> {
    const { cluster, id } = await this.leader();
    return new Node('a follower', cluster, cluster.others(id)[0]!);
  }

  /** The three ways in which a node may come to read. */
  readers(): Promise<[Node, Node, Node]> {
    return Promise.all([this.lone(), this.leader(), this.follower()]);
  }

  forgetElections(): void {
    this.#term = null;
  }

  /** Whether the current test has used the three nodes, and they have had an election since. */
  async #hasHadElection(): Promise<boolean> {
    if (this.#term === null) return false;
    return (await highestTerm(await this.#cluster('three', 3))) !== this.#term;
  }

  async close(): Promise<void> {
    for (const cluster of await this.booted()) await cluster.close();
    this.#clusters.clear();
  }

  async booted(): Promise<Cluster[]> {
    const boots = await Promise.allSettled(this.#clusters.values());
    return boots.flatMap((boot) => (boot.status === 'fulfilled' ? [boot.value] : []));
  }

  #cluster(name: string, size: number, more: readonly string[] = []): Promise<Cluster> {
    if (!this.#clusters.has(name)) this.#clusters.set(name, this.#boot(name, size, more));
    return this.#clusters.get(name)!;
  }

  async #boot(name: string, size: number, more: readonly string[]): Promise<Cluster> {
    const { netThread, seed: _, ...options } = this.#plan;
    const flags = ['--net', 'native', '--net-thread', netThread, '--durability', 'unsafe', ...more];
    const cluster = await this.#fixture.cluster({ ...options, size, flags, tls: 'allow' });
    // Users and collections need a feature level, which a new cluster takes a moment to reach.
    const node = new Node(name, cluster, 1);
    await until(`${name} has hashes`, PATIENCE_MS, () =>
      node.call('HLEN', 'hash').then(Boolean, () => false),
    );
    return cluster;
  }
}
