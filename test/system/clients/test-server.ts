/** The test server with real clients: the corpus, each language's example, and two programs with bugs. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { runOnReal, SCRIPTS } from '../../../clients/conformance/runner/corpus.ts';
import { folderOf } from '../../../clients/conformance/runner/languages.ts';
import type { Cluster } from '../../../clients/conformance/runner/real-backend.ts';
import { ROOT, sh } from '../../../clients/conformance/runner/shell.ts';
import { checkOptions } from '../../../src/test-server/options.ts';
import { type ServerOptions, TestServer } from '../../../src/test-server/server.ts';
import { type TestCluster, testCluster, withCluster } from '../../../src/testing.ts';
import { CLIENTS, installPackages } from '../redis/install.ts';
import type { Run } from './run.ts';

const FORMS = { short: { repeats: 2, seeds: 10 }, long: { repeats: 200, seeds: 500 } };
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

const formOf = (run: Run) => FORMS[run.options.isLong ? 'long' : 'short'];

/** With the clock running, because scripts wait for keys to expire. The short form has one client. */
export async function testServerCorpus(run: Run): Promise<void> {
  const { script: wanted, seconds, isLong } = run.options;
  const scripts = SCRIPTS.filter(({ name }) => name.includes(wanted));
  const drivers = (await run.drivers()).slice(0, isLong ? undefined : 1);
  await using cluster = await testCluster({ clock: 'running' });
  const verdicts = runOnReal(scripts, drivers, asNodes(cluster), isLong ? (seconds ?? 6) : 1);
  let passed = 0;
  for await (const { driver, script, state, detail } of verdicts) {
    if (state === 'failed') run.fail(`${driver}: ${script} (test server)`, detail);
    else passed++;
  }
  run.passed += passed;
  console.log(`ok    the test server: ${passed} runs of scripts`);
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
export async function testServerExamples(run: Run): Promise<void> {
  const { repeats } = formOf(run);
  for (const language of run.options.languages) {
    await run.check(`${language.name}: the example tells one story ${repeats} times`, async () => {
      if (language.name === 'js') {
        const vitest = `"${process.execPath}" node_modules/vitest/vitest.mjs run test-server/example`;
        return await sh(vitest, ROOT, { APEX_REPEATS: `${repeats}` });
      }
      await sh(language.buildTests, folderOf(language));
      const stories = await storiesOf((APEX_TEST_SERVER) =>
        sh(EXAMPLES[language.name]!, folderOf(language), {
          APEX_TEST_SERVER,
          REPEATS: `${repeats}`,
        }),
      );
      assert.equal(stories.length, repeats);
      assert.match(stories[0]!, /moves on by 1h.*NOLEASE.*answer is lost.*crashes/s);
      for (const story of stories) assert.equal(story, stories[0]);
      return null;
    });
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

export async function testServerBugs(run: Run): Promise<void> {
  const { seeds } = formOf(run);
  const found = (output: string, cause: RegExp): void => {
    assert.match(output, cause);
    console.log(run.options.isLong ? output : `      found with ${/^seed \d+/m.exec(output)}`);
  };
  await run.check('a lock without a fencing token is found', async () => {
    await installPackages();
    const flags = `--clock stopped --faults all --seed 1..${SEEDS_TO_FIND}`;
    const line = `! "${KV}" test-server ${flags} -- "${process.execPath}" lock.mjs 2>&1`;
    found(await sh(line, PROGRAMS), /the balance.*lock expires early.*set balance/s);
  });
  await run.check(`with a fencing token it passes ${seeds} seeds`, async () => {
    const { checkDeposits, depositFenced } = await import(join(PROGRAMS, 'lock.mjs'));
    await withCluster({ seeds }, ({ redisUrl }) => checkDeposits(redisUrl, depositFenced));
  });
  const python = run.options.languages.find(({ name }) => name === 'python');
  if (python === undefined) return;
  const pytest = '"$BUILT/venv/bin/pytest" --quiet --exitfirst -p no:cacheprovider';
  await run.check('a retried INCR that counts twice is found', async () => {
    await sh(
      `${python.buildTests}; pip install --quiet -r "${CLIENTS}/requirements.txt"`,
      folderOf(python),
    );
    const line = `! ${pytest} -k buggy --apex-seeds ${SEEDS_TO_FIND}`;
    const cause = /INCRBY visits 1 -> \d+\n.*answer is lost.*\n.*INCRBY visits 1|has the write/;
    found(await sh(line, PROGRAMS, { APEX_KV: KV }), cause);
  });
  await run.check(`with an id for each visit it passes ${seeds} seeds`, async () => {
    const output = await sh(`${pytest} -k fixed --apex-seeds ${seeds}`, PROGRAMS, { APEX_KV: KV });
    assert.match(output, new RegExp(`\\b${seeds} passed`));
  });
}
