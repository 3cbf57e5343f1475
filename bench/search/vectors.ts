/**
 * The ten nearest of many FLOAT32 vectors by cosine: the time beside Redis' exact search in a vector
 * set, the wait of another client's SET, and the node's memory.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { newPrng, nextWord } from '../../src/base/prng.ts';
import type { RespConnection } from '../../src/client/resp-connection.ts';
import { textOf, type Word } from '../../src/core/protocol/resp/client.ts';
import { joinReports, type Report } from '../driver/benchmark.ts';
import { type Comparison, reportOf } from '../driver/contest.ts';
import { callAt, type Server } from '../driver/contestant.ts';
import { metricsOf, nodes } from '../driver/nodes.ts';
import { residentMibOf } from '../driver/processes.ts';
import { redis } from '../driver/redis.ts';
import { median } from '../driver/rounds.ts';
import { type Load, measureRows, type Row } from '../driver/rows.ts';
import { mib, tableOf } from '../driver/table.ts';
import { fillWith, open, SERVE_FLAGS, send } from './requests.ts';

const LIMITS = { searchMs: { max: 1 } };
const ADDED_WAIT_MS_MAX = 20;
const MEMORY_FACTOR_MAX = 2.3;
/** With fewer bytes of vectors, the node's buffers weigh too much for that limit. */
const JUDGED_BYTES_MIN = 256 * 2 ** 20;

const SEARCHES = 20;
const SETS_MS = 2000;
/** An idle node returns its garbage to the kernel within this time. */
const RELEASE_MS = 15_000;

interface Size {
  readonly vectors: number;
  readonly dimensions: number;
}

function vectorOf({ dimensions }: Size, n: number): Uint8Array {
  const prng = newPrng([n, 1, 2, 3]);
  const numbers = new Float32Array(dimensions);
  for (let at = 0; at < dimensions; at++) numbers[at] = nextWord(prng) / 2 ** 31 - 1;
  return new Uint8Array(numbers.buffer);
}

async function fillNode(server: Server, size: Size): Promise<void> {
  const schema = `v VECTOR FLAT 6 TYPE FLOAT32 DIM ${size.dimensions} DISTANCE_METRIC COSINE`;
  await callAt(server, ...`FT.CREATE vectors PREFIX 1 v: SCHEMA ${schema}`.split(' '));
  await fillWith(server, size.vectors, (n) => ['HSET', `v:${n}`, 'v', vectorOf(size, n)]);
}

/** TRUTH does not use the graph, so the smallest one will do. */
const fillRedis = (server: Server, size: Size) =>
  fillWith(server, size.vectors, (n) => {
    return ['VADD', 'vectors', 'FP32', vectorOf(size, n), `v:${n}`, 'NOQUANT', 'EF', '4', 'M', '4'];
  });

const OUR_OPTIONS = 'SORTBY d RETURN 1 d DIALECT 2'.split(' ');

/** Searches for a stored vector, which must come first. Returns the milliseconds that it took. */
async function search(server: Server, connection: RespConnection, size: Size): Promise<number> {
  const n = Math.floor(Math.random() * size.vectors);
  const vector = vectorOf(size, n);
  const isOurs = server.kind === 'nodes';
  const words: Word[] = isOurs
    ? ['FT.SEARCH', 'vectors', '*=>[KNN 10 @v $v AS d]', 'PARAMS', '2', 'v', vector, ...OUR_OPTIONS]
    : ['VSIM', 'vectors', 'FP32', vector, 'WITHSCORES', 'COUNT', '10', 'TRUTH'];
  const since = performance.now();
  const [reply] = await send(connection, [words]);
  const ms = performance.now() - since;
  const first = textOf(reply!.items[isOurs ? 1 : 0]!);
  if (first !== `v:${n}`) throw new Error(`the nearest to v:${n} is ${first}`);
  return ms;
}

const searches =
  (size: Size): Load =>
  (server, cleanup) => {
    const connection = open(server, cleanup);
    return {
      async send() {
        const times: number[] = [];
        while (times.length < SEARCHES) times.push(await search(server, connection, size));
        return { requests: SEARCHES, searchMs: median(times) };
      },
    };
  };

