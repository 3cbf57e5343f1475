import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { get, increment, put } from '../../../clients/conformance/runner/script.ts';
import { sh } from '../../../clients/conformance/runner/shell.ts';
import type { Cluster } from '../harness/cluster.ts';
import { type Fixture, shared, systemTest } from '../harness/fixture.ts';
import { CURRENT, LAUNCHER } from '../harness/node-process.ts';
import { releaseOf, unpackRelease } from '../integration/released.ts';
import { languages, SCRIPT_FILTER, startDrivers } from './drivers.ts';
import { addressesOf } from './operator.ts';

/** The first release with the corpus. */
const RELEASE = releaseOf('199d320');
/** The oldest release whose nodes the libraries support. */
const OLDEST_SERVER = releaseOf('0e688ae8');

const released = shared(({ folder }) => unpackRelease(RELEASE, folder));

/** The release's runner starts nodes with its build/kv, so that becomes today's. */
async function runReleasedCorpus(): Promise<void> {
  const sources = join(dirname((await released())[1]!), '..');
  mkdirSync(join(sources, 'build'));
  writeFileSync(join(sources, 'build/kv'), '#!/bin/sh\nexec "$LAUNCHER" "$@"\n', { mode: 0o755 });
  const names = languages.map(({ name }) => name).join(' ');
  const script = `"$NODE" clients/conformance/main.ts corpus --script "$SCRIPT" --only ${names}`;
  const variables = { NODE: process.execPath, SCRIPT: SCRIPT_FILTER, LAUNCHER };
  console.log((await sh(script, sources, variables)).trimEnd().replace(/^/gm, '  '));
}

async function useReleasedServer(fixture: Fixture): Promise<void> {
  const program = await unpackRelease(OLDEST_SERVER, fixture.folder);
  const cluster = await fixture.cluster({ programs: [program, program, program] });
  await useLibraries(fixture, cluster, `nodes of ${OLDEST_SERVER.commit}`);
  await Promise.all(cluster.ids.map((id) => cluster.end(id, 'SIGTERM')));
  for (const member of cluster.members) member.program = CURRENT;
  await cluster.bringBack(...cluster.ids);
  await useLibraries(fixture, cluster, 'upgraded nodes at level 8');
}

async function useLibraries(fixture: Fixture, cluster: Cluster, nodes: string): Promise<void> {
  const addresses = addressesOf(cluster);
  for (const driver of await startDrivers(fixture)) {
    await fixture.step(`${driver.name}: ${nodes} serve`, async () => {
      const client = await driver.open(addresses, {});
      await client.must(put('key', 'value'));
      await client.expect(get('key'), 'value');
      const counter = `${nodes} ${driver.name}`;
      await client.must({ op: 'unchanged', keys: [counter] });
      const commands = [increment(counter)];
      const guarded = { op: 'transaction', conditions: [], commands, ifUnchanged: true };
      await client.expect(guarded, { succeeded: true, values: ['31'] });
      await client.expect(guarded, { succeeded: false, values: [] });
    });
  }
}

systemTest(
  `libraries: those of ${RELEASE.commit} pass their corpus with this server`,
  runReleasedCorpus,
);
systemTest(`server: nodes of ${OLDEST_SERVER.commit} serve these libraries`, useReleasedServer);
