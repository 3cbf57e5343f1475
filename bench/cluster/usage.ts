/**
 * `npm run bench -- usage`: the pages Memory and Activity on a large store.
 *
 * It reads /api/v1/memory for at most 10 s, and compares each prefix with what it has stored. One
 * client of each node sends a request at a time, in turns with and without that reading. Then a tenth
 * of the reads go to one key. It ends with 0 if all figures are within their limits.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { RespConnection } from '../../src/client/resp-connection.ts';
import type { ClusterActivity } from '../../src/operator/activity/types.ts';
import { rowsOf, type Survey, surveys } from '../../src/operator/usage/survey.ts';
import type { UsagePage } from '../../src/operator/usage/types.ts';
import type { Cluster } from '../../test/system/harness/cluster.ts';
import { defineBenchmark, type Report } from '../driver/benchmark.ts';
import { compare, reportOf } from '../driver/contest.ts';
import { connect, start } from '../driver/contestant.ts';
import * as flag from '../driver/flags.ts';
import { nodes } from '../driver/nodes.ts';
import { takeRounds } from '../driver/rounds.ts';
import { mib, tableOf } from '../driver/table.ts';

const LIMITS = { error: 0.05, readMs: 10_000, slowdown: 2 };
const BATCH_KEYS = 500;
const IDLE_MS = 2000;
const HOT_KEY = 'session:0';

const FLAGS = {
  keys: flag.integer('keys', 2_000_000),
  nodes: flag.integer('nodes', 3, [1, 99]),
  groups: flag.integer('groups', 1, [1, 999]),
  rounds: flag.rounds(3),
};

/** Its prefix of interest, its name, and the bytes of its value. Most prefixes have one key. */
function keyOf(at: number): readonly [prefix: string, name: string, bytes: number] {
  if (at % 50_000 === 7) return ['report:', `report:${at}`, 400_000];
  if (at % 10 < 3) return ['session:', `session:${at}`, 40];
  if (at % 10 < 7) return ['user:', `user:${at}:profile`, 10 + (at % 37)];
  if (at % 10 < 8) return ['user:guest:', `user:guest:${at}`, 20];
  const tenant = `cache:tenant-${Math.floor(at / 10) % 4}:`;
  return [tenant, `${tenant}${at}`, at % 997 === 0 ? 20_000 : 30];
}

/** Returns the bytes of each prefix. */
async function fill(link: RespConnection, keyCount: number): Promise<Map<string, number>> {
  const truth = new Map<string, number>();
  for (let from = 0; from < keyCount;) {
    const batches: string[][] = [];
    for (; batches.length < 20 && from < keyCount; from += BATCH_KEYS) {
      const words = ['MSET'];
      for (let at = from; at < Math.min(keyCount, from + BATCH_KEYS); at++) {
        const [prefix, name, bytes] = keyOf(at);
        words.push(name, 'x'.repeat(bytes));
        for (const own of new Set([prefix, prefix.replace(/:.*/, ':')])) {
          truth.set(own, (truth.get(own) ?? 0) + name.length + bytes + 64);
        }
      }
      batches.push(words);
    }
    await link.pipeline(batches);
  }
  return truth;
}

const randomKey = (keyCount: number): string =>
  keyOf(10 * Math.floor((Math.random() * keyCount) / 10))[1];

/** For each node: the p99 of GET and of SET in microseconds, while `work` runs. */
async function latencies(
  links: readonly RespConnection[],
  keyCount: number,
  work: Promise<unknown>,
) {
  let isRunning = true;
  const times = links.flatMap((): number[][] => [[], []]);
  const load = (async () => {
    for (let turn = 0; isRunning; turn++) {
      const [at, isWrite] = [turn % links.length, turn % 11 === 0];
      const words = isWrite ? ['SET', 'written', 'x'] : ['GET', randomKey(keyCount)];
      const startedAt = performance.now();
      await links[at]!.call(...words);
      times[2 * at + Number(isWrite)]!.push(1000 * (performance.now() - startedAt));
    }
  })();
  await work.finally(() => {
    isRunning = false;
  });
  await load;
  return times.map((own) => own.sort((a, b) => a - b)[Math.floor(0.99 * own.length)] ?? 0);
}

