/** A closed cluster to back up, a closed node to restore into, and what the tests ask of them. */
import { httpGet } from '../../../src/client/http.ts';
import { HOST } from '../../../src/runtime/testing/ports.ts';
import { ADMIN, setUser } from '../harness/closed-cluster.ts';
import { until } from '../harness/cluster.ts';
import type { ClusterOptions, Fixture } from '../harness/fixture.ts';
import type { Started } from '../harness/programs.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import type { Site } from '../harness/site.ts';

export const AS_ARCHIVER = { login: { user: 'archiver', password: 'the password of archiver' } };
/** As from `kv user add --backup`. */
const RIGHTS = ['+@read', '+@backup'];

export interface Sites {
  readonly source: Site;
  readonly target: Site;
}

export async function bootSource(fixture: Fixture, options: ClusterOptions): Promise<Site> {
  const site = await fixture.site({ ...options, isClosed: true });
  const { user, password } = AS_ARCHIVER.login;
  await setUser(site.cluster, 1, user, 'on', `>${password}`, ...RIGHTS);
  return site;
}

export const bootTarget = (fixture: Fixture): Promise<Site> =>
  fixture.site({ size: 1, isClosed: true });

export const timeText = (ms: number): string => new Date(ms).toISOString();

export const flush = ({ client }: Site): Promise<unknown> => client.call(['FLUSHALL']);

/** Takes a lock, and returns its fencing token. */
export async function grant({ client }: Site, name: string): Promise<number> {
  return (await client.call(['LEASE', 'GRANT', name, 86_400_000])) as number;
}

/** Starts `kv backup follow`, and waits for its first snapshot. */
export async function startArchiver(source: Site, words: readonly string[]): Promise<Started> {
  const archiver = source.start(['backup', 'follow', ...words], AS_ARCHIVER);
  await archiver.untilSaid(/took the snapshot/);
  return archiver;
}

export async function finish(archiver: Started): Promise<void> {
  archiver.signal('SIGTERM');
  await archiver.succeed();
}

export async function leaderOf({ cluster }: Site): Promise<number> {
  const tls = { caFile: cluster.authority.ca, certFile: null, keyFile: null, serverName: null };
  const address = { host: HOST, port: cluster.member(1).port + 2000 };
  let leader: number | null = null;
  await until('a leader', PATIENCE_MS, async () => {
    const page = await httpGet(address, '/api/v1/members', PATIENCE_MS, { tls, login: ADMIN });
    leader = typeof page === 'string' ? null : (JSON.parse(page.body).leader ?? null);
    return leader !== null;
  });
  return leader!;
}
