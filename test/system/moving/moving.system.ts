/** Moves into a cluster as the pages in docs/migrate describe. */
import { describe } from 'node:test';
import { systemTest } from '../harness/fixture.ts';
import { latestRedis, oldRedis, referenceRedis, referenceValkey } from '../harness/redis-server.ts';
import { chooseSeed, sized } from '../harness/size.ts';
import { differences } from './differences.ts';
import { followCluster, followIntoGroups, followServer } from './following.ts';
import { moveJobs } from './jobs.ts';
import { loseToEviction, loseToFlush, loseToFlushDb, loseToSlots } from './losses.ts';
import { migrations } from './migrations.ts';
import { modules } from './modules.ts';
import { failCutOver, loseKeys, loseRedis } from './outages.ts';
import { refusals } from './refusals.ts';
import { moveSecured } from './secured.ts';
import { spellings } from './spellings.ts';
import { growCluster, promoteStandby } from './standby.ts';
import { topologies } from './topologies.ts';
import { undoFlush } from './undo.ts';

const FULL = { from: 'full' } as const;

const plan = {
  seed: chooseSeed(),
  commands: sized(1000, 1500, 3000),
  importerKills: sized(1, 2, 5),
  leaderKills: sized(1, 2),
};

describe('side by side', { concurrency: sized(5, 2, 1) }, () => {
  systemTest('valkey: a copy of Valkey is equal after faults', (fixture) =>
    followServer(fixture, plan, referenceValkey(), 'valkey'),
  );
  systemTest(
    'redis: a copy of Redis 7.2 is equal after faults',
    (fixture) => followServer(fixture, plan, referenceRedis(), 'redis'),
    FULL,
  );
  systemTest(
    'redis-8: a copy of Redis 8 is equal after faults',
    (fixture) => followServer(fixture, plan, latestRedis(), 'latest'),
    FULL,
  );
  systemTest(
    'redis-6.2: a copy of Redis 6.2 is equal after faults',
    (fixture) => followServer(fixture, plan, oldRedis(), 'old'),
    FULL,
  );
  systemTest(
    'groups: four groups follow a Redis through its failover',
    (fixture) => followIntoGroups(fixture, plan),
    FULL,
  );
  systemTest(
    'cluster: four groups follow a Redis Cluster',
    (fixture) => followCluster(fixture, plan),
    FULL,
  );
  systemTest(
    'growth: four groups follow one, through kills on both sides',
    (fixture) => growCluster(fixture, plan),
    FULL,
  );
  systemTest('refusals: the check, the comparison and the cut-over name what is wrong', refusals);
  systemTest('jobs: BullMQ moves twice while it works, and each job runs once', moveJobs);
  systemTest('promotion: a promoted standby has a prefix of each history', promoteStandby);
  systemTest('secured: keys and users move twice, with TLS and logins on every side', moveSecured);
  systemTest('outages: a lost backlog and a killed master lose nothing', loseRedis, FULL);
  systemTest('outages: an emptied Redis does not empty the copy', loseKeys, FULL);
  systemTest('outages: a failed cut-over leaves the source open', failCutOver, FULL);
  systemTest('losses: an open slot and a rebuilt Redis Cluster lose no key', loseToSlots, FULL);
  systemTest('losses: a FLUSHALL at the source stops the importer', loseToFlush);
  systemTest('losses: a FLUSHDB stops the importer if it deletes most keys', loseToFlushDb);
  systemTest('losses: a tight maxmemory loses no key', loseToEviction, FULL);
  systemTest('topologies: a move may start from a replica or a Sentinel', topologies, FULL);
  systemTest('spellings: the importer takes options in every order', spellings, FULL);
  systemTest(
    'migrations: the importer goes on after slots have moved atomically',
    migrations,
    FULL,
  );
  systemTest('differences: other contents are repaired, or stop the cut-over', differences, FULL);
  systemTest('modules: their keys stop a move, unless it is told to skip them', modules, FULL);
  systemTest("undo: the manual's steps bring back flushed jobs", undoFlush, FULL);
});
