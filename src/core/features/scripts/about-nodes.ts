/**
 * Redis' commands about a node, as a script sees them from level 5 on. Every replica runs the
 * script, so they tell only what all replicas know. Their request brings the subscribers (subscribers.ts).
 */

import { WORK } from '../../budget/budget.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { error, literal, NOT_AN_INTEGER, type Reply } from '../../commands/replies.ts';
import { LOCAL, NO_KEY, translated } from '../../commands/row.ts';
import { slotOf } from '../../commands/slot.ts';
import type { StoreState } from '../../engine/state.ts';
import { logicalBytes } from '../../engine/totals.ts';
import { DATABASES } from '../../types.ts';
import { COUNTED, channels, numpat, numsub } from '../pubsub/public.ts';
import { redisVersionAt } from '../settings/public.ts';
import type { ScriptCall } from './callable.ts';

type Translate = (call: ScriptCall) => Reply;
type Section = readonly [title: string, lines: readonly string[]];

const ZERO = literal(':0\r\n');

const wait: Translate = ({ args }) => {
  if (args.integer(1) === null) return NOT_AN_INTEGER;
  const timeout = args.integer(2);
  if (timeout === null) return error('ERR timeout is not an integer or out of range');
  return timeout < 0 ? error('ERR timeout is negative') : ZERO;
};

/** One of several groups does not know the figures of the cluster. Both are from before the request. */
function figuresOf(state: StoreState): { memory: string[]; keyspace: string[] | null } {
  if (state.settings!.groupCount > 1) return { memory: [], keyspace: null };
  const keyspace = state.tables
    .filter(({ database, keys }) => database < DATABASES && keys > 0)
    .sort((left, right) => left.database - right.database)
    .map(
      (it) =>
        `db${it.database}:keys=${it.keys},expires=${it.expiringKeys - it.lastingHashes},avg_ttl=0`,
    );
  return { memory: [`used_memory:${logicalBytes(state)}`], keyspace };
}

/** These texts belong to the feature level, so they do not follow the node's INFO. */
function sectionsOf({ state, clockMs }: ScriptCall): Section[] {
  const { memory, keyspace } = figuresOf(state);
  const { maxmemory, maxmemoryPolicy } = state.settings!.named;
  const version = `redis_version:${redisVersionAt(state.settings!.featureLevel)}`;
  const time = `server_time_usec:${Math.floor(clockMs)}000`;
  const isCluster = isClusterMode(state);
  // The store does not know which members are connected.
  const replicas = state.settings!.featureLevel < SINCE.fullerScripts ? ['connected_slaves:0'] : [];
  return [
    [
      'Server',
      [version, `redis_mode:${isCluster ? 'cluster' : 'standalone'}`, 'arch_bits:64', time],
    ],
    ['Memory', [...memory, `maxmemory:${maxmemory}`, `maxmemory_policy:${maxmemoryPolicy}`]],
    ['Persistence', ['loading:0', 'aof_enabled:1']],
    ['Replication', ['role:master', ...replicas]],
    ['Cluster', [`cluster_enabled:${Number(isCluster)}`]],
    ...(keyspace === null ? [] : [['Keyspace', keyspace] as const]),
  ];
}

function isWanted(args: Arguments, title: string): boolean {
  const names = [title.toUpperCase(), 'DEFAULT', 'ALL', 'EVERYTHING'];
  for (let word = 1; word < args.count; word++) if (args.oneOf(word, names) !== null) return true;
  return args.count === 1;
}

const info: Translate = (call) => {
  call.state.budget.spent += 16 * WORK.KEY + 8 * WORK.STEP * call.args.count;
  const texts = sectionsOf(call)
    .filter(([title]) => isWanted(call.args, title))
    .map(([title, lines]) => [`# ${title}`, ...lines, ''].join('\r\n'));
  return (out) => out.verbatim(texts.join('\r\n'));
};

/** Below level 8, a script saw no cluster mode. */
const isClusterMode = ({ settings }: StoreState): boolean =>
  settings!.featureLevel >= SINCE.fullerScripts && settings!.named.clusterMode === 'on';

const cluster: Translate = ({ args, state }) => {
  if (!isClusterMode(state)) return error('ERR This instance has cluster support disabled');
  if (args.count !== 3 || !args.is(1, 'KEYSLOT'))
    return error('ERR Of CLUSTER, a script can call only KEYSLOT');
  state.budget.spent += 8 * WORK.STEP * args.bytes[2]!;
  return literal(`:${slotOf(args.view(2))}\r\n`);
};

export const NODE_COMMANDS = [
  ...translated<Translate>('server', SINCE.moreInScripts, [
    ['WAIT', 3, LOCAL, NO_KEY, wait, ''],
    ['INFO', -1, LOCAL, NO_KEY, info, ''],
    ['CLUSTER', -2, LOCAL, NO_KEY, cluster, ''],
  ]),
  ...translated<Translate>('pubsub', SINCE.moreInScripts, [
    ['PUBSUB|CHANNELS', -2, LOCAL, NO_KEY, channels(COUNTED.CHANNEL), ''],
    ['PUBSUB|SHARDCHANNELS', -2, LOCAL, NO_KEY, channels(COUNTED.SHARD), ''],
    ['PUBSUB|NUMSUB', -2, LOCAL, NO_KEY, numsub(COUNTED.CHANNEL), ''],
    ['PUBSUB|SHARDNUMSUB', -2, LOCAL, NO_KEY, numsub(COUNTED.SHARD), ''],
    ['PUBSUB|NUMPAT', 2, LOCAL, NO_KEY, numpat, ''],
  ]),
];
