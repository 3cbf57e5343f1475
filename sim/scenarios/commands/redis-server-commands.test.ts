/** What a node tells Redis clients and balancers about itself. */
import { expect, test } from 'vitest';
import { isInternal } from '../../../src/core/commands/row.ts';
import { COMMANDS } from '../../../src/core/protocol/resp/table.ts';
import { startScenario, startSettled } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const roleAt = (client: ScriptedRedisClient): string | undefined =>
  /role:(\w+)/.exec(client.ask('INFO replication')[0]!)?.[1];

test.each(['leader', 'follower'] as const)(
  'a %s that loses its quorum is no master until it has one again, and still answers PING',
  (role) => {
    const scenario = startSettled(3);
    const node = scenario[role]()!;
    const client = new ScriptedRedisClient(scenario, node);
    expect(roleAt(client)).toBe('master');
    scenario.isolate(node);
    scenario.pass(scenario.timeouts(14));
    expect(client.ask('PING', 'INFO replication')).toEqual([
      '+PONG\r\n',
      expect.stringContaining('role:slave\r\nmaster_link_status:down\r\n'),
    ]);
    const downSeconds = (): number =>
      Number(/master_link_down_since_seconds:(\d+)/.exec(client.ask('INFO replication')[0]!)![1]);
    const before = downSeconds();
    scenario.pass(2000);
    expect(downSeconds() - before).toBeGreaterThanOrEqual(2);
    scenario.heal();
    scenario.pass(scenario.timeouts(4));
    expect(roleAt(client)).toBe('master');
  },
);

test('a refused INFO keyspace leaves a WATCH intact', () => {
  const scenario = startSettled(3);
  const node = scenario.follower();
  const client = new ScriptedRedisClient(scenario, node);
  client.ask('SET k 1', 'WATCH k');
  scenario.isolate(node);
  scenario.pass(scenario.timeouts(14));
  expect(client.ask('INFO keyspace')[0]).toContain('NO_LEADER');
  scenario.heal();
  scenario.pass(scenario.timeouts(4));
  expect(client.ask('MULTI', 'SET k 2', 'EXEC')[2]).toBe('*1\r\n+OK\r\n');
});

test('a node stays a master throughout an election', () => {
  const scenario = startSettled(3);
  const client = new ScriptedRedisClient(scenario, scenario.follower());
  scenario.isolate(scenario.leader()!);
  for (let step = 0; step < 60; step++) {
    scenario.pass(scenario.timeouts(1) / 4);
    expect(roleAt(client)).toBe('master');
  }
});

test('HELP lists the subcommands with their arguments, and internal ones only among their like', () => {
  const client = new ScriptedRedisClient(startSettled(1), 1);
  expect(client.ask('object help', 'OBJECT HELP me')).toEqual([
    '*11\r\n+OBJECT <subcommand> [<argument> ...]. The subcommands are:\r\n' +
      "+ENCODING key\r\n+    Names the encoding that Redis would use for a key's value.\r\n" +
      "+REFCOUNT key\r\n+    Returns a value's reference count, which is always 1.\r\n" +
      '+FREQ key\r\n+    Returns how often a key was used lately, while eviction is on.\r\n' +
      '+IDLETIME key\r\n+    Returns the seconds since a key was used, while eviction is on.\r\n' +
      '+HELP\r\n+    Lists the subcommands.\r\n',
    "-ERR wrong number of arguments for 'object|help' command\r\n",
  ]);
  const subcommands = COMMANDS.filter(({ name }) => name.includes('|'));
  for (const { name, arity, summary } of subcommands) {
    const [word, subword] = name.toUpperCase().split('|');
    const [help] = client.ask(`${word} HELP`);
    const siblings = subcommands.filter((it) => it.name.startsWith(`${word!.toLowerCase()}|`));
    const isForUsers = siblings.some((it) => !isInternal(it) && !it.name.endsWith('|help'));
    const isListed = !isForUsers || !isInternal({ name });
    expect(help!.includes(`\r\n+${subword}${arity === 2 ? '\r\n' : ' '}`), name).toBe(isListed);
    if (isListed) expect(help).toContain(summary);
  }
});

