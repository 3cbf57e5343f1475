/**
 * What cold values cost. Two nodes take the same data, and drain it in turns. The hot one has room for all of it.
 * The cold one has so small a budget that nearly all values are on disk, and their pages are not cached.
 */
import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { until } from '../../test/system/harness/cluster.ts';
import { addressOf, connect, type Nodes, PATIENCE_MS } from '../driver/contestant.ts';
import { cpuMicrosOf } from '../driver/processes.ts';
import { inTurns, median, ratioOf } from '../driver/rounds.ts';
import { addJobs, JOB_BYTES, runJobs } from './bullmq.ts';
import { type Add, MIB, secondsOf } from './figures.ts';
import { dropCachedPages, filesOf, metricOf, startNodes } from './site.ts';
import {
  demandValue,
  fillList,
  JOBS_PER_COMMAND,
  LIST_JOB_BYTES,
  STRING_BYTES,
  send,
  stringKey,
  writeStrings,
} from './values.ts';

export interface RatePlan {
  readonly dataMib: number;
  readonly rounds: number;
}

/** The cold node keeps this share of the data's size in memory, which the keys need. */
const BUDGET_SHARE = 1 / 6;
const COLD_SHARE_MIN = 0.75;
const HOT_KEYS = 100;
/** Cold GETs read this share of the keys in all rounds together, so that few find a neighbour's pages. */
const READ_SHARE = 1 / 16;

const memoryMibFor = (dataMib: number): number => 2048 + 3 * dataMib;

const startCold = (dataMib: number) =>
  startNodes(memoryMibFor(dataMib), {
    flags: ['--store-memory', `${Math.ceil(BUDGET_SHARE * dataMib * MIB)}`],
  });

async function untilCold(server: Nodes, dataMib: number): Promise<void> {
  const isCold = async () =>
    (await metricOf(server, 'apex_cold_bytes')) >= COLD_SHARE_MIN * dataMib * MIB;
  await until('the values are on disk', PATIENCE_MS, isCold);
  await dropCachedPages(filesOf(server));
}

interface Backlog {
  readonly jobs: number;
  /** The least ratio of the cold rate to the hot one. */
  readonly least: number;
  fill(server: Nodes): Promise<unknown>;
  drain(server: Nodes): Promise<unknown>;
}

async function compareDrains({ dataMib, rounds }: RatePlan, backlog: Backlog, add: Add) {
  await using hot = await startNodes(memoryMibFor(dataMib));
  await using cold = await startCold(dataMib);
  const run = async (server: Nodes) => {
    await backlog.fill(server);
    if (server === cold) await untilCold(cold, dataMib);
    const before = cpuMicrosOf(server.pids[0]!);
    const rate = backlog.jobs / (await secondsOf(() => backlog.drain(server)));
    return { rate, cpuUs: (cpuMicrosOf(server.pids[0]!) - before) / backlog.jobs };
  };
  const runs = [];
  for (let round = 0; round < rounds; round++)
    runs.push({ hot: await run(hot), cold: await run(cold) });
  if ((await metricOf(hot, 'apex_cold_reads_total')) > 0) throw new Error('the hot node was cold');
  for (const side of ['hot', 'cold'] as const) {
    add(`${side} jobs/s`, median(runs.map((it) => it[side].rate)));
    add(`${side} CPU µs for each job`, median(runs.map((it) => it[side].cpuUs)));
  }
  const ratio = median(runs.map((it) => it.cold.rate / it.hot.rate));
  add('cold ÷ hot rate', ratio, { least: backlog.least });
}

export function measureBullMqRate(plan: RatePlan, add: Add): Promise<void> {
  const jobs = (plan.dataMib * MIB) / JOB_BYTES;
  const fill = (server: Nodes) => addJobs(server, jobs);
  return compareDrains(plan, { jobs, least: 0.8, fill, drain: (it) => runJobs(it, jobs) }, add);
}

export function measureListRate(plan: RatePlan, add: Add): Promise<void> {
  const jobs = (plan.dataMib * MIB) / LIST_JOB_BYTES;
  const fill = (server: Nodes) => fillList(server, jobs / JOBS_PER_COMMAND);
  const drain = (server: Nodes) =>
    send(server, {
      count: jobs,
      batch: 128,
      wordsOf: () => ['LPOP', 'jobs'],
      check: (reply, number) => demandValue(reply, number, LIST_JOB_BYTES),
    });
  return compareDrains(plan, { jobs, least: 0.5, fill, drain }, add);
}

const PIPELINED = { keys: 10_000, count: 40_000, batch: 1000, roundsFactor: 7, warmUps: 4 };
const PIPELINES = {
  INCR: (key: number) => ['INCR', `counter:${key}`],
  HSET: (key: number) => ['HSET', `hash:${key}`, 'field', 'value'],
};

