/** The peak memory of nodes that are full of strings. peaks.ts has the steps. */
import { systemTest } from '../harness/fixture.ts';
import { SIZE, sized } from '../harness/size.ts';
import { MIB } from './nodes.ts';
import { checkLargestRequests, checkPeaks } from './peaks.ts';
import { STRINGS } from './shapes.ts';

const QUOTA_BYTES = sized(256, 256, 1024) * MIB;

systemTest('strings: the peak memory is within the rule', async (fixture) => {
  const cluster = await checkPeaks(fixture, STRINGS, QUOTA_BYTES);
  if (SIZE !== 'short') await checkLargestRequests(cluster, QUOTA_BYTES);
});
