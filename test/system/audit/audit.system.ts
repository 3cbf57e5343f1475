/**
 * Kills the leader while an audited action is under way, for each action and door. Whatever took effect
 * must be in the trail.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { RespConnection } from '../../../src/client/resp-connection.ts';
import { readTrail } from '../../../src/client/trail.ts';
import type { Kind } from '../../../src/core/commands/audit.ts';
import type { Cluster } from '../harness/cluster.ts';
import { systemTest } from '../harness/fixture.ts';
import { sized } from '../harness/size.ts';

const KEYS = Array.from({ length: 24 }, (_, n) => `key:${n}`);
const LIBRARY = "#!lua name=lib\nredis.register_function('f', function() end)";
const DELAYS_MS = [0, 1, 2, 4, 8];
/** Each round gives each action another delay and another node. */
const ROUNDS = sized(1, 1, DELAYS_MS.length);
const TIMEOUT_MS = 60_000;

interface Action {
  readonly name: string;
  readonly kind: Kind;
  /** A script cannot flush several groups, and only the leader takes settings. */
  readonly needs?: 'one group' | 'the leader';
  start(node: number): Promise<unknown>;
  hasRun(): Promise<boolean>;
}

function actionsOn(cluster: Cluster, client: ApexClient): Action[] {
  const resp =
    (...commands: string[][]) =>
    (node: number) => {
      const connection = new RespConnection(cluster.address(node), { timeoutMs: TIMEOUT_MS });
      return connection.pipeline(commands).finally(() => connection.close());
    };
  const urlOf = (node: number, path: string) =>
    `http://${cluster.httpAddress(node)}/api/v1/${path}`;
  const post = (path: string, body: () => string) => (node: number) =>
    fetch(urlOf(node, path), { method: 'POST', headers: { 'x-apex-kv': '1' }, body: body() });
  const lacksKeys = async () => (await client.count()) < KEYS.length;
  let quota = 2 ** 30;
  const hasQuota = async () => {
    const answer = await fetch(urlOf(await cluster.untilLeader(), 'config'));
    return ((await answer.json()) as { quota: number }).quota === quota;
  };
  const flush = { kind: 'flush', hasRun: lacksKeys } as const;
  const alone = { ...flush, needs: 'one group' } as const;
  // biome-ignore format: a table
  return [
    { ...flush, name: 'FLUSHALL', start: resp(['FLUSHALL']) },
    { ...alone, name: 'FLUSHDB in MULTI', start: resp(['MULTI'], ['FLUSHDB'], ['EXEC']) },
    { ...alone, name: 'a script', start: resp(['EVAL', "redis.call('flushall')", '0']) },
    { ...flush, name: "a library's flush", start: () => client.transaction([], [{ op: 'flush' }]) },
    { ...flush, name: 'the console', start: post('console', () => 'FLUSHALL') },
    { name: 'delete by pattern', kind: 'delete', hasRun: lacksKeys, start: post('delete-matching?pattern=key:*', () => '') },
    { name: 'ACL DELUSER', kind: 'users', start: resp(['ACL', 'DELUSER', 'ann']),
      hasRun: async () => (await client.call(['ACL', 'GETUSER', 'ann'])) === null },
    { name: 'FUNCTION FLUSH', kind: 'functions', start: resp(['FUNCTION', 'FLUSH']),
      hasRun: async () => ((await client.call(['FUNCTION', 'LIST'])) as unknown[]).length === 0 },
    { name: 'a setting', kind: 'settings', needs: 'the leader', hasRun: hasQuota,
      start: post('config', () => JSON.stringify({ quota: ++quota })) },
  ];
}

/** Returns whether the action took effect. */
async function tryOne(cluster: Cluster, client: ApexClient, action: Action, turn: number) {
  await Promise.all(KEYS.map((key) => client.put(key, 'value')));
  await client.call(['ACL', 'SETUSER', 'ann', 'on']);
  await client.call(['FUNCTION', 'LOAD', 'REPLACE', LIBRARY]);
  const count = async (): Promise<number> => {
    const trail = await readTrail(client, { count: 256, kind: action.kind, flags: [] });
    assert.deepEqual(trail.silentGroups, []);
    return trail.entries.length;
  };
  const before = await count();
  const leader = await cluster.untilLeader();
  const isAtLeader = action.needs === 'the leader' || turn % 2 === 0;
  const ended = action.start(isAtLeader ? leader : cluster.others(leader)[0]!).catch(() => null);
  await sleep(DELAYS_MS[turn % DELAYS_MS.length]);
  await cluster.end(leader, 'SIGKILL');
  await cluster.untilLeader(cluster.others(leader));
  await cluster.bringBack(leader);
  await ended;
  const hasRun = await action.hasRun();
  if (hasRun) assert((await count()) > before, `${action.name} took effect, and has no record`);
  return hasRun;
}

for (const groups of [1, 3]) {
  systemTest(`groups-${groups}: each action that took effect is in the trail`, async (fixture) => {
    const { cluster, client } = await fixture.site({ flags: ['--groups', `${groups}`] });
    const actions = actionsOn(cluster, client).filter(
      (it) => groups === 1 || it.needs !== 'one group',
    );
    for (let round = 0; round < ROUNDS; round++) {
      for (const [at, action] of actions.entries()) {
        await fixture.step(action.name, async () =>
          (await tryOne(cluster, client, action, round + at)) ? 'recorded' : 'no effect',
        );
      }
    }
  });
}
