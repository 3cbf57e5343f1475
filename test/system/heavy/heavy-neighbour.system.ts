/**
 * Measures a second client's longest wait beside one heavy client, and beside `kv bench` for as long,
 * in turns. The limit holds for pipelines. A client may wait for one atomic command to end.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Address, addressText } from '../../../src/client/address.ts';
import type { Cluster } from '../harness/cluster.ts';
import { shared, systemTest } from '../harness/fixture.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { sized } from '../harness/size.ts';
import { demand } from '../harness/verdict.ts';
import {
  flush,
  forShortKeys,
  MIB,
  shortKey,
  store,
  storeLongKeys,
  storeShortKeys,
  valueOfSize,
} from './data.ts';
import { repeated, succeed } from './exchange.ts';
import { median, sampleMemory } from './figures.ts';
import { longestWaitBeside } from './second-client.ts';
import { Target } from './target.ts';

const RATIO_MAX = 3;
const BENCH_WARM_UP_MS = 2_000;
const ATOMIC_KEYS = 300_000;
const EXPIRED_KEYS = 2_000_000;

interface Input {
  readonly pieces: readonly Uint8Array[];
  /** By the wall clock. Absent: at once. */
  readonly sendAt?: number;
}

interface Case {
  readonly name: string;
  readonly isAtomic: boolean;
  /** Fills the empty store. */
  prepare(address: Address): Promise<Input>;
}

const shortKeys = (length: number): string[] => Array.from({ length }, (_, n) => shortKey(n));

const CASES: readonly Case[] = [
  {
    name: 'get',
    isAtomic: false,
    async prepare(address) {
      await store(address, ['large'], MIB);
      return { pieces: repeated(['GET', 'large'], 300) };
    },
  },
  {
    name: 'expire',
    isAtomic: false,
    async prepare(address) {
      await store(address, ['large'], 4 * MIB);
      return { pieces: repeated(['EXPIRE', 'large', '1000'], 500) };
    },
  },
  {
    name: 'append',
    isAtomic: false,
    prepare: async () => ({
      pieces: repeated(['APPEND', 'large', valueOfSize(400)], 10_000),
    }),
  },
  {
    name: 'mset',
    isAtomic: true,
    async prepare() {
      const pairs = shortKeys(ATOMIC_KEYS).flatMap((key) => [key, '1']);
      return { pieces: repeated(['MSET', ...pairs], 1) };
    },
  },
  {
    name: 'del',
    isAtomic: true,
    async prepare(address) {
      const keys = shortKeys(ATOMIC_KEYS);
      await storeShortKeys(address, keys.length);
      return { pieces: repeated(['DEL', ...keys], 1) };
    },
  },
  {
    name: 'keys',
    isAtomic: true,
    async prepare(address) {
      await storeLongKeys(address);
      return { pieces: repeated(['KEYS', `*${'a'.repeat(1000)}b`], 1) };
    },
  },
  { name: 'randomkey', isAtomic: true, prepare: prepareExpiry },
];

/** Stores the keys twice. The first pass shows how far ahead their common deadline must be. */
async function prepareExpiry(address: Address): Promise<Input> {
  const storeUntil = (deadline: number): Promise<void> =>
    forShortKeys(address, EXPIRED_KEYS, (keys) =>
      keys.map((key) => ['SET', key, '1', 'PXAT', `${deadline}`]),
    );
  const since = Date.now();
  await storeUntil(2 * since);
  const deadline = Date.now() + 2 * (Date.now() - since) + 2_000;
  await storeUntil(deadline);
  demand(Date.now() < deadline, 'the keys expired before all were stored');
  return { pieces: repeated(['RANDOMKEY'], 1), sendAt: deadline + 10 };
}

async function longestWaitBesideBench(address: Address, ms: number): Promise<number> {
  const args = [
    'bench',
    addressText(address),
    '--ops',
    '1000000000',
    '--keep-keys',
    'key:',
    '--force',
  ];
  const bench = spawn(LAUNCHER, args, { stdio: 'ignore' });
  const ended = once(bench, 'exit');
  try {
    await sleep(BENCH_WARM_UP_MS);
    const longestMs = await longestWaitBeside(address, () => sleep(ms));
    demand(bench.exitCode === null, `kv bench ended with ${bench.exitCode}`);
    return longestMs;
  } finally {
    bench.kill('SIGKILL');
    await ended;
  }
}

async function measureRound(cluster: Cluster, heavy: Case, peaks: number[]) {
  const target = await Target.find(cluster, 'leader');
  const { address } = target;
  await flush(address);
  const { pieces, sendAt = 0 } = await heavy.prepare(address);
  await target.settle();
  let tookMs = 0;
  const send = async (): Promise<void> => {
    const since = performance.now();
    await succeed(address, pieces);
    tookMs = performance.now() - since;
  };
  const besideMs = await target.watch('the heavy input', () =>
    longestWaitBeside(address, () => sampleMemory(cluster, peaks, send), sendAt),
  );
  await target.settle();
  await flush(address);
  return { tookMs, besideMs, baselineMs: await longestWaitBesideBench(address, tookMs) };
}

async function measure(cluster: Cluster, heavy: Case): Promise<string> {
  const peaks: number[] = [];
  const rounds: Awaited<ReturnType<typeof measureRound>>[] = [];
  // An atomic command's wait has no limit, so its median need not be steady.
  const roundsMax = heavy.isAtomic ? sized(1, 1, 5) : sized(1, 5);
  while (rounds.length < roundsMax) rounds.push(await measureRound(cluster, heavy, peaks));
  const besideMs = median(rounds.map((round) => round.besideMs));
  const baselineMs = median(rounds.map((round) => round.baselineMs));
  const ratio = besideMs / baselineMs;
  const summary =
    `it takes ${median(rounds.map(({ tookMs }) => tookMs)).toFixed(0)} ms; ` +
    `longest wait ${besideMs.toFixed(1)} ms, beside kv bench ${baselineMs.toFixed(1)} ms: ` +
    `${ratio.toFixed(1)} times (${heavy.isAtomic ? 'atomic' : `limit ${RATIO_MAX}`}); ` +
    `resident at most ${peaks.map((bytes) => Math.round(bytes / MIB)).join(', ')} MiB`;
  demand(heavy.isAtomic || ratio <= RATIO_MAX, summary);
  return summary;
}

const threeNodes = shared((fixture) => fixture.cluster());

for (const heavy of CASES) {
  const claim = heavy.isAtomic
    ? 'the leader keeps its place'
    : 'a second client hardly waits longer';
  systemTest(`${heavy.name}: ${claim}`, async () => measure(await threeNodes(), heavy));
}
