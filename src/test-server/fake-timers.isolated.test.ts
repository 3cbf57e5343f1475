import { mock } from 'node:test';
import { expect, test, vi } from 'vitest';
import { ApexClient } from '../../clients/js/apex_kv.mjs';
import { withCluster } from './library.ts';

const NOW = Date.UTC(2030, 5, 1);
const HOUR_MS = 3_600_000;

test.each([
  {
    name: "vitest's",
    enable: () => vi.useFakeTimers({ now: NOW }),
    tick: (ms: number) => vi.advanceTimersByTime(ms),
    disable: () => vi.useRealTimers(),
  },
  {
    name: "Node's",
    enable: () => mock.timers.enable({ apis: ['Date', 'setTimeout', 'setImmediate'], now: NOW }),
    tick: (ms: number) => mock.timers.tick(ms),
    disable: () => mock.timers.reset(),
  },
])('a stopped clock follows $name fake timers', async ({ enable, tick, disable }) => {
  enable();
  try {
    await withCluster({}, async (cluster) => {
      await using client = new ApexClient(cluster.address);
      await client.put('session', 'ann', { ttlMs: HOUR_MS });
      tick(HOUR_MS - 1);
      expect(await client.call(['PTTL', 'session'])).toBe(1);
      expect(cluster.status().timeMs).toBe(Date.now());
      tick(1);
      await cluster.loseLeader();
      expect(await client.increment('visits')).toBe(1);
      expect(await client.get('session')).toBeNull();
    });
  } finally {
    disable();
  }
});