/** One client sends SETs one at a time, while `searchers` others search without a pause. */
const sets =
  (size: Size, searchers: number): Load =>
  (server, cleanup) => {
    const writer = open(server, cleanup);
    const others = Array.from({ length: searchers }, () => open(server, cleanup));
    return {
      async send() {
        const end = performance.now() + SETS_MS;
        const searching = others.map(async (connection) => {
          while (performance.now() < end) await search(server, connection, size);
        });
        const times: number[] = [];
        const writing = async () => {
          for (let since = performance.now(); since < end; since = performance.now()) {
            await send(writer, [['SET', 'other', 'value']]);
            times.push(performance.now() - since);
          }
        };
        await Promise.all([writing(), ...searching]);
        return { requests: times.length, medianMs: median(times), longestMs: Math.max(...times) };
      },
    };
  };

function waitReport(comparison: Comparison): Report {
  const [beside, alone] = comparison.pair.map(({ runs }) =>
    median(runs.map(({ longestMs }) => longestMs!)),
  );
  const addedMs = beside! - alone!;
  const isPassed = addedMs <= ADDED_WAIT_MS_MAX;
  const { text, json } = reportOf([comparison], { medianMs: 'median ms', longestMs: 'longest ms' });
  const line = `The longest SET waits ${addedMs.toFixed(1)} ms longer. The limit is ${ADDED_WAIT_MS_MAX} ms`;
  return {
    text: `${text}${line}${isPassed ? '' : ': MISSED'}\n`,
    json: { ...json, addedMs },
    isPassed,
  };
}

/** Fills the node, and reports what its memory has gained. */
async function measureMemory(server: Server, size: Size): Promise<Report> {
  const ownBytes = 4 * size.vectors * size.dimensions;
  const isJudged = ownBytes >= JUDGED_BYTES_MIN;
  const emptyMib = residentMibOf(server.pids[0]!);
  await fillNode(server, size);
  if (isJudged) await sleep(RELEASE_MS);
  const residentBytes = 2 ** 20 * (residentMibOf(server.pids[0]!) - emptyMib);
  const dataBytes = Number(/purpose="data".*\} (\S+)/.exec(await metricsOf(server))![1]);
  const isPassed = !isJudged || residentBytes <= MEMORY_FACTOR_MAX * ownBytes;
  const lineOf = (title: string, bytes: number) => [
    title,
    mib(bytes),
    (bytes / ownBytes).toFixed(2),
  ];
  const verdict = isJudged ? `≤ ${MEMORY_FACTOR_MAX}${isPassed ? '' : ', MISSED'}` : '';
  const text = tableOf([
    ['', 'memory', "÷ the vectors' bytes", 'limits'],
    lineOf('keys, index and packed vectors', dataBytes),
    [...lineOf('growth of the process', residentBytes), verdict],
  ]);
  return { text, json: { ownBytes, dataBytes, residentBytes }, isPassed };
}

export async function measureVectors(
  flags: Size & { rounds: number; searchers: number; server: string },
): Promise<Report> {
  let memory: Report | false = false;
  const fill = async (server: Server) => {
    memory = await measureMemory(server, flags);
  };
  const ours = nodes('one node', { flags: SERVE_FLAGS, fill });
  const theirs = redis('Redis', {
    program: flags.server,
    settings: { appendonly: 'no' },
    fill: (server) => fillRedis(server, flags),
  });
  const beside = { ...ours, name: 'beside searches', load: sets(flags, flags.searchers) };
  const rows: Row[] = [
    { name: 'ten nearest', load: searches(flags), pairs: [[ours, theirs, LIMITS]] },
    { name: 'SET', pairs: [[beside, { ...ours, name: 'alone', load: sets(flags, 0) }]] },
  ];
  const [time, wait] = await measureRows(rows, { rounds: flags.rounds, warmUps: 1 });
  return joinReports({
    time: reportOf([time!], { searchMs: 'ms for a search' }),
    wait: waitReport(wait!),
    memory,
  });
}
