/**
 * LangGraph's real saver loses no checkpoint through kills of the leader, and a restore to a moment
 * gives its threads as they were then.
 *
 * Two threads work during each kill. The thread `sentinel` has the addresses of all nodes, so it is
 * connected to the leader and loses its connection. The thread `follower` uses a node that survives.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { HOST } from '../../../src/runtime/testing/ports.ts';
import { untilCurrent } from '../backup/moments.ts';
import { finish, timeText } from '../backup/sites.ts';
import type { Cluster } from '../harness/cluster.ts';
import { type Fixture, sideBySide, systemTest } from '../harness/fixture.ts';
import { output, REPOSITORY } from '../harness/programs.ts';
import { Agent, type Checkpoint, installLangGraph, PYTHON, WITH_LANGGRAPH } from './agent.ts';
import { searchThroughKill } from './long-searches.ts';

const KILLS = 5;
/** The restore goes back to the pause after this kill. */
const RESTORED_KILL = 3;
const THREADS = ['sentinel', 'follower'];

const urlOf = (cluster: Cluster, id: number): string => `redis://${cluster.nodes([id])}`;

const historiesAt = (agent: Agent, url: string) =>
  Promise.all(THREADS.map((thread) => agent.history(thread, url)));

/** Only the address differs from the page. */
async function runQuickStart(cluster: Cluster): Promise<void> {
  const page = readFileSync(join(REPOSITORY, 'docs/develop/search.md'), 'utf8');
  const program = /```python\n(.*?)```/s.exec(page)![1]!;
  const input = program.replace('redis://127.0.0.1:7001', urlOf(cluster, 1));
  assert.notEqual(input, program, 'the quick start has another address');
  assert.equal(await output([PYTHON, '-'], { ...WITH_LANGGRAPH, input }), '2 messages\n');
}

/** Kills the leader while both threads work, and lets them pause. Returns the killed node. */
async function killLeader(cluster: Cluster, agent: Agent): Promise<number> {
  const leader = await cluster.untilLeader();
  await Promise.all([
    agent.run('sentinel', `redis+sentinel://${cluster.nodes()}/mymaster`),
    agent.run('follower', urlOf(cluster, cluster.others(leader)[0]!)),
  ]);
  await cluster.end(leader, 'SIGKILL');
  await agent.pause(THREADS);
  return leader;
}

/** The history may also have checkpoints whose acknowledgement was lost with the leader. */
function assertNoneLost(saved: readonly Checkpoint[], history: readonly Checkpoint[]): void {
  const found = new Map(history.map(({ id, step, steps }) => [id, { id, step, steps }]));
  for (const [at, checkpoint] of saved.entries()) {
    assert.deepEqual(found.get(checkpoint.id), checkpoint);
    const isNew = at === 0 || checkpoint.step > saved[at - 1]!.step;
    assert(isNew, `the thread went back to step ${checkpoint.step}, which it had saved`);
  }
}

async function keepThreads(fixture: Fixture): Promise<string> {
  const [source, target] = await Promise.all([
    fixture.site({ name: 'source' }),
    fixture.site({ name: 'target', size: 1 }),
    installLangGraph(),
  ]);
  const { cluster } = source;
  const [archive, metrics] = [join(fixture.folder, 'archive'), `${HOST}:${await fixture.port()}`];
  const archiver = source.start([
    'backup',
    'follow',
    archive,
    '--interval',
    '200ms',
    '--metrics',
    metrics,
  ]);
  const agent = new Agent(fixture);
  await fixture.step('the quick start', () => runQuickStart(cluster));
  await archiver.untilSaid(/took the snapshot/);

  let killed = 0;
  let moment = '';
  let then: (readonly Checkpoint[])[] = [];
  for (let kill = 1; kill <= KILLS; kill++) {
    await fixture.step(`kill ${kill}`, async () => {
      killed = await killLeader(cluster, agent);
      if (kill === RESTORED_KILL) {
        then = await historiesAt(agent, urlOf(cluster, cluster.others(killed)[0]!));
        moment = timeText(Date.now());
      }
      await cluster.bringBack(killed);
    });
  }
  assert.deepEqual(agent.all('failed', 'follower'), []);
  // The node that was killed last has had to rebuild its indexes.
  const histories = await historiesAt(agent, urlOf(cluster, killed));
  for (const [at, thread] of THREADS.entries()) {
    assertNoneLost(agent.all('saved', thread), histories[at]!);
  }
  const counts = THREADS.map((thread) => agent.all('saved', thread).length);

  await fixture.step('the restore', async () => {
    await untilCurrent(metrics);
    await finish(archiver);
    await target.kv(['restore', archive, '--at', moment]);
    const url = urlOf(target.cluster, 1);
    assert.deepEqual(await historiesAt(agent, url), then);
    // The restored thread still waits for its approval, and goes on from there.
    const expected = [...then[0]![0]!.steps, 'yes'];
    await agent.run('sentinel', url);
    const [steps] = await agent.pause(['sentinel']);
    assert.deepEqual(steps!.slice(0, expected.length), expected);
  });
  const resumed = agent.all('failed', 'sentinel').length;
  return `${counts.join(' and ')} checkpoints through ${KILLS} kills, with ${resumed} errors through Sentinel; the restore has ${then.map((it) => it.length).join(' and ')}`;
}

const STORE_PROGRAM = `
import sys
from langgraph.store.redis import RedisStore
names = ["ada", "Ada", "user1", "user10", "users", "will", "bob", "ada-bob"]
with RedisStore.from_conn_string(sys.argv[1]) as store:
    store.setup()
    for name in names:
        store.put((name,), "profile", {"name": name})
    store.delete(("ada",), "profile")
    for name in names:
        print(name, *[item.value["name"] for item in store.search((name,))], sep="=")
`;

async function keepNamespaces(fixture: Fixture): Promise<void> {
  const [cluster] = await Promise.all([fixture.cluster({ size: 1 }), installLangGraph()]);
  const options = { ...WITH_LANGGRAPH, input: STORE_PROGRAM };
  const found = await output([PYTHON, '-', urlOf(cluster, 1)], options);
  assert.equal(
    found.replaceAll('\n', ' '),
    'ada Ada=Ada user1=user1 user10=user10 users=users will=will bob=bob ada-bob=ada-bob ',
  );
}

sideBySide(
  () => systemTest("store: LangGraph's store keeps similar namespaces apart", keepNamespaces),
  () => systemTest('LangGraph keeps its threads through kills, and in a restore', keepThreads),
  () => systemTest('long vector searches at followers outlive their leader', searchThroughKill),
);
