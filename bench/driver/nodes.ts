/** Our own nodes as a contestant, started by the launcher of this checkout or of another. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Cluster, until } from '../../test/system/harness/cluster.ts';
import { CannotRun } from './benchmark.ts';
import { type Contestant, type Nodes, PATIENCE_MS, type Server } from './contestant.ts';
import { outputOf } from './processes.ts';
import { sum } from './rounds.ts';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));
export const KV = join(ROOT, 'bin/kv');

/** Without these, a checkout whose helper is not built would silently run on the plain ports. */
export const NATIVE = ['--net', 'native', '--disk', 'native'];

const SETTING_TRIES = 20;
const SETTING_PAUSE_MS = 500;

export interface NodesOptions extends Pick<Contestant, 'fill'> {
  /** Default: 1. */
  readonly size?: number;
  /** The folder of another checkout, such as one of an older commit. */
  readonly tree?: string;
  /** More flags for `kv serve`. */
  readonly flags?: readonly string[];
  /** Flags for Node itself. */
  readonly nodeFlags?: readonly string[];
  /** Settings of the cluster, as `kv config set` takes them. */
  readonly settings?: Readonly<Record<string, string>>;
  /** The nodes require TLS, with certificates of a new authority. */
  readonly hasTls?: boolean;
  /** The load goes to a follower, and not to the leader. */
  readonly isAtFollower?: boolean;
}

export function nodes(name: string, options: NodesOptions = {}): Contestant<Nodes> {
  const { size = 1, tree = ROOT, flags = [], nodeFlags = [], hasTls, fill } = options;
  const launcher = resolve(tree, 'bin/kv');
  if (!existsSync(launcher)) {
    throw new CannotRun(`--against needs a source tree, but ${tree} has no bin/kv`);
  }
  const boot: Contestant<Nodes>['boot'] = async (folder, cleanup) => {
    const env = { ...process.env, NODE_OPTIONS: nodeFlags.join(' ') };
    const argsOf = (own: readonly string[]) => ['serve', ...own, '--wal-dir', folder, ...flags];
    const plan = { name, folder, size, env, argsOf, ...(hasTls && { tls: 'require' as const }) };
    const cluster = await Cluster.boot(plan, false, Array(size).fill([launcher]));
    cleanup.defer(async () => void (await cluster.stop()));
    for (const setting of Object.entries(options.settings ?? {})) {
      await configure(cluster, setting, launcher);
    }
    const server = serverOf(cluster, options);
    await server.findLeader();
    return server;
  };
  return { name, boot, fill };
}

function serverOf(cluster: Cluster, { hasTls, isAtFollower }: NodesOptions): Nodes {
  const files = { certFile: null, keyFile: null, serverName: null };
  return {
    kind: 'nodes',
    cluster,
    folder: cluster.folder,
    access: { tls: hasTls ? { ...files, caFile: cluster.authority.ca } : null, login: null },
    ports: [],
    pids: [],
    async findLeader() {
      const leader = cluster.ids.length === 1 ? 1 : await cluster.untilLeader();
      const members = [leader, ...cluster.others(leader)].map((id) => cluster.member(id));
      if (isAtFollower) members.reverse();
      this.ports = members.map(({ port }) => port);
      this.pids = members.map(({ process }) => process!.pid);
    },
  };
}

/** Retries for the length of an election, because a busy machine may cause one. */
export async function configure(
  cluster: Cluster,
  setting: readonly [name: string, value: string],
  launcher = KV,
): Promise<void> {
  const http = cluster.ids.map((id) => cluster.httpAddress(id)).join(',');
  for (let triesLeft = SETTING_TRIES; ; triesLeft--) {
    try {
      return void (await outputOf(launcher, ['config', 'set', ...setting, '--http', http]));
    } catch (error) {
      if (triesLeft === 0) throw error;
      await sleep(SETTING_PAUSE_MS);
    }
  }
}

/** Makes a follower the leader. It then takes the load. */
export async function transferLeadership(server: Nodes): Promise<void> {
  const { cluster } = server;
  const leader = await cluster.untilLeader();
  const { id, program } = cluster.member(cluster.others(leader)[0]!);
  const http = cluster.httpAddress(leader);
  await outputOf(program[0], ['member', 'transfer-leader', `${id}`, '--http', http]);
  await until(`node ${id} leads`, PATIENCE_MS, async () => (await cluster.leader()) === id);
  await server.findLeader();
}

/** The Prometheus text of the node that takes the load, or of that at `at`. It is empty for other servers. */
export async function metricsOf(server: Server, at = server.ports[0]): Promise<string> {
  if (server.kind !== 'nodes') return '';
  const { id } = server.cluster.members.find(({ port }) => port === at)!;
  const text = await server.cluster.get(id, '/metrics');
  if (text === null) throw new Error(`node ${id} does not serve its metrics`);
  return text;
}

/** The Prometheus texts of all nodes, one after the other. */
export async function allMetricsOf(server: Server): Promise<string> {
  const texts = server.ports.map((port) => metricsOf(server, port));
  return (await Promise.all(texts)).join('\n');
}

/** The sum of a Prometheus series over its labels. `label`, such as `op="get"`, chooses among them. */
export function counterOf(metrics: string, name: string, label = ''): number {
  const lines = metrics.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'gm'));
  return sum([...lines].filter(([line]) => line.includes(label)).map(([, value]) => Number(value)));
}
