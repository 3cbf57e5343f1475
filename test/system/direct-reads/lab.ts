/** The nodes that the parts of this test share, and their counts of direct reads. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import type { Address } from '../../../src/client/address.ts';
import { exposition } from '../../../src/runtime/testing/exposition.ts';
import { highestTerm } from '../handshakes/crowd.ts';
import { Cluster, until } from '../harness/cluster.ts';
import { demand } from '../harness/verdict.ts';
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

export interface LabPlan {
  readonly folder: string;
  readonly netThread: string;
  readonly isShort: boolean;
  readonly seed: number;
}

/** A cluster boots when a part first asks for one of its nodes. All accept TLS too. */
export class Lab {
  readonly plan: LabPlan;
  readonly #clusters = new Map<string, Promise<Cluster>>();
  readonly #taken = new Set<number>();
  /** The term in which the current part first asked for the leader. */
  #term: number | null = null;

  constructor(plan: LabPlan) {
    this.plan = plan;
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

  beginPart(): void {
    this.#term = null;
  }

  /** Whether the current part has used the three nodes, and they have had an election since. */
  async hasHadElection(): Promise<boolean> {
    if (this.#term === null) return false;
    return (await highestTerm(await this.#cluster('three', 3))) !== this.#term;
  }

  async close(): Promise<void> {
    for (const cluster of await this.booted()) await cluster.close();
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
    const { netThread } = this.plan;
    const folder = mkdtempSync(join(this.plan.folder, `${name}-thread-${netThread}-`));
    const flags = ['--net', 'native', '--net-thread', netThread, '--durability', 'unsafe', ...more];
    const argsOf = (own: readonly string[]) => ['serve', ...own, ...flags];
    const plan = { name, folder, size, argsOf, taken: this.#taken, tls: 'allow' } as const;
    const cluster = await Cluster.boot(plan, false);
    // Users and collections need a feature level, which a new cluster takes a moment to reach.
    const node = new Node(name, cluster, 1);
    await until(`${name} has hashes`, PATIENCE_MS, () =>
      node.call('HLEN', 'hash').then(Boolean, () => false),
    );
    return cluster;
  }
}
