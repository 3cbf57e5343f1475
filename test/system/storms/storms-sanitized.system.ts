/** The storms of storms.ts, at nodes whose native helper is built with ASan and UBSan. */
import { systemTest } from '../harness/fixture.ts';
import { endClean, sanitizedEnvironment } from './sanitizer.ts';
import { bootStormed, runStorm, stormsOf } from './storms.ts';

/** A small scale is enough, because the helper's memory errors do not depend on volume. */
const SCALE = 0.001;

systemTest(
  'sanitizer: no storm causes a memory error or a leak',
  async (fixture) => {
    const stormed = await bootStormed(fixture, { env: sanitizedEnvironment(fixture.folder) });
    for (const [name, storm] of stormsOf({ frames: SCALE, others: SCALE })) {
      await fixture.step(name, () => runStorm(stormed, storm));
    }
    await stormed.prober.stop();
    await endClean([stormed.cluster], fixture.folder);
  },
  { needs: ['cmake', 'g++'] },
);
