/** The test server with real clients: the corpus, each language's example, and two programs with bugs. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { runOnReal } from '../../../clients/conformance/runner/corpus.ts';
import { folderOf, type Language } from '../../../clients/conformance/runner/languages.ts';
import type { Cluster } from '../../../clients/conformance/runner/real-backend.ts';
import { ROOT, sh } from '../../../clients/conformance/runner/shell.ts';
import { checkOptions } from '../../../src/test-server/options.ts';
import { type ServerOptions, TestServer } from '../../../src/test-server/server.ts';
import { type TestCluster, testCluster, withCluster } from '../../../src/testing.ts';
import { type Fixture, shared, systemTest } from '../harness/fixture.ts';
import { sized } from '../harness/size.ts';
import { CLIENTS, installPackages } from '../redis/install.ts';
import {
  askedScripts,
  demandPassed,
  KILL_SECONDS,
  languages,
  startDrivers,
  verdictsOf,
} from './drivers.ts';

const REPEATS = sized(2, 10, 200);
const SEEDS = sized(10, 50, 500);
const SEEDS_TO_FIND = 50;
const KV = join(ROOT, 'bin/kv');
const TOKEN = /OWNER \S+/g;
const PROGRAMS = join(CLIENTS, 'faults');

/** Each runs its example `$REPEATS` times. */
const EXAMPLES: Readonly<Record<string, string>> = {
  go: 'go test -race -count "$REPEATS" -run Example ./apexkvtest',
  python: `"$BUILT/venv/bin/pytest" --quiet --keep-duplicates -k example \
    $(yes tests/test_cluster.py | head -n "$REPEATS")`,
  rust: `export RUSTC_WORKSPACE_WRAPPER=clippy-driver CARGO_INCREMENTAL=0
    program=$(cargo test --all-features --no-run --test cluster 2>&1 | sed -n 's/.*Executable.*(\\(.*\\))/\\1/p')
    for _ in $(seq "$REPEATS"); do "$program" example; done`,
};

/** With the clock running, because scripts wait for keys to expire. The short size has one client. */
export async function testServerCorpus(fixture: Fixture): Promise<string> {
  const drivers = (await startDrivers(fixture)).slice(0, sized(1, Infinity));
  await using cluster = await testCluster({ clock: 'running' });
  const verdicts = runOnReal(askedScripts(), drivers, asNodes(cluster), sized(1, KILL_SECONDS));
  return demandPassed(await verdictsOf(verdicts));
}

/** The scripts dial each node at its own port. A redirect names the shared one, which is the leader's. */
function asNodes(cluster: TestCluster): Cluster {
  const { nodes } = cluster.status();
  const ids = nodes.map(({ id }) => id);
  const portOf = (id: number): number => Number(nodes[id - 1]!.address.split(':')[1]);
  let starting: Promise<unknown> = Promise.resolve();
  return {
    ids,
    get members() {
      const { nodes: now, leader } = cluster.status();
      return now.map(({ id, state }) => ({
        id,
        port: id === (leader ?? 1) ? cluster.port : portOf(id),
        process: { isRunning: state === 'running' },
      }));
    },
    others: (id) => ids.filter((other) => other !== id),
    address: (id) => ({ host: '127.0.0.1', port: portOf(id) }),
    start(id) {
      starting = cluster.start(id);
    },
    end: (id) => cluster.stop(id),
    untilLeader: () => starting.then(() => cluster.status().leader!),
    bringBack: () => cluster.start().then(() => {}),
  };
}

/** The languages' own tests start a server each. Here they share one, which sees their stories. */
async function repeatExample(language: Language): Promise<void> {
  if (language.name === 'js') {
    const vitest = `"${process.execPath}" node_modules/vitest/vitest.mjs run test-server/example`;
    await sh(vitest, ROOT, { APEX_REPEATS: `${REPEATS}` });
    return;
  }
  await sh(language.buildTests, folderOf(language));
  const stories = await storiesOf((APEX_TEST_SERVER) =>
    sh(EXAMPLES[language.name]!, folderOf(language), { APEX_TEST_SERVER, REPEATS: `${REPEATS}` }),
  );
  assert.equal(stories.length, REPEATS);
  assert.match(stories[0]!, /moves on by 1h.*NOLEASE.*answer is lost.*crashes/s);
  for (const story of stories) assert.equal(story, stories[0]);
}

export function exampleTests(): void {
  for (const language of languages) {
    systemTest(`test-examples: ${language.name} tells one story ${REPEATS} times`, () =>
      repeatExample(language),
    );
  }
}

/** One for each reset after which a client came. */
async function storiesOf(work: (address: string) => Promise<unknown>): Promise<string[]> {
  const server = await TestServer.open(checkOptions({}) as ServerOptions);
  assert(server instanceof TestServer);
  const { cluster } = server;
  const stories: string[] = [];
  const note = () => stories.push(`${cluster.run.story}`.replace(TOKEN, 'OWNER'));
  const reset = cluster.reset.bind(cluster);
  cluster.reset = (options) => {
    note();
    reset(options);
  };
  await work(cluster.addresses.shared).finally(() => server.close());
  note();
  return stories.filter((story) => story.includes('#1'));
}

/** Returns the seed that has found the bug. */
function found(said: string, cause: RegExp): string {
  assert.match(said, cause);
  return `found with ${/^seed \d+/m.exec(said)}`;
}

export function bugTests(): void {
  const nodePackages = shared(() => installPackages());
  systemTest('test-bugs: a lock without a fencing token is found', async () => {
    await nodePackages();
    const flags = `--clock stopped --faults all --seed 1..${SEEDS_TO_FIND}`;
    const line = `! "${KV}" test-server ${flags} -- "${process.execPath}" lock.mjs 2>&1`;
    return found(await sh(line, PROGRAMS), /the balance.*lock expires early.*set balance/s);
  });
  systemTest(`test-bugs: with a fencing token it passes ${SEEDS} seeds`, async () => {
    await nodePackages();
    const { checkDeposits, depositFenced } = await import(join(PROGRAMS, 'lock.mjs'));
    await withCluster({ seeds: SEEDS }, ({ redisUrl }) => checkDeposits(redisUrl, depositFenced));
  });

  const python = languages.find(({ name }) => name === 'python');
  if (python === undefined) return;
  const install = `${python.buildTests}; pip install --quiet -r "${CLIENTS}/requirements.txt"`;
  const pythonPackages = shared(() => sh(install, folderOf(python)));
  const pytest = '"$BUILT/venv/bin/pytest" --quiet --exitfirst -p no:cacheprovider';
  systemTest('test-bugs: a retried INCR that counts twice is found', async () => {
    await pythonPackages();
    const line = `! ${pytest} -k buggy --apex-seeds ${SEEDS_TO_FIND}`;
    const cause = /INCRBY visits 1 -> \d+\n.*answer is lost.*\n.*INCRBY visits 1|has the write/;
    return found(await sh(line, PROGRAMS, { APEX_KV: KV }), cause);
  });
  systemTest(`test-bugs: with an id for each visit it passes ${SEEDS} seeds`, async () => {
    await pythonPackages();
    const said = await sh(`${pytest} -k fixed --apex-seeds ${SEEDS}`, PROGRAMS, { APEX_KV: KV });
    assert.match(said, new RegExp(`\\b${SEEDS} passed`));
  });
}
