/**
 * Real workers lose no job through kills, stops and outages, and run none twice in a rolling restart.
 * The short size has only a client that stands in for Sidekiq's scheduler.
 */

import { type Fixture, shared, sideBySide, systemTest } from '../harness/fixture.ts';
import { sized } from '../harness/size.ts';
import { throughKills, throughRollingRestart, withoutKills } from './defaults.ts';
import { redelivery } from './redelivery.ts';
import { sidekiq, standIn, throughFaults } from './schedulers.ts';
import { usedMargin } from './used-margin.ts';
import { installPython } from './workers.ts';

const PLAN = sized({ jobs: 600, kills: 2 }, { jobs: 4000, kills: 4 }, { jobs: 20_000, kills: 20 });
const OPTIONS = { from: 'full', needs: ['sidekiq'] } as const;

const installed = shared(installPython);

const testAt = (isQuotaFull: boolean) => async (fixture: Fixture) => {
  await installed();
  return await redelivery(fixture, { ...PLAN, isQuotaFull });
};

sideBySide(
  () => {
    systemTest('stand-in: a scheduler loses no job through restarts of a single node', (fixture) =>
      throughFaults(fixture, standIn, 'restarts', 2),
    );
    systemTest('stand-in: it repeats none in a rolling restart', (fixture) =>
      throughFaults(fixture, standIn, 'rolling', 3),
    );
  },
  () =>
    systemTest('stand-in: it loses none through an outage', (fixture) =>
      throughFaults(fixture, standIn, 'outages', 1),
    ),
);

sideBySide(
  () =>
    systemTest(
      'restarts: Sidekiq loses no scheduled job and no retry while a single node restarts',
      (fixture) => throughFaults(fixture, sidekiq, 'restarts', sized(10, 10, 40)),
      OPTIONS,
    ),
  () =>
    systemTest(
      'outages: it loses none without a quorum either',
      (fixture) => throughFaults(fixture, sidekiq, 'outages', sized(3, 3, 12)),
      OPTIONS,
    ),
);

systemTest(
  'rolling: Sidekiq, Celery and RQ repeat no job in a rolling restart',
  async (fixture) => {
    await installed();
    return await throughRollingRestart(fixture);
  },
  OPTIONS,
);

sideBySide(
  () => systemTest('kills: each job runs, and few run twice', testAt(false), OPTIONS),
  () => systemTest('quota: the same holds at a full quota', testAt(true), OPTIONS),
);

systemTest(
  'calm: without a setting or a kill, no job comes twice',
  async (fixture) => {
    await installed();
    return await withoutKills(fixture, sized(90, 300, 1500));
  },
  { ...OPTIONS, needs: ['sidekiq', 'mvn', 'javac'] },
);

systemTest(
  'defaults: without a setting, Sidekiq, Celery and RQ lose no job through kills',
  async (fixture) => {
    await installed();
    return await throughKills(fixture, sized(2, 10, 40));
  },
  OPTIONS,
);

systemTest(
  'margin: no job is lost while another program uses up the margin of a full quota',
  async (fixture) => {
    await installed();
    return await usedMargin(fixture);
  },
  OPTIONS,
);
