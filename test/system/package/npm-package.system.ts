/** Packs the npm tarball, installs it and uses it. The short size packs only this machine's helper. */
import { pack, start } from '../../../scripts/package/run.ts';
import { shared, systemTest } from '../harness/fixture.ts';
import { SIZE } from '../harness/size.ts';
import { installTests } from './installs.ts';

if (SIZE === 'short') Object.assign(process.env, { APEX_PACK: 'host' });

const tarball = shared(({ folder }) => pack([], folder));

installTests({ spec: tarball, isPacked: true });

systemTest('lint: publint accepts the tarball', async () => {
  // Not --strict: it objects to the `exports` of the client's own package.json, which do no harm.
  await start('node_modules/.bin/publint', ['run', await tarball()]);
});
