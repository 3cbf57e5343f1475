/** Blocking commands and job queues on three real nodes. */

import { shared, sideBySide, systemTest } from '../harness/fixture.ts';
import { sized } from '../harness/size.ts';
import { cache } from './cache.ts';
import { idle } from './idle.ts';
import { jobs } from './jobs.ts';
import { moves } from './moves.ts';
import { evictionWithoutScope, fullQuota, outages } from './outages.ts';
import { quota } from './quota.ts';
import { replies } from './replies.ts';

const KILLS = sized(2, 5, 20);
/** A smaller quota than 64 MiB lets too few bytes pass to show that memory stays level. */
const CACHE_PLAN = sized(
  { quotaMib: 4, jobs: 200, kills: 1 },
  { quotaMib: 64, jobs: 2000, kills: 2 },
  { quotaMib: 64, jobs: 5000, kills: 5 },
);

const cluster = shared((fixture) => fixture.cluster());

const REAL_WORKERS = { from: 'full', needs: ['sidekiq'] } as const;

function onSharedCluster(): void {
  systemTest('replies: blocking commands answer as in Redis', async () => replies(await cluster()));
  systemTest('idle: a thousand waiters add no entry to the log', async () =>
    idle(await cluster(), sized(2, 15, 60)),
  );
  systemTest('quota: queues drain when the quota is full', async () => quota(await cluster()));
  systemTest('moves: BLMOVE loses no element while leaders are killed', async () =>
    moves(await cluster(), sized(2000, 20_000, 100_000), KILLS),
  );
  systemTest('jobs: BullMQ completes every job while leaders are killed', async () =>
    jobs(await cluster(), sized(400, 4000, 20_000), KILLS),
  );
  systemTest('cache: ten quotas pass through a cache prefix, and no job is lost', async () =>
    cache(await cluster(), CACHE_PLAN),
  );
}

/** These tests mostly wait, so they run beside the others. */
function withRealWorkers(): void {
  systemTest('workers: five programs outlive restarts and a lost quorum', outages, REAL_WORKERS);
  systemTest('workers: five programs lose no job at a full quota', fullQuota, REAL_WORKERS);
  systemTest(
    'eviction: five programs lose no job in a cache without a scope',
    evictionWithoutScope,
    REAL_WORKERS,
  );
}

sideBySide(onSharedCluster, withRealWorkers);
