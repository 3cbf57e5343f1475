/** The native reader on its own thread, built with ASan and UBSan. */
import { systemTest } from '../harness/fixture.ts';
import { chooseSeed, type Size } from '../harness/size.ts';
import { endClean, sanitizedEnvironment } from '../storms/sanitizer.ts';
import { churn } from './churn.ts';
import { equal } from './equal.ts';
import { Clusters } from './nodes.ts';

const seed = chooseSeed();

function sanitized(name: string, test: typeof churn, from: Size): void {
  systemTest(
    `${name} cause no memory error and no leak`,
    async (fixture) => {
      const env = sanitizedEnvironment(fixture.folder);
      const clusters = new Clusters(fixture, { netThread: 'on', seed, env });
      const figures = await clusters.run(test);
      await endClean(await clusters.booted(), fixture.folder);
      return figures;
    },
    { from, needs: ['cmake', 'g++'] },
  );
}

sanitized('equal: random reads', equal, 'full');
sanitized('churn: reads while the table changes', churn, 'short');
