/** Scripts on three real nodes, through failovers and beyond their budget. */
import { systemTest } from '../harness/fixture.ts';
import { sized } from '../harness/size.ts';
import { failover, traceOf } from './failover.ts';
import { runaway } from './runaway.ts';

const BUDGET = sized(['--script-budget', '200k'], []);

systemTest('failover: each script counts once while leaders are killed', async (fixture) => {
  const cluster = await fixture.cluster({
    flags: (id) => ['--raft-trace', traceOf(id), ...BUDGET],
  });
  return await failover(cluster, sized(2, 5, 20));
});

systemTest('runaway: endless scripts change nothing and cause no election', async (fixture) =>
  runaway(await fixture.cluster({ flags: BUDGET }), sized(200, 200, 1000)),
);
