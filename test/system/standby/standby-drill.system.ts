/** Runs a standby as docs/operate/standby.md describes. */
import { systemTest } from '../harness/fixture.ts';
import { drill } from './drill.ts';
import { followReleased } from './released.ts';

systemTest('drill: a site is lost and returns, and every job has run or is saved', drill, {
  needs: ['prometheus'],
});
systemTest('released: a standby of the last release follows through an upgrade', followReleased);
