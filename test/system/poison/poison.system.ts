/** A bug in one command stops a cluster, and the manual's commands get the data out. */
import { systemTest } from '../harness/fixture.ts';
import { followRunbook } from './runbook.ts';
import { failInTools } from './tools.ts';

systemTest("runbook: a stopped node's log line and the manual fill a new cluster", (fixture) =>
  followRunbook(fixture, []),
);
systemTest(
  'groups: the runbook also saves three groups of keys',
  (fixture) => followRunbook(fixture, ['--groups', '3']),
  { from: 'full' },
);
systemTest('tools: the tools name an entry that throws or exhausts their heap', failInTools);
