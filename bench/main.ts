/** `npm run bench -- …`: the list of all benchmarks. docs/internals/testing.md#benchmarks explains them. */
import { Command } from 'commander';
import type { Benchmark } from './driver/benchmark.ts';

const program = new Command('bench').showSuggestionAfterError().showHelpAfterError();

type Entry = readonly [Command, summary: string, load: () => Promise<{ benchmark: Benchmark }>];

/** Only the chosen benchmark is loaded, so the others' modules do not share its heap. */
// biome-ignore format: a table
const BENCHMARKS: readonly Entry[] = [
  [program.command('valkey'), 'the requests that programs send, against Valkey: one node and three', () => import('./redis/valkey.ts')],
  [program.command('commands'), "every command's CPU against Valkey's, the worst first; the other interfaces", () => import('./commands/command.ts')],
  [program.command('writes'), 'writes and job queues against Valkey: warm, cold and after a takeover', () => import('./redis/writes.ts')],
  [program.command('regressions'), 'many loads against another checkout, beside the noise', () => import('./redis/regressions.ts')],
  [program.command('redelivery'), 'LPUSH with BRPOP, with redelivery and without', () => import('./redis/redelivery.ts')],
  [program.command('collections'), 'commands on collections and BullMQ, against Valkey', () => import('./redis/collections.ts')],
  [program.command('scripts'), "CPU of Redlock's unlock script, against Valkey", () => import('./redis/scripts.ts')],
  [program.command('search'), 'JSON, queries and vector search on one node; vectors against Redis 8', () => import('./search/command.ts')],
  [program.command('resp'), "the cost of Redis' protocol, against our own and against Redis", () => import('./redis/resp.ts')],
  [program.command('follow'), 'how fast kv import --follow is, and the pause of its cut-over', () => import('./redis/follow.ts')],
  [program.command('cache'), "eviction: hit ratios beside Valkey's, and the SET rate of a full cache", () => import('./cache/run.ts')],
  [program.command('etcd'), "CPU and memory of etcd's API, against etcd", () => import('./etcd/api.ts')],
  [program.command('watch'), 'watches against etcd, and what the history costs', () => import('./etcd/watch.ts')],
  [program.command('resumed-watchers'), 'what watchers cost that resume from old revisions', () => import('./etcd/resumed-watchers.ts')],
  [program.command('throughput'), 'requests per second on one node and on three', () => import('./cluster/throughput.ts')],
  [program.command('follower-reads'), "the leader's CPU for a read, with clients at the leader and at all nodes", () => import('./cluster/follower-reads.ts')],
  [program.command('groups'), 'CPU of a write on the busiest node: 12 groups on 3 and on 6 nodes', () => import('./cluster/groups.ts')],
  [program.command('usage'), "the dashboard's pages Memory and Activity on a large store", () => import('./cluster/usage.ts')],
  [program.command('test-server'), 'what kv test-server takes to start, to reset and to travel', () => import('./cluster/test-server.ts')],
  [program.command('disk'), 'the native disk against the plain one: durable writes, and PUTs', () => import('./node/disk.ts')],
  [program.command('net'), 'native sockets against plain ones: PUTs and GETs', () => import('./node/net.ts')],
  [program.command('secure'), 'CPU of a request with TLS, and as a restricted user', () => import('./node/secure.ts')],
  [program.command('profile'), 'where a single node spends its CPU while it takes PUTs', () => import('./node/profile.ts')],
  [program.command('memory'), 'memory per key, size of the log, time to recover: one node', () => import('./memory/command.ts')],
  [program.command('backlog'), 'data of many times the memory: peaks, a restart, faults, a restore, and cold against hot', () => import('./backlog/command.ts')],
  [program.command('large'), 'large values and collections on three nodes, against Valkey', () => import('./large/command.ts')],
  [program.command('copies'), 'seconds, CPU and memory of a load, backup, new member, restore, export, import and standby', () => import('./backlog/copies.ts')],
  [program.command('path'), 'CPU of a request in the node itself, without sockets and disks', () => import('./path/command.ts')],
  [program.command('cost'), 'function calls and allocated bytes of a request: one node and three', () => import('./cost/command.ts')],
  [program.command('ranges'), 'a large index against a small one, in a store alone', () => import('./store/ranges.ts')],
  [program.command('collection-sizes'), 'a huge collection against a small one, in a store alone', () => import('./store/collection-sizes.ts')],
  [program.command('collection-memory'), "collections' memory against what the quota counts, in a store alone", () => import('./store/collection-memory.ts')],
];

const args = process.argv.slice(2);
for (const [command, summary, load] of BENCHMARKS) {
  command.description(summary);
  if (command.name() === args[0]) (await load()).benchmark(command);
}
// A command line that begins with a flag belongs to `--compare`.
if (args[0]?.startsWith('-')) (await import('./compare/command.ts')).benchmark(program);
await program.helpCommand(false).parseAsync(args, { from: 'user' });
