/** The libraries and the server work across versions, in both directions. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { call, get, put } from '../../../clients/conformance/runner/script.ts';
import { sh } from '../../../clients/conformance/runner/shell.ts';
import { addressText } from '../../../src/client/address.ts';
import { Cluster } from '../harness/cluster.ts';
import { CURRENT, LAUNCHER, type Program } from '../harness/node-process.ts';
import { RELEASES, unpackRelease } from '../integration/released.ts';
import type { Run } from './run.ts';

/** The first release with the corpus, and the last without feature level 4. */
const RELEASE = RELEASES.find(({ commit }) => commit === '199d320')!;

export async function released(run: Run): Promise<void> {
  const program = await unpackRelease(RELEASE, run.emptyFolder());
  await run.check(`the libraries of ${RELEASE.commit} pass their corpus with this server`, () =>
    runReleasedCorpus(run, join(dirname(program[1]!), '..')),
  );
  await useReleasedServer(run, program);
}

/** The release's runner starts nodes with its build/kv, so that becomes today's. */
async function runReleasedCorpus({ options }: Run, sources: string): Promise<void> {
  mkdirSync(join(sources, 'build'));
  writeFileSync(join(sources, 'build/kv'), '#!/bin/sh\nexec "$LAUNCHER" "$@"\n', { mode: 0o755 });
  const names = options.languages.map(({ name }) => name).join(' ');
  const script = `"$NODE" clients/conformance/main.ts corpus --script "$SCRIPT" --only ${names}`;
  const variables = { NODE: process.execPath, SCRIPT: options.script, LAUNCHER };
  console.log((await sh(script, sources, variables)).trimEnd().replace(/^/gm, '      '));
}

async function useReleasedServer(run: Run, program: Program): Promise<void> {
  const at = { name: 'released', folder: run.emptyFolder() };
  const cluster = await Cluster.boot(at, false, [program, program, program]);
  await useLevelThree(run, cluster, `nodes of ${RELEASE.commit}`);
  await Promise.all(cluster.ids.map((id) => cluster.end(id, 'SIGTERM')));
  for (const member of cluster.members) member.program = CURRENT;
  await cluster.bringBack(...cluster.ids);
  await useLevelThree(run, cluster, 'upgraded nodes at level 3');
  await cluster.close();
}

async function useLevelThree(run: Run, cluster: Cluster, nodes: string): Promise<void> {
  const addresses = cluster.ids.map((id) => addressText(cluster.address(id)));
  for (const driver of await run.drivers()) {
    await run.check(`${driver.name}: ${nodes} serve, or say why not`, async () => {
      const client = await driver.open(addresses, {});
      await client.must(put('key', 'value'));
      for (const refused of [call('GET', 'key'), call('DEL', 'key')]) {
        await client.expect(refused, 'FEATURE_LEVEL_TOO_LOW not-applied');
      }
      const other = await driver.open(addresses, { db: 1 });
      const stale = { ...get('key'), stale: true };
      for (const refused of [get('key'), stale, put('key', 'other'), { op: 'count' }]) {
        const answer = await other.start(refused);
        assert.match(JSON.stringify(answer), /feature.level/i, JSON.stringify({ refused, answer }));
      }
      await client.expect(get('key'), 'value');
    });
  }
}
