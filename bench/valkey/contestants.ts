/** Starts the servers of `npm run bench -- valkey`: a source tree's nodes, or Valkey. */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { RespConnection } from '../../src/client/resp-connection.ts';
import { textOf } from '../../src/core/protocol/resp/client.ts';
import { TestAuthority } from '../../src/runtime/testing/certificates.ts';
import { PEER_PORTS } from '../compare/processes.ts';
import { spawnRedis, untilReplicating } from '../compare/redis.ts';
import { freePorts, HOST } from '../ports.ts';
import { Servers } from '../servers.ts';

/** `three` is the leader with a read lease. The last two have no leases. */
export const SETUPS = ['one', 'three', 'no-lease', 'follower'] as const;
export type Setup = (typeof SETUPS)[number];

const HTTP_PORT_OFFSET = 2000;
const REPLY_WITHIN_MS = 30_000;

export interface Arena {
  readonly setup: Setup;
  /** With TLS. Only for one node. */
  readonly isSecure: boolean;
  /** An empty folder for this contestant. */
  readonly folder: string;
  /** Stops the servers. */
  readonly cleanup: AsyncDisposableStack;
}

/** Where a load goes. */
export interface Entrance {
  readonly port: number;
  readonly isValkey: boolean;
  /** The authority's certificate. Null: no TLS. */
  readonly ca: Buffer | null;
  /** All of the contestant's processes. That of the port comes first. */
  readonly pids: readonly number[];
}

export interface Contestant {
  /** An election can change it. */
  entrance(): Promise<Entrance>;
  /** The Prometheus text of the server at that entrance. */
  metrics(entrance: Entrance): Promise<string>;
}

/** Returns the reply's text. Throws if it is an error. */
export async function callAt(
  { port, ca }: Pick<Entrance, 'port' | 'ca'>,
  words: readonly string[],
): Promise<string> {
  const options = { timeoutMs: REPLY_WITHIN_MS, tls: ca === null ? null : { ca } };
  const connection = new RespConnection({ host: HOST, port }, options);
  const reply = await connection.call(...words).finally(() => connection.close());
  if (reply.kind === '-') throw new Error(`${words[0]} failed: ${textOf(reply)}`);
  return textOf(reply) ?? '';
}

export const launcherOf = (tree: string): string => join(tree, 'bin/kv');

/** An error message if one of the folders is no source tree. */
export function strangerAmong(trees: readonly string[]): string | null {
  const stranger = trees.find((tree) => !existsSync(launcherOf(tree)));
  if (stranger === undefined) return null;
  return `--against needs a source tree, but ${stranger} has no bin/kv`;
}

export async function startTree(
  tree: string,
  flags: readonly string[],
  { setup, isSecure, folder, cleanup }: Arena,
): Promise<Contestant> {
  const servers = await Servers.start({
    nodes: setup === 'one' ? 1 : 3,
    walDirectory: folder,
    nodeFlags: [],
    // Otherwise a tree whose helper is not built would silently run on the plain ports.
    serveFlags: ['--net', 'native', '--disk', 'native', ...flags],
    program: [launcherOf(tree)],
    hasTls: isSecure,
  });
  cleanup.defer(() => servers.stop());
  if (setup === 'three') {
    const http = servers.ports.map((port) => `${HOST}:${port + HTTP_PORT_OFFSET}`).join(',');
    const words = ['config', 'set', 'read-leases', 'on', '--http', http];
    await promisify(execFile)(launcherOf(tree), words);
  }
  return {
    async entrance() {
      const ports = (await servers.addresses()).map((it) => Number(it.split(':').at(-1)));
      if (setup === 'follower') ports.reverse();
      const pids = ports.map((port) => servers.pids[servers.ports.indexOf(port)]!);
      return {
        port: ports[0]!,
        isValkey: false,
        ca: isSecure ? readFileSync(servers.caFile) : null,
        pids,
      };
    },
    metrics: ({ port }) => servers.metrics(port),
  };
}

/** In every setup of three, the load goes to a primary with two replicas. */
export async function startValkey(program: string, arena: Arena): Promise<Contestant> {
  const { setup, isSecure, folder, cleanup } = arena;
  const pids: number[] = [];
  const start = async (flags: readonly string[]): Promise<number> => {
    const { daemon, port } = await spawnRedis(program, join(folder, `${pids.length}`), flags);
    cleanup.defer(() => daemon.stop());
    pids.push(daemon.pid);
    return port;
  };
  const secure = isSecure ? await tlsOf(folder) : null;
  const port = await start(secure?.flags ?? []);
  if (setup !== 'one') {
    while (pids.length < 3) await start(['--replicaof', HOST, `${port}`]);
    await untilReplicating(port, 2);
  }
  const entrance = { port: secure?.port ?? port, isValkey: true, ca: secure?.ca ?? null, pids };
  return { entrance: async () => entrance, metrics: async () => '' };
}

async function tlsOf(folder: string) {
  const { cert, key, ca } = await (await TestAuthority.create(join(folder, 'tls'))).server();
  // The first free port becomes the plain one.
  const port = (await freePorts(2, PEER_PORTS))[1]!;
  const flags = ['--tls-port', `${port}`, '--tls-auth-clients', 'no'];
  flags.push('--tls-cert-file', cert, '--tls-key-file', key);
  return { port, flags, ca: readFileSync(ca) };
}
