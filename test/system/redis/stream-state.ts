/** Released entries and what idempotent XADD remembers go to and from Redis 8.8, as payloads and in a file. */
import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import type { RespConnection } from '../../../src/client/resp-connection.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Cluster } from '../harness/cluster.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { output } from '../harness/programs.ts';
import { connect, latestRedis, withRedis } from '../harness/redis-server.ts';
import { rawText } from './compare.ts';

const FAR_MS = '4000000000000';
/** Their lengths take each way through XXH3. */
const MESSAGES = [
  'XADD x IDMP p m * f v',
  'XADD x IDMPAUTO q *  ',
  ...[1, 50, 200, 3000].map((bytes) => `XADD x IDMPAUTO q * a b field ${'v'.repeat(bytes)}`),
];
const FILLING = [
  ...['FLUSHALL', 'XADD x 1 f v', 'XADD x 2 f v', 'XADD x 3 f v', 'XGROUP CREATE x g 0'],
  ...[
    'XREADGROUP GROUP g c STREAMS x >',
    'XNACK x g FAIL IDS 2 3 1',
    'XCFGSET x IDMP-DURATION 9999',
  ],
  ...[`HSETEX h PXAT ${FAR_MS} FIELDS 1 f v`, 'HSET h g w'],
];

async function ask(server: RespConnection, lines: readonly string[]): Promise<string> {
  const text = (await server.pipeline(lines.map((line) => line.split(' ')))).map(rawText).join('');
  assert.doesNotMatch(text, /^-/m);
  return text;
}

/** Returns the check of a server that has got a copy. */
async function fill(source: RespConnection) {
  await ask(source, FILLING);
  const ids = await ask(source, MESSAGES);
  return async (target: RespConnection): Promise<void> => {
    assert.equal(await ask(target, MESSAGES), ids);
    const claimed = await ask(target, ['XREADGROUP GROUP g d COUNT 3 CLAIM 0 STREAMS x >']);
    assert.deepEqual(claimed.match(/\d+-0/g), ['3-0', '1-0', '2-0']);
  };
}

export async function streamState(cluster: Cluster, folder: string): Promise<string> {
  const ours = connect(cluster.address(1));
  const directory = mkdtempSync(join(folder, 'stream-state-'));
  const exchange = async (redis: RespConnection): Promise<void> => {
    await checkFile(redis);
    assert.equal(await ask(redis, ['HPEXPIRETIME h FIELDS 2 f g']), `*2\r\n:${FAR_MS}\r\n:-1\r\n`);
    for (const [source, target] of [
      [ours, redis],
      [redis, ours],
    ] as const) {
      const check = await fill(source);
      const { value } = await source.call('DUMP', 'x');
      assert.equal(textOf(await target.call('RESTORE', 'x', '0', value!, 'REPLACE')), 'OK');
      await check(target);
    }
    await ours.call('FLUSHALL');
  };
  await ours.call('FUNCTION', 'FLUSH');
  const checkFile = await fill(ours);
  const http = cluster.ids.map((id) => cluster.httpAddress(id)).join(',');
  await output([LAUNCHER, 'export', join(directory, 'dump.rdb'), '--redis-8', '--http', http]);
  await withRedis(
    ['--dir', directory, '--sanitize-dump-payload', 'yes'],
    (address) => {
      const redis = connect(address);
      return exchange(redis).finally(() => redis.close());
    },
    latestRedis(),
  ).finally(() => ours.close());
  return 'Redis 8.8 and the cluster recognize the messages and released entries of each other';
}
