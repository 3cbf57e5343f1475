import { expect, test } from 'vitest';
import { ApexClient } from '../../clients/js/apex_kv.mjs';
import { withCluster } from '../testing.ts';

const { APEX_REPEATS = '1' } = process.env;
const TOKEN = /[0-9a-f-]{36}/g;
const repeats = Number(APEX_REPEATS) - 1;
let firstStory: string | undefined;

test('a lock expires, an answer is lost and the leader crashes', { repeats }, async () => {
  await withCluster({}, async (cluster) => {
    await using client = new ApexClient(cluster.address);

    const lock = await client.lock('lock', { ttlMs: 3_600_000 });
    await cluster.advance('1h');
    await expect(lock.put('report', 'late')).rejects.toMatchObject({ code: 'LEASE_LOST' });

    await cluster.loseAnswer();
    expect(await client.increment('visits')).toBe(1);

    await cluster.loseLeader();
    await client.transaction(
      [],
      [
        { op: 'increment', key: 'from', by: -3 },
        { op: 'increment', key: 'to', by: 3 },
      ],
    );
    expect(await client.getMany(['visits', 'from', 'to'])).toEqual(['1', '-3', '3']);

    const story = cluster.story().replace(TOKEN, 'TOKEN');
    firstStory ??= story;
    expect(story).toBe(firstStory);
    expect(story).toMatch(/by 1h.*NOLEASE.*answer is lost.*node 1 crashes.*node [23] leads/s);
  });
});
