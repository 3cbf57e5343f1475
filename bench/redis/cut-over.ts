/**
 * The pause of a cut-over from Redis: the time from the last write there until `--cut-over` has ended.
 *
 * Half of the keys are strings, a quarter counters and a quarter hashes. Random ones get SET, INCR and
 * HSET from before the importer starts, until some seconds after it has caught up. Each checkout runs its
 * own nodes and tools. The result is 1 if this tree's pause is more than twice that of another.
 */
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { addressText } from '../../src/client/address.ts';
import type { RespConnection } from '../../src/client/resp-connection.ts';
import { run, Started } from '../../test/system/harness/programs.ts';
import { connect } from '../../test/system/harness/redis-server.ts';
import { type Report, say } from '../driver/benchmark.ts';
import { addressOf, start } from '../driver/contestant.ts';
import { nodes, ROOT } from '../driver/nodes.ts';
import { redis } from '../driver/redis.ts';
import { tableOf } from '../driver/table.ts';

const RATIO_MAX = 2;
const TICK_MS = 10;
const FILL_KEYS = 2000;
const CATCH_UP_MS = 1_800_000;
const VALUE_BYTES = 100;

interface Plan {
  readonly nodes: number;
  readonly keys: number;
  readonly writes: number;
  readonly seconds: number;
  readonly against: readonly string[];
}

type Settings = Readonly<Record<string, string>>;

function writeOf(key: number, turn: number): string[] {
  const value = `${turn}`.padEnd(VALUE_BYTES, '.');
  if (key % 4 === 0) return ['INCR', `counter:${key}`];
  if (key % 4 === 1) return ['HSET', `hash:${key}`, `field:${turn % 4}`, value];
  return ['SET', `string:${key}`, value];
}

async function write(source: RespConnection, { keys, writes }: Plan, stop: AbortSignal) {
  const since = performance.now();
  for (let sent = 0; !stop.aborted;) {
    await sleep(TICK_MS);
    const length = Math.ceil((writes * (performance.now() - since)) / 1000) - sent;
    await source.pipeline(
      Array.from({ length }, () => writeOf(Math.floor(Math.random() * keys), sent++)),
    );
  }
}

async function measure(tree: string, plan: Plan, settings: Settings) {
  await using cleanup = new AsyncDisposableStack();
  const server = cleanup.use(await start(redis('source', { program: 'redis-server', settings })));
  const target = cleanup.use(await start(nodes('target', { size: plan.nodes, tree })));
  const source = cleanup.adopt(connect(addressOf(server)), (it) => it.close());
  for (let first = 0; first < plan.keys; first += FILL_KEYS) {
    const length = Math.min(FILL_KEYS, plan.keys - first);
    await source.pipeline(Array.from({ length }, (_, at) => writeOf(first + at, 0)));
  }
  const url = `redis://${addressText(addressOf(server))}`;
  const line = [
    resolve(tree, 'bin/kv'),
    'import',
    url,
    '--to',
    addressText(addressOf(target)),
  ] as const;

  const stopping = new AbortController();
  const writing = write(source, plan, stopping.signal);
  cleanup.defer(() => {
    stopping.abort();
    return writing;
  });
  const startedAt = performance.now();
  const importer = new Started([...line, '--follow']);
  cleanup.defer(() => void importer.signal('SIGKILL'));
  await importer.untilSaid(/caught up/, 0, CATCH_UP_MS);
  const catchUpSeconds = (performance.now() - startedAt) / 1000;
  await sleep(1000 * plan.seconds);
  stopping.abort();
  await writing;

  const stoppedAt = performance.now();
  const { status, output } = await run([...line, '--cut-over']);
  const pauseSeconds = (performance.now() - stoppedAt) / 1000;
  say(`${tree}:\n${importer.output}${output}`);
  if (status !== 0) throw new Error('the cut-over has failed');
  return { tree: tree === ROOT ? 'this tree' : tree, catchUpSeconds, pauseSeconds };
}

export async function measurePauses(plan: Plan, settings: Settings): Promise<Report> {
  const runs: Awaited<ReturnType<typeof measure>>[] = [];
  for (const tree of [ROOT, ...plan.against]) runs.push(await measure(tree, plan, settings));
  const own = runs[0]!.pauseSeconds;
  const text = tableOf([
    [`${plan.keys} keys, ${plan.writes} writes/s`, 'caught up, s', 'pause, s', 'this tree ÷ it'],
    ...runs.map(({ tree, catchUpSeconds, pauseSeconds }) => [
      tree,
      catchUpSeconds.toFixed(1),
      pauseSeconds.toFixed(2),
      (own / pauseSeconds).toFixed(2),
    ]),
  ]);
  return { text, json: { runs }, isPassed: runs.every((it) => own <= RATIO_MAX * it.pauseSeconds) };
}
