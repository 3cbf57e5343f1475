/** The nodes of a benchmark, and what it reads of them. */
import { resolve } from 'node:path';
import { addressText } from '../src/client/address.ts';
import { Cluster } from '../test/system/harness/cluster.ts';
import { cpuTicksOf, TICKS_PER_SECOND } from './compare/processes.ts';

export interface ServeOptions {
  readonly nodes: number;
  readonly walDirectory: string;
  /** Passed to Node, in NODE_OPTIONS. */
  readonly nodeFlags: readonly string[];
  /** Extra flags for `kv serve`. */
  readonly serveFlags?: readonly string[];
}

export class Servers {
  readonly #cluster: Cluster;

  private constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Resolves when every node says that it is ready. */
  static async start(options: ServeOptions): Promise<Servers> {
    const { nodes: size, nodeFlags, serveFlags = [] } = options;
    const folder = resolve(options.walDirectory);
    const env = { ...process.env, NODE_OPTIONS: nodeFlags.join(' ') };
    const argsOf = (flags: readonly string[]) => [
      'serve',
      ...flags,
      '--wal-dir',
      folder,
      ...serveFlags,
    ];
    return new Servers(await Cluster.boot({ name: 'bench', folder, size, env, argsOf }, false));
  }

  get ports(): number[] {
    return this.#cluster.members.map(({ port }) => port);
  }

  get pids(): number[] {
    return this.#cluster.members.map(({ process }) => process!.pid);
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
    return this.pids.reduce((sum, pid) => sum + cpuTicksOf(pid), 0) / TICKS_PER_SECOND;
  }

  async stop(): Promise<void> {
    await this.#cluster.stop();
  }
}
