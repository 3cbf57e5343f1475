import { expect, test } from 'vitest';
import { until } from '../../runtime/testing/cluster.ts';
import { stageOfAll } from '../../runtime/testing/stage.ts';
import type { BackupSource, ClusterFetches, LogPosition } from './types.ts';

const stage = stageOfAll(1);

function ask(path: string, method = 'GET'): Promise<Response> {
  const url = stage.url(`/api/v1/${path}`);
  return fetch(url, { method, headers: { 'x-apex-kv': '1' } });
}

const read = async <Body>(path: string) => (await (await ask(path)).json()) as Body;
const ages = async () => (await read<ClusterFetches>('cluster/fetches')).groups[0]!;

test('a snapshot and the log each count as fetched once they are sent', async () => {
  const place = `cluster=${(await read<BackupSource>('backup')).cluster}&group=0`;
  await until(async () => 'index' in (await read<object>(`backup/position?${place}`)));
  const { index, term } = await read<LogPosition>(`backup/position?${place}`);
  expect(await ages()).toEqual({ group: 0, snapshotAgeMs: null, logAgeMs: null });
  const log = await ask(`backup/log?${place}&after=${index}&term=${term}`);
  await until(async () => (await ages()).logAgeMs !== null);
  await log.body!.cancel();
  expect((await ages()).snapshotAgeMs).toBeNull();
  await until(async () => {
    await (await ask(`backup/snapshot?${place}&index=${index}`, 'POST')).arrayBuffer();
    return (await ages()).snapshotAgeMs !== null;
  });
});
