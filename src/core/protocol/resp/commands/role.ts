/**
 * The role that a node reports in INFO, ROLE and HELLO. By default each node with a quorum is a master
 * without replicas, because it takes any command. With `follower-role replica` it agrees with SENTINEL.
 */
import type { Place } from '../directory.ts';
import type { Answer } from '../local.ts';
import type { Server } from '../server.ts';

type Role =
  | { readonly kind: 'alone'; readonly offset: number }
  | { readonly kind: 'master'; readonly offset: number; readonly replicas: readonly Place[] }
  | { readonly kind: 'replica'; readonly offset: number; readonly master: Place }
  /** Balancers look for `role:master`, so the node reports as a replica without its master. */
  | { readonly kind: 'cut-off' };

const tellsRoles = ({ directory }: Server): boolean => directory.named().followerRole === 'replica';

function roleOf(server: Server): Role {
  const { isCutOff, appliedIndex: offset } = server.status();
  if (isCutOff) return { kind: 'cut-off' };
  if (!tellsRoles(server)) return { kind: 'alone', offset };
  const { self, master, replicas } = server.directory.topology();
  if (master === null) return { kind: 'cut-off' };
  if (master.id !== self.id) return { kind: 'replica', offset, master };
  return { kind: 'master', offset, replicas: replicas.filter(({ isUp }) => isUp) };
}

export const helloRole = (server: Server): string =>
  tellsRoles(server) && roleOf(server).kind !== 'master' ? 'replica' : 'master';

/** The section Replication of INFO. */
export function replicationFields(server: Server): Record<string, string | number> {
  const own = roleOf(server);
  switch (own.kind) {
    case 'alone':
      return { role: 'master', connected_slaves: 0 };
    case 'cut-off':
      return replicaFields(server, null);
    case 'master': {
      const lines = own.replicas.map(({ host, port, offset }, at) => [
        `slave${at}`,
        `ip=${host},port=${port},state=online,offset=${offset}`,
      ]);
      return {
        role: 'master',
        connected_slaves: lines.length,
        ...Object.fromEntries(lines),
        master_repl_offset: own.offset,
      };
    }
    case 'replica':
      return replicaFields(server, own.master);
  }
}

/** Monitors read Redis' fields without testing for them. Null: the link to the master is down. */
function replicaFields(server: Server, master: Place | null): Record<string, string | number> {
  const { appliedIndex: offset, leaderSilenceMs } = server.status();
  const silenceSeconds = leaderSilenceMs === null ? -1 : Math.floor(leaderSilenceMs / 1000);
  const link =
    master === null
      ? {
          master_link_status: 'down',
          master_link_down_since_seconds: silenceSeconds,
          master_host: '',
          master_port: 0,
        }
      : { master_host: master.host, master_port: master.port, master_link_status: 'up' };
  return {
    role: 'slave',
    ...link,
    master_last_io_seconds_ago: master === null ? -1 : silenceSeconds,
    master_sync_in_progress: 0,
    slave_repl_offset: offset,
    slave_read_only: 0,
    connected_slaves: 0,
    master_repl_offset: offset,
  };
}

export const role: Answer =
  ({ server }) =>
  (out) => {
    const own = roleOf(server);
    if (own.kind === 'alone' || own.kind === 'master') {
      const replicas = own.kind === 'master' ? own.replicas : [];
      out.array(3);
      out.string('master');
      out.integer(own.offset);
      out.array(replicas.length);
      for (const { host, port, offset } of replicas) {
        out.array(3);
        for (const field of [host, port, offset]) out.string(`${field}`);
      }
      return;
    }
    const linked = own.kind === 'replica' ? own : null;
    out.array(5);
    out.string('slave');
    out.string(linked?.master.host ?? '');
    out.integer(linked?.master.port ?? 0);
    out.string(linked === null ? 'connect' : 'connected');
    out.integer(linked?.offset ?? -1);
  };
