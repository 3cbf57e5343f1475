/** The nodes of a benchmark, and what it reads of them. */
import { resolve } from 'node:path';
import { addressText } from '../src/client/address.ts';
import { untilSettled } from '../test/system/groups/placement.ts';
import { Cluster } from '../test/system/harness/cluster.ts';
import { CURRENT, type Program } from '../test/system/harness/node-process.ts';
import { cpuTicksOf, TICKS_PER_SECOND } from './compare/processes.ts';

export interface ServeOptions {
  readonly nodes: number;
  readonly walDirectory: string;
  /** Passed to Node, in NODE_OPTIONS. */
  readonly nodeFlags: readonly string[];
  /** Extra flags for `kv serve`. */
  readonly serveFlags?: readonly string[];
  /** Default: this checkout. */
  readonly program?: Program;
  /** The nodes require TLS, with certificates of a new authority. */
  readonly hasTls?: boolean;
}

export class Servers {
  readonly #cluster: Cluster;

  private constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Resolves when every node says that it is ready. */
  static async start(options: ServeOptions): Promise<Servers> {
    const { nodes: size, nodeFlags, serveFlags = [], program = CURRENT } = options;
    const folder = resolve(options.walDirectory);
    const env = { ...process.env, NODE_OPTIONS: nodeFlags.join(' ') };
    const argsOf = (flags: readonly string[]) => [
      'serve',
      ...flags,
      '--wal-dir',
      folder,
      ...serveFlags,
    ];
    const tls = options.hasTls ? ({ tls: 'require' } as const) : {};
    const plan = { name: 'bench', folder, size, env, argsOf, ...tls };
    return new Servers(await Cluster.boot(plan, false, Array(size).fill(program)));
  }

  /** With several groups: each is in its place, and the leaders are spread evenly. */
  async untilBalanced(): Promise<void> {
    await untilSettled(this.#cluster, this.#cluster.ids);
  }

  get ports(): number[] {
    return this.#cluster.members.map(({ port }) => port);
  }

  get pids(): number[] {
    return this.#cluster.members.map(({ process }) => process!.pid);
  }

  /** The certificate of the authority. Only with `hasTls`. */
  get caFile(): string {
    return this.#cluster.authority.ca;
  }

  /** The Prometheus text of the node with that client port. */
  async metrics(port: number): Promise<string> {
    const text = await this.#cluster.get(1 + this.ports.indexOf(port), '/metrics');
    if (text === null) throw new Error(`the node at port ${port} does not serve its metrics`);
    return text;
  }

  /** The client addresses, the leader's first. */
  async addresses(): Promise<string[]> {
    const cluster = this.#cluster;
    const leader = await cluster.untilLeader();
    return [leader, ...cluster.others(leader)].map((id) => addressText(cluster.address(id)));
  }

  /** From the first node's metrics: `unsafe`, `durable` or `strict`. */
  async durability(): Promise<string> {
    const metrics = (await this.#cluster.get(1, '/metrics')) ?? '';
    return /^apex_durability\{mode="([a-z]+)"\} 1$/m.exec(metrics)?.[1] ?? 'unknown';
  }

  /** CPU that all nodes together have taken, user and system. Linux only. */
  cpuSeconds(): number {
    return this.cpuSecondsByNode().reduce((sum, seconds) => sum + seconds);
  }

  cpuSecondsByNode(): number[] {
    return this.pids.map((pid) => cpuTicksOf(pid) / TICKS_PER_SECOND);
  }

  async stop(): Promise<void> {
    await this.#cluster.stop();
  }
}
