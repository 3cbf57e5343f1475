/** The native reader on real nodes. Each test also shows by the metrics that the reader has answered. */
import { after, describe } from 'node:test';
import { shared, systemTest } from '../harness/fixture.ts';
import { chooseSeed } from '../harness/size.ts';
import { churn } from './churn.ts';
import { counts } from './counts.ts';
import { equal, equalWithTickets } from './equal.ts';
import { expiry } from './expiry.ts';
import { flood, largeValues, slowReader } from './limits.ts';
import { Clusters } from './nodes.ts';
import { rights } from './rights.ts';
import { pausedLeader, rounds } from './rounds.ts';
import { uses } from './uses.ts';

/** The first two need unused nodes. */
const TESTS = {
  "equal: a lone node's reader sends the core's bytes": equal,
  "equal-tickets: a leader's reader sends the core's bytes": equalWithTickets,
  'counts: direct reads show in the statistics as others do': counts,
  'uses: direct reads count for eviction': uses,
  'rights: a client that has lost a right reads no more': rights,
  'expiry: no key is read after its deadline': expiry,
  'churn: replies stay right while the table changes': churn,
  'slow-reader: unsent replies stay within their limit': slowReader,
  'large-values: replies keep their order when the core takes over': largeValues,
  'flood: a flood of reads causes no election': flood,
  'rounds: the helpers confirm reads without their cores': rounds,
  'paused-leader: a deposed leader serves no old value': pausedLeader,
};

const seed = chooseSeed();

for (const [at, netThread] of (['off', 'on'] as const).entries()) {
  describe(`thread-${netThread}`, () => {
    const clusters = shared(
      async (fixture) => new Clusters(fixture, { netThread, seed: seed + at }),
    );
    after(() =>
      clusters().then(
        (it) => it.close(),
        () => {},
      ),
    );
    for (const [name, test] of Object.entries(TESTS)) {
      systemTest(name, async () => (await clusters()).run(test));
    }
  });
}
