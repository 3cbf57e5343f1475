/** The peak memory of nodes that are full of collections. peaks.ts has the steps. */
import { systemTest } from '../harness/fixture.ts';
import { sized } from '../harness/size.ts';
import { MIB } from './nodes.ts';
import { checkPeaks } from './peaks.ts';
import { LARGE_COLLECTIONS, SMALL_COLLECTIONS } from './shapes.ts';

const QUOTA_BYTES = sized(64, 96, 1024) * MIB;

systemTest('small-collections: the peak memory is within the rule', (fixture) =>
  checkPeaks(fixture, SMALL_COLLECTIONS, QUOTA_BYTES),
);

systemTest('large-collections: the peak memory is within the rule', (fixture) =>
  checkPeaks(fixture, LARGE_COLLECTIONS, QUOTA_BYTES),
);
