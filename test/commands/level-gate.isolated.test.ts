/** A row above the cluster's feature level acts as a name that does not exist. LCS plays that row. */

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { startScenario } from '../../sim/scenarios/directed.ts';
import { type RedisCommand, ScriptedRedisClient } from '../../sim/scenarios/redis-client.ts';
import type { Scenario } from '../../sim/scenarios/scenario.ts';
import { STORE_SCRIPTS } from '../../sim/world/scripts.ts';
import { Replica } from '../../src/core/apply/testing/fixture.ts';
import { encodeCommand } from '../../src/core/command.ts';
import { encodeCommandList } from '../../src/core/commands/payload.ts';
import { REQUEST } from '../../src/core/protocol/wire.ts';
import { DEFAULT_SETTINGS, encodeChanges } from '../../src/core/settings.ts';
import { OPERATION, STATUS } from '../../src/core/types.ts';
import { copySettings } from '../../src/node/placement/settings.ts';

vi.mock('../../src/node/placement/settings.ts', { spy: true });
await vi.hoisted(async () => {
  const { LCS_COMMANDS } = await import('../../src/core/features/strings/lcs.ts');
  for (const row of LCS_COMMANDS) Object.assign(row, { level: 5 });
});

const UNKNOWN = 'LCZ';
const KEYS = ['{k}a', '{k}b'];
const RAISE = {
  operation: OPERATION.SETTINGS,
  value: encodeChanges([{ name: 'featureLevel', value: 5 }]),
};

const inScript = (name: string, ...words: string[]): string[] => [
  ...['EVAL', 'return redis.pcall(ARGV[1], unpack(KEYS))'],
  ...[`${words.length}`, ...words, name],
];

const uses = (name: string): string[][][] => [
  [[name, ...KEYS]],
  [[name]],
  [
    ['SET', KEYS[0]!, 'x'],
    [name, ...KEYS],
  ],
  [inScript(name, ...KEYS)],
  [inScript(name)],
];

const payload = (commands: string[][]) => encodeCommandList(commands.map((words) => ({ words })));

describe('a store', () => {
  function apply(featureLevel: number, commands: string[][]) {
    const replica = Replica.formed({ featureLevel }, { scripts: STORE_SCRIPTS });
    const row = replica.one({ operation: OPERATION.COMMANDS, value: payload(commands) });
    return { ...row, after: replica.state.revision };
  }

  test('at level 4 gives the result of an unknown command', () => {
    const results = (name: string) => uses(name).map((commands) => apply(4, commands));
    expect(results('LCS')).toEqual(results(UNKNOWN));
    expect(apply(4, [['LCS', ...KEYS]]).status).toBe(STATUS.MALFORMED);
  });

  test('at level 5 runs it', () => {
    for (const words of [['LCS', ...KEYS], inScript('LCS', ...KEYS)]) {
      expect(apply(5, [words]).value.slice(12)).toBe('$0\r\n\r\n');
    }
  });
});

function startAtLevel4(groupCount: number): Scenario {
  const settings = { ...DEFAULT_SETTINGS, featureLevel: 4, groupCount };
  const scenario = startScenario(3, { settings, levelMin: 4 }, { clients: 0 });
  scenario.request((client) => client.put('first', ''));
  scenario.converge();
  return scenario;
}

function call(scenario: Scenario, id: number, name: string): string {
  const client = scenario.client(id);
  client.send(REQUEST.CALL, '', '', { value: payload([[name, ...KEYS]]) });
  return client.answer()!.value;
}

const requests = (name: string): RedisCommand[] => [
  ...[[name], [name, ...KEYS], `COMMAND INFO ${name}`, `COMMAND GETKEYS ${name} a b`],
  ...['MULTI', `SET ${KEYS[0]} y`, [name, ...KEYS], 'EXEC', `GET ${KEYS[0]}`],
];

test.each([1, 3])('no node knows it until the level is raised (group count %i)', (groupCount) => {
  const scenario = startAtLevel4(groupCount);
  for (const id of scenario.world.nodes) {
    const client = new ScriptedRedisClient(scenario, id);
    const replies = (name: string) =>
      [...client.ask(...requests(name)), call(scenario, id, name)].map((reply) =>
        reply.replace(name, 'NAME'),
      );
    expect(replies('LCS')).toEqual(replies(UNKNOWN));
  }
  scenario.propose(scenario.leader()!, encodeCommand(RAISE));
  scenario.pass(2_000);
  for (const id of scenario.world.nodes) {
    const client = new ScriptedRedisClient(scenario, id);
    client.ask(['MSET', KEYS[0]!, 'apex', KEYS[1]!, 'hexagon']);
    const [words, found] = [['LCS', ...KEYS], '$2\r\nex\r\n'];
    const replies = client.ask(words, 'MULTI', words, 'EXEC');
    expect(replies).toEqual([found, '+OK\r\n', '+QUEUED\r\n', `*1\r\n${found}`]);
    expect(call(scenario, id, 'LCS')).toBe(found);
  }
});

test('a group that has not followed the raise yet refuses it, and names the remedy', () => {
  const scenario = startAtLevel4(3);
  // The other groups' leaders would follow within milliseconds, so the test holds them back.
  const copying = vi.mocked(copySettings).mockImplementation(() => {});
  onTestFinished(() => void copying.mockReset());
  scenario.proposeAtLeader([encodeCommand(RAISE)]);
  scenario.pass(1_000);
  for (const id of scenario.world.nodes) {
    const client = new ScriptedRedisClient(scenario, id);
    const replies = client.ask(
      ['LCS', ...KEYS],
      'MULTI',
      `SET ${KEYS[0]} y`,
      ['LCS', ...KEYS],
      'EXEC',
    );
    for (const reply of [replies[0], replies[4]])
      expect(reply).toMatch(/^-ERR FEATURE_LEVEL_TOO_LOW /);
  }
});
