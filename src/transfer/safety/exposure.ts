/** What a server shows to a client without a login, and whether a copy shows more than its source. */
import { type Access, AccessError } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import { RIGHT } from '../../core/access/categories.ts';
import { ACCESS, EVERY_DATABASE, EVERYTHING, type Grant } from '../../core/access/rights.ts';
import { Users } from '../../core/access/users.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { ClusterConnection } from '../connection.ts';

export interface Exposure {
  /** Such a client can change users or take a backup, and so reach every key. */
  readonly isOperator: boolean;
  /** The keys that it can read in each API. */
  readonly redis: readonly Grant[];
  readonly etcd: readonly Grant[];
}

export const OPEN: Exposure = { isOperator: true, redis: [EVERYTHING], etcd: [EVERYTHING] };
export const CLOSED: Exposure = { isOperator: false, redis: [], etcd: [] };

/** A move from Redis or etcd puts no key into the other API, which may therefore stay open. */
export const closedIn = (api: 'redis' | 'etcd'): Exposure => ({
  ...OPEN,
  isOperator: false,
  [api]: [],
});

/** The exposure of a cluster whose record of users has these lines. */
export function exposureOf(lines: readonly string[]): Exposure {
  const users = new Users();
  users.load(lines.join('\n'));
  const { anonymous } = users;
  const etcdKeys = users.forEtcd(anonymous)?.etcdKeys ?? [];
  return {
    isOperator: [RIGHT.ADMIN, RIGHT.BACKUP].some((right) => anonymous?.rights.has(right)),
    redis: anonymous?.rights.readable ?? [],
    etcd: etcdKeys.filter(({ access }) => (access & ACCESS.READ) !== 0),
  };
}

const covers = (wide: Grant, narrow: Grant): boolean =>
  (wide.database === EVERY_DATABASE || wide.database === narrow.database) &&
  (wide.isPrefix
    ? narrow.name.startsWith(wide.name)
    : !narrow.isPrefix && narrow.name === wide.name);

export function isMoreOpen(copy: Exposure, source: Exposure): boolean {
  const exceeds = (api: 'redis' | 'etcd'): boolean =>
    copy[api].some((grant) => !source[api].some((wide) => covers(wide, grant)));
  return (copy.isOperator && !source.isOperator) || exceeds('redis') || exceeds('etcd');
}

export interface Reached {
  readonly nodes: readonly Address[];
  readonly access: Access;
  readonly timeoutMs: number;
}

/**
 * What a stranger finds, who has neither a password nor a certificate.
 *
 * all           it reads every key
 * some          it reads some keys
 * none          it reads no key
 * certificate   the server ends the handshake
 */
export type Sight = 'all' | 'some' | 'none' | 'certificate';

/** Visits a cluster as a stranger. It needs no right there. */
export async function sightOfCluster({ nodes, access, timeoutMs }: Reached): Promise<Sight> {
  const tls = access.tls && { ...access.tls, certFile: null, keyFile: null };
  const stranger = new ClusterConnection(nodes, timeoutMs, { tls, login: null });
  try {
    await stranger.open('--to');
    const [reply] = await stranger.send([['ACL', 'READABLE']]);
    // A cluster that lacks the command has no users.
    if (reply!.kind === '-') return textOf(reply!)!.startsWith('NOAUTH') ? 'none' : 'all';
    const isAll = reply!.items.some(({ items: [kind, name, database] }) => {
      return textOf(kind!) === 'prefix' && textOf(name!) === '' && textOf(database!) === null;
    });
    return isAll ? 'all' : reply!.items.length > 0 ? 'some' : 'none';
  } catch (error) {
    if (!(error instanceof AccessError)) throw error;
    // Protected mode keeps only this machine out, and not the cluster's own network.
    if (error.code === 'PROTECTED_MODE') return 'all';
    return error.code === 'TLS_FAILED' ? 'certificate' : 'none';
  } finally {
    stranger.close();
  }
}
