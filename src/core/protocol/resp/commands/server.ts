/**
 * The commands about the server. A node with a quorum describes itself as a standalone Redis master,
 * because clients may send it any command. Figures that we do not have are left out.
 */

import { matchesGlob } from '../../../../base/glob.ts';
import { Arguments, latin1Bytes } from '../../../commands/arguments.ts';
import { hasFlushSyntax } from '../../../commands/keys.ts';
import { EMPTY_ARRAY, error, NOT_AN_INTEGER, OK, SYNTAX_ERROR } from '../../../commands/replies.ts';
import { LOCAL, NO_KEY, READS, SPANS_KEYS } from '../../../commands/row.ts';
import type { Rows } from '../../../commands/rows.ts';
import { COMMANDS_LEVEL } from '../../../settings.ts';
import { TX } from '../../../transaction.ts';
import { DATABASES, STATUS, VALUE_BYTES_MAX } from '../../../types.ts';
import { type Answer, localCommands } from '../local.ts';
import type { DatabaseStatus, ServerStatus } from '../server.ts';
import type { Call } from '../state.ts';
import { REDIS_VERSION } from './connection.ts';

type Fields = Readonly<Record<string, string | number>>;

/** Balancers look for `role:master`. This is how a Redis replica without its master reports. */
const CUT_OFF: Fields = { role: 'slave', master_link_status: 'down' };

function sectionsOf(status: ServerStatus): Readonly<Record<string, Fields>> {
  const { storeBytes } = status;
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
    Keyspace: keyspaceOf(status.databases),
  };
}

function keyspaceOf(databases: readonly DatabaseStatus[]): Fields {
  const fields: Record<string, string> = {};
  for (const [database, { keys, expiringKeys }] of databases.entries()) {
    const expires = Math.min(keys, expiringKeys);
    if (keys > 0) fields[`db${database}`] = `keys=${keys},expires=${expires},avg_ttl=0`;
  }
  return fields;
}

const DBSIZE = Arguments.of([latin1Bytes('DBSIZE')]);

/** Asks the store for the number of keys. Returns how to read that of each database in turn. */
function countKeys({ server, list, payload, database }: Call): (rows: Rows, at: number) => number {
  if (server.level() < COMMANDS_LEVEL && database === 0) {
    payload.addWithKey(TX.COUNT);
    return (rows, at) => (at === 0 && rows.next() === STATUS.VALUE ? rows.number() : 0);
  }
  for (let at = 0; at < DATABASES; at++) list.add(DBSIZE, READS | SPANS_KEYS, at, false);
  return (rows) => rows.nextInteger();
}

/** Clients send INFO to connect, so it needs no leader. Only `INFO keyspace` asks the store. */
const info: Answer = (call) => {
  const { args, server } = call;
  const wanted = new Set<string>();
  for (let word = 1; word < args.count; word++) wanted.add(args.quoted(word).toLowerCase());
  const wantsAll = args.count === 1 || ['all', 'default', 'everything'].some((n) => wanted.has(n));
  const count = wanted.has('keyspace') && call.mayAskStore ? countKeys(call) : null;
  return (out, rows) => {
    let status = server.status();
    if (count !== null) {
      const databases = status.databases.map((own, at) => ({ ...own, keys: count(rows, at) }));
      status = { ...status, databases };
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

const configGet: Answer = ({ args }) => {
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
const configSet: Answer = ({ args }) => {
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

const time: Answer =
  ({ server }) =>
  (out) => {
    const { wallMs } = server.status();
    out.array(2);
    out.string(`${Math.floor(wallMs / 1000)}`);
    out.string(`${Math.floor(wallMs % 1000) * 1000}`);
  };

/** Its reply follows those of earlier writes, which a quorum has by then. So it need not wait. */
const wait: Answer = ({ args, server }) => {
  if (args.integer(1) === null) return NOT_AN_INTEGER;
  const timeout = args.integer(2);
  if (timeout === null) return error('ERR timeout is not an integer or out of range');
  if (timeout < 0) return error('ERR timeout is negative');
  return (out) => out.integer(server.status().syncedReplicas);
};

const cluster: Answer = () => error('ERR This instance has cluster support disabled');

const functionFlush: Answer = ({ args }) => {
  if (hasFlushSyntax(args, 2)) return OK;
  if (args.count === 3) return error('ERR FUNCTION FLUSH only supports SYNC|ASYNC option');
  const cause = `unknown subcommand or wrong number of arguments for '${args.quoted(1)}'`;
  return error(`ERR ${cause}. Try FUNCTION HELP.`);
};

// biome-ignore format: a table
export const SERVER_COMMANDS = localCommands('server', [
  ['INFO [section ...]', -1, LOCAL, NO_KEY, info, 'Describes the node'],
  ['CONFIG|GET pattern [pattern ...]', -3, LOCAL, NO_KEY, configGet,
    'Returns the settings that programs ask for'],
  ['CONFIG|SET setting value [setting value ...]', -4, LOCAL, NO_KEY, configSet,
    'Accepts the value that a setting already has'],
  ['TIME', 1, LOCAL, NO_KEY, time, "Returns the node's clock"],
  ['WAIT replicas timeout', 3, LOCAL, NO_KEY, wait,
    'Counts the followers that have every acknowledged write'],
  ['CLUSTER subcommand [argument ...]', -2, LOCAL, NO_KEY, cluster,
    'Reports that this is not a Redis Cluster'],
  ['MODULE|LIST', 2, LOCAL, NO_KEY, () => EMPTY_ARRAY, 'Returns no modules'],
  ['FUNCTION|FLUSH [ASYNC | SYNC]', -2, LOCAL, NO_KEY, functionFlush,
    'Succeeds: there are no functions'],
]);
