/** The storms of storms.ts, one after the other at the same leader. APEX_NET chooses the net. */
import { shared, systemTest } from '../harness/fixture.ts';
import { sized } from '../harness/size.ts';
import { bootStormed, runStorm, stormsOf } from './storms.ts';

const stormed = shared(bootStormed);

for (const [name, storm] of stormsOf({ frames: sized(0.01, 0.5, 1), others: sized(0.01, 1) })) {
  systemTest(`${name}: the leader serves as before, within its bounds`, async () =>
    runStorm(await stormed(), storm),
  );
}
