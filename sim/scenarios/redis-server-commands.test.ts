/** What a node tells Redis clients and balancers about itself. */
import { expect, test } from 'vitest';
import { COMMANDS } from '../../src/core/protocol/resp/table.ts';
import { startScenario } from './directed.ts';
import { ScriptedRedisClient } from './redis-client.ts';

function start(nodes: number) {
  const scenario = startScenario(nodes, {}, { clients: 0 });
  scenario.request((native) => native.remove('k'));
  scenario.converge();
  return scenario;
}

const roleAt = (client: ScriptedRedisClient): string | undefined =>
  /role:(\w+)/.exec(client.ask('INFO replication')[0]!)?.[1];

test.each(['leader', 'follower'] as const)(
  'a %s that loses its quorum is no master until it has one again, and still answers PING',
  (role) => {
    const scenario = start(3);
    const node = scenario[role]()!;
    const client = new ScriptedRedisClient(scenario, node);
    expect(roleAt(client)).toBe('master');
    scenario.isolate(node);
    scenario.pass(scenario.timeouts(14));
    expect(client.ask('PING', 'INFO replication')).toEqual([
      '+PONG\r\n',
      expect.stringContaining('role:slave\r\nmaster_link_status:down\r\n'),
    ]);
    scenario.heal();
    scenario.pass(scenario.timeouts(4));
    expect(roleAt(client)).toBe('master');
  },
);

test('a node stays a master throughout an election', () => {
  const scenario = start(3);
  const client = new ScriptedRedisClient(scenario, scenario.follower());
  scenario.isolate(scenario.leader()!);
  for (let step = 0; step < 60; step++) {
    scenario.pass(scenario.timeouts(1) / 4);
    expect(roleAt(client)).toBe('master');
  }
});

test('HELP lists every subcommand, with its arguments', () => {
  const client = new ScriptedRedisClient(start(1), 1);
  expect(client.ask('object help', 'OBJECT HELP me')).toEqual([
    '*5\r\n+OBJECT <subcommand> [<argument> ...]. The subcommands are:\r\n' +
      '+ENCODING key\r\n+    Names the encoding that Redis would use.\r\n' +
      '+HELP\r\n+    Lists the subcommands.\r\n',
    "-ERR wrong number of arguments for 'object|help' command\r\n",
  ]);
  for (const { name, arity, summary } of COMMANDS.filter(({ name }) => name.includes('|'))) {
    const [word, subword] = name.toUpperCase().split('|');
    const [help] = client.ask(`${word} HELP`);
    expect(help).toContain(`\r\n+${subword}${arity === 2 ? '\r\n' : ' '}`);
    expect(help).toContain(summary);
  }
});
