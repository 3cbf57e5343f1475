/** Rescuing keys from a real node that has lost its quorum. */
import { expect, onTestFinished, test } from 'vitest';
import { closeCluster } from '../../runtime/testing/cluster.ts';
import { stageOfAll } from '../../runtime/testing/stage.ts';
import { ClusterConnector } from './connect.ts';
import { Console } from './console.ts';

const stage = stageOfAll(3);

test('keys, values and expiry can be read with STALE without a quorum', async () => {
  const { port } = stage.ports;
  const connector = new ClusterConnector([{ host: '127.0.0.1', port }], 60_000);
  onTestFinished(() => connector.client.close());
  const console = new Console(connector);
  const answerTo = async (line: string) => (await console.run(line)).text;
  expect(await answerTo('SET STALE v PXAT 4000000000123')).toBe('OK');
  expect(await answerTo('KEYS STALE')).toBe('STALE');
  await expect.poll(() => answerTo('GET STALE STALE'), { timeout: 60_000 }).toBe('v');
  await closeCluster(stage.members.splice(1));

  expect(await answerTo('KEYS * STALE')).toBe('STALE');
  expect(await answerTo('SCAN 0 stale MATCH S*')).toBe('next cursor: 0\nSTALE');
  expect(await answerTo('DBSIZE STALE')).toBe('1');
  expect(await answerTo('PEXPIRETIME STALE STALE')).toBe('4000000000123');
});