/** Both nodes have the same strings, which the pipelines do not touch. */
export async function measureUntouched({ dataMib, rounds }: RatePlan, add: Add): Promise<void> {
  await using hot = await startNodes(memoryMibFor(dataMib));
  await using cold = await startCold(dataMib);
  for (const server of [hot, cold]) await writeStrings(server, (dataMib * MIB) / STRING_BYTES);
  await untilCold(cold, dataMib);
  const { keys, count, batch, roundsFactor, warmUps } = PIPELINED;
  for (const [name, words] of Object.entries(PIPELINES)) {
    const schedule = { rounds: roundsFactor * rounds, warmUps };
    const [ofHot, ofCold] = await inTurns([hot, cold], schedule, async (server) => {
      const before = cpuMicrosOf(server.pids[0]!);
      await send(server, { count, batch, wordsOf: (number) => words(number % keys) });
      return (cpuMicrosOf(server.pids[0]!) - before) / count;
    });
    add(`hot CPU µs for each ${name}`, median(ofHot!));
    add(`cold ÷ hot CPU of ${name}`, ratioOf(ofCold!, ofHot!)!.median, { most: 1.05 });
  }
  if ((await metricOf(cold, 'apex_cold_reads_total')) > 0) throw new Error('a cold value was read');
}

/** Returns the milliseconds of each GET. They go one at a time, until `next` returns null. */
async function timeGets(server: Nodes, next: (done: number) => number | null): Promise<number[]> {
  const connection = connect(addressOf(server));
  const times: number[] = [];
  try {
    for (let number = next(0); number !== null; number = next(times.length)) {
      const startedAt = performance.now();
      const reply = await connection.call('GET', stringKey(number));
      times.push(performance.now() - startedAt);
      demandValue(reply, number, STRING_BYTES);
    }
    return times;
  } finally {
    connection.close();
  }
}

/** Returns the milliseconds of reads of a value's size, at random places of the value files. */
function timeRawReads(files: readonly string[], count: number): number[] {
  const into = new Uint8Array(STRING_BYTES);
  const opened = files.map((file) => ({ fd: openSync(file, 'r'), bytes: statSync(file).size }));
  const times = Array.from({ length: count }, (_, done) => {
    const { fd, bytes } = opened[done % opened.length]!;
    const position = Math.floor(Math.random() * (bytes - STRING_BYTES));
    const startedAt = performance.now();
    readSync(fd, into, 0, STRING_BYTES, position);
    return performance.now() - startedAt;
  });
  for (const { fd } of opened) closeSync(fd);
  return times;
}

const p99 = (times: readonly number[]): number =>
  times.toSorted((left, right) => left - right)[Math.floor(0.99 * times.length)]!;

export async function measureGets({ dataMib, rounds }: RatePlan, add: Add): Promise<void> {
  await using server = await startCold(dataMib);
  const keys = (dataMib * MIB) / STRING_BYTES;
  await writeStrings(server, keys);
  await untilCold(server, dataMib);
  // The oldest keys are cold. Each is read once, because a second read would bring it back.
  const unread = Array.from({ length: keys / 2 }, (_, number) => ({ number, rank: Math.random() }))
    .sort((left, right) => left.rank - right.rank)
    .map(({ number }) => number);
  const count = Math.ceil((READ_SHARE * keys) / rounds / 2);
  const hotKey = (done: number): number => keys - 1 - (done % HOT_KEYS);
  const timeHot = () => timeGets(server, (done) => (done < 4 * count ? hotKey(done) : null));
  const timeCold = () => timeGets(server, (done) => (done < count ? unread.pop()! : null));
  /** Returns the times of hot GETs while another connection reads too. */
  const timeHotBeside = async (other: () => Promise<unknown>): Promise<number[]> => {
    let isOver = false;
    const running = other().finally(() => {
      isOver = true;
    });
    const times = timeGets(server, (done) => (isOver ? null : hotKey(done)));
    return (await Promise.all([times, running]))[0];
  };
  const afterDrop = async (time: () => Promise<number[]> | number[]): Promise<number[]> => {
    await dropCachedPages(filesOf(server));
    return await time();
  };
  const valueFiles = filesOf(server).filter((file) => file.endsWith('.values'));
  await timeHot();
  const readsBefore = await metricOf(server, 'apex_cold_reads_total');
  const runs = [];
  for (let round = 0; round < rounds; round++) {
    runs.push({
      raw: median(await afterDrop(() => timeRawReads(valueFiles, count))),
      cold: median(await afterDrop(timeCold)),
      alone: p99(await timeHot()),
      besideHot: p99(await timeHotBeside(timeHot)),
      besideCold: p99(await afterDrop(() => timeHotBeside(timeCold))),
    });
  }
  const coldReads = (await metricOf(server, 'apex_cold_reads_total')) - readsBefore;
  add('cold reads for each cold GET', coldReads / (2 * rounds * count), { least: 0.99 });
  add('median ms of a raw read', median(runs.map((it) => it.raw)));
  add('median ms of a cold GET', median(runs.map((it) => it.cold)));
  add('ms that a cold GET adds', median(runs.map((it) => it.cold - it.raw)), { most: 0.3 });
  add('p99 ms of hot GETs alone', median(runs.map((it) => it.alone)));
  add('p99 ms of hot GETs beside hot ones', median(runs.map((it) => it.besideHot)));
  add('p99 ms of hot GETs beside cold ones', median(runs.map((it) => it.besideCold)));
  add('p99 beside cold ones ÷ alone', median(runs.map((it) => it.besideCold / it.alone)), {
    most: 2,
  });
}
