/** Real workers lose no job through kills of nodes, and run none twice without a kill. */

import { type Fixture, shared, sideBySide, systemTest } from '../harness/fixture.ts';
import { sized } from '../harness/size.ts';
import { throughKills, withoutKills } from './defaults.ts';
import { redelivery } from './redelivery.ts';
import { usedMargin } from './used-margin.ts';
import { installPython } from './workers.ts';

const PLAN = sized({ jobs: 600, kills: 2 }, { jobs: 4000, kills: 4 }, { jobs: 20_000, kills: 20 });
const OPTIONS = { needs: ['sidekiq'] };

const installed = shared(installPython);

const testAt = (isQuotaFull: boolean) => async (fixture: Fixture) => {
  await installed();
  return await redelivery(fixture, { ...PLAN, isQuotaFull });
};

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
  { needs: ['sidekiq', 'mvn', 'javac'] },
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
