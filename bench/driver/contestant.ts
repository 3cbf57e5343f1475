/** What a contestant is, and how it is started. nodes.ts, redis.ts, etcd.ts and postgres.ts have the kinds. */
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Access } from '../../src/client/access.ts';
import type { Address } from '../../src/client/address.ts';
import { RespConnection } from '../../src/client/resp-connection.ts';
import { openResp } from '../../src/client/resp-login.ts';
import { textOf } from '../../src/core/protocol/resp/client.ts';
import { HOST } from '../../src/runtime/testing/ports.ts';
import type { Cluster } from '../../test/system/harness/cluster.ts';

/** Only catches hangs. */
export const PATIENCE_MS = 120_000;

interface Processes {
  /** Has the data of all processes. */
  readonly folder: string;
  /** How loads connect. A `fill` that adds a user may add its login. */
  access: Access;
  /** The client port of each process. That of the process which takes the load comes first. */
  ports: readonly number[];
  /** In the order of `ports`. */
  pids: readonly number[];
}

export interface Nodes extends Processes {
  readonly kind: 'nodes';
  readonly cluster: Cluster;
  /** Orders `ports` and `pids` again, since an election may have happened. */
  findLeader(): Promise<void>;
}

export interface Redis extends Processes {
  readonly kind: 'redis';
}

export interface Etcd extends Processes {
  readonly kind: 'etcd';
  restart(): Promise<void>;
}

export interface Postgres extends Processes {
  readonly kind: 'postgres';
}

/** A contestant that has been started. */
export type Server = Nodes | Redis | Etcd | Postgres;

export interface Contestant<Kind extends Server = Server> {
  readonly name: string;
  /** Starts the processes in an empty folder, and tells `cleanup` how to stop them. */
  readonly boot: (folder: string, cleanup: AsyncDisposableStack) => Promise<Kind>;
  /** Runs once after the start and is not measured. It writes what the loads need. */
  readonly fill?: ((server: Server) => Promise<unknown>) | undefined;
}

/** A temporary folder, which `cleanup` removes. */
export function scratchFolder(cleanup: AsyncDisposableStack): string {
  const folder = mkdtempSync(join(tmpdir(), 'apex-kv-bench-'));
  cleanup.defer(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

/** Disposing of the result stops its processes and removes their data. */
export async function start<Kind extends Server>(
  contestant: Contestant<Kind>,
): Promise<Kind & AsyncDisposable> {
  await using cleanup = new AsyncDisposableStack();
  const server = await contestant.boot(scratchFolder(cleanup), cleanup);
  await contestant.fill?.(server);
  const kept = cleanup.move();
  return Object.assign(server, { [Symbol.asyncDispose]: () => kept.disposeAsync() });
}

export const addressOf = ({ ports }: Pick<Server, 'ports'>, at = 0): Address => ({
  host: HOST,
  port: ports[at]!,
});

export const connect = (address: Address): RespConnection =>
  new RespConnection(address, { timeoutMs: PATIENCE_MS });

/** Returns the reply's text. Throws if the reply is an error. */
export async function call(connection: RespConnection, ...words: string[]): Promise<string> {
  const reply = await connection.call(...words);
  if (reply.kind === '-') throw new Error(`${words[0]} failed: ${textOf(reply)}`);
  return textOf(reply) ?? '';
}

/** The same on a connection of its own, to the process that takes the load. */
export async function callAt(server: Server, ...words: string[]): Promise<string> {
  const connection = await openResp(addressOf(server), server.access, PATIENCE_MS);
  return await call(connection, ...words).finally(() => connection.close());
}
