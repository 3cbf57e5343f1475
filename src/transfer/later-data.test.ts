/** A tool that brings the data of level 7 to a cluster at level 6 says what to do, and leaves it open. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { restoreMatching } from '../backup/restore/match.ts';
import { Target } from '../backup/restore/target.ts';
import { LoneNode, Transcript } from '../backup/testing/backup-stage.ts';
import { start, TIMEOUT_MS } from '../backup/testing/standby-stage.ts';
import { kv } from '../cli/testing/file-commands.ts';
import { featureLevelOf } from '../client/feature-level.ts';
import { FEATURE_LEVEL_MAX } from '../core/capabilities.ts';
import { encodeCommands } from '../core/protocol/resp/client.ts';
import { raiseText } from '../transfer/later-data.ts';
import { demandFit } from './redis/fit.ts';
import { RedisOrigin } from './redis/origin.ts';
import { parseRedisUrl } from './redis/url.ts';

const RAISE = /Upgrade every node, then run `kv config set feature-level 7/;

async function expectUntouched(node: LoneNode): Promise<void> {
  expect([await node.run('DBSIZE'), await node.run('SET k v', 'DEL k')]).toEqual([0, 1]);
}

test.each([
  ['JSON documents', 'JSON.SET j $ 1'],
  ['Bloom filters', 'BF.ADD b x'],
  ['search indexes', 'FT.CREATE {a}i PREFIX 1 {a} SCHEMA t TAG'],
])('%s are refused before anything is written', async (name, command) => {
  const { source, target, follow } = await start(3, await LoneNode.boot({ featureLevel: 6 }));
  await source.run('SET a 1', 'SET z 1', command);
  const refusal = new RegExp(`${name}.* need feature level 7.*${RAISE.source}`);
  await expect(follow()).rejects.toThrow(refusal);
  await kv(source, 'export a.jsonl');
  const file = `../${source.directory.split('/').at(-1)}/a.jsonl`;
  expect((await kv(target, `import ${file}`)).said).toMatch(refusal);
  const [plan, needs] = [await source.backUp(), `${name}, which need level 7`];
  await expect(target.restore(plan)).rejects.toThrow(needs);
  if (name !== 'search indexes') {
    const job = { plan, progress: new Transcript(), target: new Target(target.client) };
    const choices = { database: null, overwrites: false, isDryRun: false, move: null };
    const restoring = restoreMatching({ ...job, ...choices, pattern: Buffer.from('*') });
    await expect(restoring).rejects.toThrow(needs);
  }
  if (name !== 'Bloom filters') {
    const commands = encodeCommands([['SET', 'a', '1'], command.split(' ')]);
    writeFileSync(join(target.directory, 'a.aof'), commands);
    expect((await kv(target, 'import a.aof')).said).toMatch(refusal);
  }
  await expectUntouched(target);
});

test('a standby that meets such data later names the level', async () => {
  const { source, follow, ended } = await start(1, await LoneNode.boot({ featureLevel: 6 }));
  await follow();
  await source.run('JSON.SET j $ 1');
  await expect(ended()).rejects.toThrow(raiseText(FEATURE_LEVEL_MAX));
});

test.each([
  [6, 5],
  [7, 7],
])('for a user without INFO, level %d counts as %d', async (featureLevel, found) => {
  const { target, sides } = await start(1, await LoneNode.boot({ featureLevel }));
  await target.run('ACL SETUSER admin on nopass +@all');
  await target.run('ACL SETUSER default -info');
  expect(await featureLevelOf(sides.connection)).toBe(found);
  await target.run('ACL SETUSER default resetkeys ~app:* -@all +@read +@write -info');
  expect(await featureLevelOf(sides.connection)).toBe(found);
});

test("the dashboard's routes name the level, and ACL CAT lacks the new categories", async () => {
  const node = await LoneNode.boot({ featureLevel: 6 });
  const put = { method: 'PUT', headers: { 'x-apex-kv': '1', 'if-match': '0' }, body: '1' };
  for (const [path, init] of [['search'], ['search?index=i'], ['document?key=j', put]] as const) {
    const answer = await (await fetch(node.url(`/api/v1/${path}`), init)).text();
    expect(answer).toMatch(raiseText(FEATURE_LEVEL_MAX));
  }
  expect(await node.run('ACL CAT')).not.toContain('json');
  expect(await node.run('ACL CAT write')).not.toContain('bf.add');
  await expect(node.run('ACL CAT search')).rejects.toThrow('Unknown category');
});

test('a move from Redis looks for documents and indexes first. A node stands in for Redis', async () => {
  const { source, sides } = await start(1, await LoneNode.boot({ featureLevel: 6 }));
  const url = parseRedisUrl(`redis://${source.hostPort}`)!;
  const origin = new RedisOrigin({ url, tls: null, timeoutMs: TIMEOUT_MS, password: '' });
  onTestFinished(() => origin.close());
  await source.run('SET a 1');
  await demandFit(origin, sides.fence);
  await source.run('JSON.SET j $ 1', 'MOVE j 3');
  await expect(demandFit(origin, sides.fence)).rejects.toThrow(/JSON documents, which need/);
  await source.run('FT.CREATE i SCHEMA t TAG');
  await expect(demandFit(origin, sides.fence)).rejects.toThrow(/search indexes, which need/);
});