async function read(get: <Body>(path: string) => Promise<Body>) {
  const startedAt = performance.now();
  const all: Survey[] = [];
  let ms = 0;
  for await (const survey of surveys((cursor) => get<UsagePage>(`memory?cursor=${cursor}`))) {
    if (performance.now() - startedAt > LIMITS.readMs) break;
    ms = performance.now() - startedAt;
    all.push(survey);
  }
  return { first: all[0]!, last: all.at(-1)!, ms };
}

function errorOf({ trees }: Survey, prefix: string, bytes: number): number {
  return (rowsOf(trees).find(([row]) => row.prefix === prefix)?.[0].bytes ?? 0) / bytes - 1;
}

const percent = (share: number): string => `${(100 * share).toFixed(2)} %`;

async function measure(
  cluster: Cluster,
  links: readonly RespConnection[],
  flags: flag.ValuesOf<typeof FLAGS>,
): Promise<Report> {
  const keyCount = flags.keys;
  const get = async <Body>(path: string): Promise<Body> => {
    const response = await fetch(`http://${cluster.httpAddress(1)}/api/v1/${path}`);
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as Body;
  };
  const truth = await fill(links[0]!, keyCount);
  await latencies(links, keyCount, sleep(IDLE_MS));
  const rounds = await takeRounds(flags, async () => {
    const idle = await latencies(links, keyCount, sleep(IDLE_MS));
    const reading = read(get);
    return { idle, busy: await latencies(links, keyCount, reading), ...(await reading) };
  });
  const took = rounds.map(({ last, ms }) => `${percent(last.covered)} in ${Math.round(ms)} ms`);

  const errors = [...truth].map(([prefix, bytes]) => {
    const worst = Math.max(...rounds.map(({ last }) => Math.abs(errorOf(last, prefix, bytes))));
    const first = errorOf(rounds[0]!.first, prefix, bytes);
    return { prefix, worst, row: [prefix, mib(bytes), percent(first), percent(worst)] };
  });
  const head = ['prefix', 'stored', 'error of the first page', 'at the end'];

  const comparisons = rounds[0]!.idle.map((_, at) => {
    const seriesOf = (name: 'busy' | 'idle') => ({
      name,
      runs: rounds.map((round) => ({ p99us: round[name][at]! })),
    });
    const name = `${at % 2 === 0 ? 'GET' : 'SET'} at node ${1 + (at >> 1)}`;
    return compare(name, [seriesOf('busy'), seriesOf('idle'), { p99us: { max: LIMITS.slowdown } }]);
  });
  const slowdowns = reportOf(comparisons, { p99us: 'p99 µs' });

  await get('cluster/activity');
  for (const stopAt = performance.now() + IDLE_MS; performance.now() < stopAt;) {
    const reads = Array.from({ length: 100 }, () => [
      'GET',
      Math.random() < 0.1 ? HOT_KEY : randomKey(keyCount),
    ]);
    await Promise.all(links.map((link) => link.pipeline(reads)));
  }
  const { hotKeys } = await get<ClusterActivity>('cluster/activity');
  const hottest = hotKeys.slice(0, 3).map(({ key, reads }) => `${key} ${Math.round(reads)}/s`);
  const text = [
    `${keyCount} keys; read ${took.join(', ')}\n`,
    tableOf([head, ...errors.map(({ row }) => row)]),
    slowdowns.text,
    `a tenth of the reads went to ${HOT_KEY}; hottest: ${hottest.join(', ')}\n`,
  ].join('\n');
  const isExact = errors.every(({ worst }) => worst <= LIMITS.error);
  const worstErrors = Object.fromEntries(errors.map(({ prefix, worst }) => [prefix, worst]));
  const json = { ...slowdowns.json, worstErrors, hotKeys };
  return { text, json, isPassed: isExact && slowdowns.isPassed && hotKeys[0]?.key === HOT_KEY };
}

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  await using cleanup = new AsyncDisposableStack();
  const contestant = nodes('usage', { size: flags.nodes, flags: ['--groups', `${flags.groups}`] });
  const { cluster } = cleanup.use(await start(contestant));
  const links = cluster.ids.map((id) =>
    cleanup.adopt(connect(cluster.address(id)), (it) => it.close()),
  );
  return await measure(cluster, links, flags);
});
