/**
 * The commands about the server. A node with a quorum describes itself as a standalone Redis master,
 * because clients may send it any command. Figures that we do not have are left out.
 */
import { matchesGlob } from '../../../../base/glob.ts';
import { TX } from '../../../transaction.ts';
import { VALUE_BYTES_MAX } from '../../../types.ts';
import { latin1Bytes } from '../arguments.ts';
import { commandGroup, NO_KEY, type Translate } from '../command.ts';
import { EMPTY_ARRAY, error, NOT_AN_INTEGER, OK, SYNTAX_ERROR } from '../replies.ts';
import type { ServerStatus } from '../writer.ts';
import { REDIS_VERSION } from './connection.ts';
import { hasFlushSyntax } from './keys.ts';

type Fields = Readonly<Record<string, string | number>>;

/** Balancers look for `role:master`. This is how a Redis replica without its master reports. */
const CUT_OFF: Fields = { role: 'slave', master_link_status: 'down' };

function sectionsOf(status: ServerStatus): Readonly<Record<string, Fields>> {
  const { keys, storeBytes } = status;
  const expires = Math.min(keys, status.expiringKeys);
  return {
    Server: {
      redis_version: REDIS_VERSION,
      redis_mode: 'standalone',
      arch_bits: 64,
      server_time_usec: status.wallMs * 1000,
      uptime_in_seconds: Math.floor(status.uptimeMs / 1000),
      uptime_in_days: Math.floor(status.uptimeMs / 86_400_000),
      apex_server: status.server,
      apex_node: status.nodeId,
      apex_leader: status.leaderId,
    },
    Clients: {
      connected_clients: status.connections,
      maxclients: status.connectionsMax,
      blocked_clients: 0,
    },
    Memory: {
      used_memory: storeBytes,
      used_memory_human: `${(storeBytes / 2 ** 20).toFixed(2)}M`,
      maxmemory: 0,
      maxmemory_policy: 'noeviction',
      apex_quota: status.quotaBytes,
    },
    Persistence: { loading: Number(status.isLoading), aof_enabled: 1 },
    Stats: {
      total_commands_processed: status.commands,
      rejected_connections: status.connectionsRefused,
      evicted_keys: 0,
    },
    Replication: { ...(status.isCutOff ? CUT_OFF : { role: 'master' }), connected_slaves: 0 },
    Cluster: { cluster_enabled: 0 },
    Keyspace: keys === 0 ? {} : { db0: `keys=${keys},expires=${expires},avg_ttl=0` },
  };
}

/** Clients send INFO to connect, so it needs no leader. Only `INFO keyspace` asks the store. */
const info: Translate = ({ args, payload }) => {
  const wanted = new Set<string>();
  for (let word = 1; word < args.count; word++) wanted.add(args.quoted(word).toLowerCase());
  const wantsAll = args.count === 1 || ['all', 'default', 'everything'].some((n) => wanted.has(n));
  if (wanted.has('keyspace')) payload.addWithKey(TX.COUNT);
  return (out, rows) => {
    let status = out.status();
    if (rows.hasMore) {
      rows.next();
      status = { ...status, keys: rows.number() };
    }
    const texts: string[] = [];
    for (const [title, fields] of Object.entries(sectionsOf(status))) {
      if (!wantsAll && !wanted.has(title.toLowerCase())) continue;
      const lines = Object.entries(fields).map(([name, value]) => `${name}:${value}\r\n`);
      texts.push(`# ${title}\r\n${lines.join('')}`);
    }
    out.verbatim(texts.join('\r\n'));
  };
};

/** The settings that programs ask for. `databases` and `maxmemory` have Redis' defaults. */
const SETTINGS: ReadonlyMap<string, string> = new Map([
  ['appendonly', 'yes'],
  ['databases', '16'],
  ['maxmemory', '0'],
  ['maxmemory-policy', 'noeviction'],
  ['notify-keyspace-events', ''],
  ['proto-max-bulk-len', `${VALUE_BYTES_MAX}`],
  ['replica-read-only', 'yes'],
  ['save', ''],
  ['timeout', '0'],
]);

const configGet: Translate = ({ args }) => {
  const found = new Map<string, readonly [name: string, value: string]>();
  for (let word = 2; word < args.count; word++) {
    const typed = args.quoted(word);
    const pattern = typed.toLowerCase();
    for (const [name, value] of SETTINGS) {
      if (found.has(name) || !matchesGlob(latin1Bytes(pattern), latin1Bytes(name), 0, name.length))
        continue;
      found.set(name, [pattern === name ? typed : name, value]);
    }
  }
  return (out) => {
    out.map(found.size);
    for (const pair of found.values()) for (const text of pair) out.string(text);
  };
};

/** Succeeds only if it would change nothing. */
const configSet: Translate = ({ args }) => {
  if (args.count % 2 === 1) return SYNTAX_ERROR;
  for (let word = 2; word < args.count; word += 2) {
    const name = args.quoted(word);
    const value = SETTINGS.get(name.toLowerCase());
    if (value === undefined) {
      return error(`ERR Unknown option or number of arguments for CONFIG SET - '${name}'`);
    }
    if (!args.is(word + 1, value.toUpperCase())) {
      const cause = "can't set immutable config";
      return error(`ERR CONFIG SET failed (possibly related to argument '${name}') - ${cause}`);
    }
  }
  return OK;
};

const time: Translate = () => (out) => {
  const { wallMs } = out.status();
  out.array(2);
  out.string(`${Math.floor(wallMs / 1000)}`);
  out.string(`${Math.floor(wallMs % 1000) * 1000}`);
};

/** Its reply follows those of earlier writes, which a quorum has by then. So it need not wait. */
const wait: Translate = ({ args }) => {
  if (args.integer(1) === null) return NOT_AN_INTEGER;
  const timeout = args.integer(2);
  if (timeout === null) return error('ERR timeout is not an integer or out of range');
  if (timeout < 0) return error('ERR timeout is negative');
  return (out) => out.integer(out.status().syncedReplicas);
};

const cluster: Translate = () => error('ERR This instance has cluster support disabled');

const functionFlush: Translate = ({ args }) => {
  if (hasFlushSyntax(args, 2)) return OK;
  if (args.count === 3) return error('ERR FUNCTION FLUSH only supports SYNC|ASYNC option');
  const cause = `unknown subcommand or wrong number of arguments for '${args.quoted(1)}'`;
  return error(`ERR ${cause}. Try FUNCTION HELP.`);
};

export const SERVER_COMMANDS = commandGroup('server', [
  ['info', -1, 'read', NO_KEY, info, 'Describes the node'],
  ['config|get', -3, 'local', NO_KEY, configGet, 'Returns the settings that programs ask for'],
  ['config|set', -4, 'local', NO_KEY, configSet, 'Accepts the value that a setting already has'],
  ['time', 1, 'local', NO_KEY, time, "Returns the node's clock"],
  ['wait', 3, 'local', NO_KEY, wait, 'Counts the followers that have every acknowledged write'],
  ['cluster', -2, 'local', NO_KEY, cluster, 'Reports that this is not a Redis Cluster'],
  ['module|list', 2, 'local', NO_KEY, () => EMPTY_ARRAY, 'Returns no modules'],
  ['function|flush', -2, 'local', NO_KEY, functionFlush, 'Succeeds: there are no functions'],
]);