test('ROLE agrees with INFO', () => {
  const scenario = startSettled(3);
  const node = scenario.follower();
  const client = new ScriptedRedisClient(scenario, node);
  const { appliedIndex } = scenario.replica(node)!.store;
  expect(client.ask('ROLE')).toEqual([`*3\r\n$6\r\nmaster\r\n:${appliedIndex}\r\n*0\r\n`]);
  scenario.isolate(node);
  scenario.pass(scenario.timeouts(14));
  expect(client.ask('ROLE')[0]).toMatch(/^\*5\r\n\$5\r\nslave\r\n.*connect\r\n/s);
});

test.each([
  { nodes: 1, own: {}, replies: ['*2\r\n:1\r\n:0\r\n', ':0\r\n'] },
  { nodes: 5, own: {}, replies: ['*2\r\n:1\r\n:2\r\n', ':2\r\n'] },
  { nodes: 5, own: { groupCount: 3 }, replies: ['*2\r\n:1\r\n:1\r\n', ':1\r\n'] },
  { nodes: 3, own: { durability: 'unsafe' }, replies: [expect.stringMatching(/^-ERR/), ':1\r\n'] },
] as const)('WAITAOF and WAIT count what a quorum holds: $nodes nodes, $own', (row) => {
  const scenario = startScenario(row.nodes, { settings: row.own }, { clients: 0 });
  scenario.converge();
  const client = new ScriptedRedisClient(scenario, 1);
  expect(client.ask('SET k v', 'WAITAOF 1 1 0', 'WAIT 1 0').slice(1)).toEqual(row.replies);
});

test('MEMORY STATS counts what MEMORY USAGE does', () => {
  const client = new ScriptedRedisClient(startSettled(1), 1);
  const numbers = (): number[] =>
    [...client.ask('MEMORY STATS')[0]!.matchAll(/:(\d+)/g)].map(([, it]) => Number(it));
  const [before] = numbers();
  const usage = Number(client.ask('MSET a 1 b 2', 'MEMORY USAGE a')[1]!.slice(1));
  const total = before! + 2 * usage;
  expect(numbers()).toEqual([total, 2, Math.floor(total / 2), total]);
});

test('LATENCY reports a slow disk once it is turned on', () => {
  const scenario = startSettled(1);
  const client = new ScriptedRedisClient(scenario, 1);
  const slowWrite = (ms: number): void => {
    scenario.stallDisk(1, ms);
    client.ask('SET k v');
    scenario.pass(1_000);
  };
  slowWrite(100);
  expect(client.ask('LATENCY LATEST', 'LATENCY HISTOGRAM')).toEqual(['*0\r\n', '*0\r\n']);
  client.ask(
    'CONFIG SET latency-monitor-threshold 50 latency-tracking yes slowlog-log-slower-than -1',
  );
  for (const ms of [200, 0, 100]) slowWrite(ms);
  const [latest, history, graph, histogram] = client
    .ask(
      'LATENCY LATEST',
      'LATENCY HISTORY command',
      'LATENCY GRAPH command',
      'LATENCY HISTOGRAM SET',
    )
    .map((reply) => reply.replaceAll('\r\n', ' '));
  expect(latest).toMatch(/^\*1 \*4 \$7 command :\d+ :1\d\d :2\d\d $/);
  expect(history).toMatch(/^\*2 \*2 :\d+ :2\d\d \*2 :\d+ :1\d\d $/);
  expect(graph).toMatch(/high 2\d\d ms, low 1\d\d ms.*\n# \n.*\n##\n $/s);
  expect(histogram).toMatch(/set \*4 \$5 calls :3 .* \*6 :\d+ :1 :131072 :2 :262144 :3 $/);
  const resets = ['LATENCY RESET other', 'LATENCY RESET', 'CONFIG RESETSTAT'];
  expect(client.ask(...resets, 'LATENCY LATEST', 'LATENCY HISTOGRAM set').join('')).toBe(
    ':0\r\n:1\r\n+OK\r\n*0\r\n*0\r\n',
  );
});
