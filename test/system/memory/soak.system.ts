/**
 * Resident memory and descriptors stay level under a mixed load, with connections that come and go.
 *
 * Three nodes get 55 connections a second (soak-load.ts). The first third of the time fills the store,
 * the history and the log. The last third must not be above the second.
 *
 * Garbage makes the memory a sawtooth, and a leak raises its tops and bottoms alike. The test compares the
 * tops, because the bottoms fall by up to 90 MiB whenever a node gives garbage back. A run of a few minutes
 * ends before the memory is level, and is judged only by the rule and by its descriptors.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Cluster, until } from '../harness/cluster.ts';
import { systemTest } from '../harness/fixture.ts';
import { SEARCH_SECONDS, sized } from '../harness/size.ts';
import { demand } from '../harness/verdict.ts';
import { descriptors, residentBytes, residentBytesMax } from '../storms/figures.ts';
import { bootNodes, inMib, MIB, peakBytesOf, pidOf, showPurposes, statusOf } from './nodes.ts';
import { VISITS } from './soak-load.ts';

const ROUNDS_PER_SECOND = 5;
/** Beyond this, the load waits for the nodes. */
const OPEN_VISITS_MAX = 20;
const QUOTA_BYTES = 64 * MIB;
const SECONDS = SEARCH_SECONDS ?? sized(60, 90, 1800);
const LEVEL_SECONDS_MIN = 900;
/** In 30 minutes, this catches a leak of about 2 KiB for each connection. */
const GROWTH_BYTES_MAX = 24 * MIB;
/** The number of the log's files varies. */
const GROWTH_DESCRIPTORS_MAX = 16;
const CLOSE_WITHIN_MS = 60_000;
/** A busy machine may cause an election, which fails some visits. */
const FAILED_SHARE_MAX = 0.01;

/** The figures of all nodes at one moment, in the order of their ids. */
type Sample = Readonly<Record<'bytes' | 'descriptors', readonly number[]>>;

function sampleOf(cluster: Cluster): Sample {
  const pids = cluster.ids.map((id) => pidOf(cluster, id));
  return { bytes: pids.map(residentBytes), descriptors: pids.map(descriptors) };
}

const textOf = ({ bytes, descriptors }: Sample): string =>
  `${bytes.map(inMib).join(', ')} MiB, and ${descriptors.join(', ')} descriptors`;

/** The 90th percentile of each figure. */
function highOf(samples: readonly Sample[]): Sample {
  const high = (figure: keyof Sample) =>
    samples[0]![figure].map((_, node) => {
      const sorted = samples.map((it) => it[figure][node]!).sort((left, right) => left - right);
      return sorted[Math.floor(0.9 * sorted.length)]!;
    });
  return { bytes: high('bytes'), descriptors: high('descriptors') };
}

const growthOf = (figure: keyof Sample, before: Sample, after: Sample): number =>
  Math.max(...after[figure].map((value, node) => value - before[figure][node]!));

/** Returns a sample for each second. */
async function runLoad(cluster: Cluster): Promise<Sample[]> {
  const [samples, open] = [[] as Sample[], new Set<Promise<void>>()];
  const rounds = SECONDS * ROUNDS_PER_SECOND;
  let failed = 0;
  for (let round = 1; round <= rounds; round++) {
    const pause = sleep(1000 / ROUNDS_PER_SECOND);
    for (const [at, [name, visit]] of Object.entries(VISITS).entries()) {
      const running = visit(cluster, 1 + ((round + at) % cluster.ids.length), round)
        .catch((error) => console.log(`  failure ${++failed}, of the visit ${name}: ${error}`))
        .finally(() => open.delete(running));
      open.add(running);
    }
    await pause;
    while (open.size > OPEN_VISITS_MAX) await Promise.race(open);
    demand(failed <= FAILED_SHARE_MAX * rounds * Object.keys(VISITS).length, 'too many failures');
    if (round % ROUNDS_PER_SECOND !== 0) continue;
    const minute = samples.push(sampleOf(cluster)) / 60;
    if (Number.isInteger(minute)) console.log(`  minute ${minute}: ${textOf(samples.at(-1)!)}`);
  }
  await Promise.all(open);
  return samples;
}

systemTest(
  'soak: memory and descriptors stay level while connections come and go',
  async (fixture) => {
    demand(
      SECONDS >= 3,
      'The soak test compares thirds of its time, so it needs at least 3 seconds.',
    );
    const cluster = await bootNodes(fixture, QUOTA_BYTES);
    const first = sampleOf(cluster);
    const samples = await runLoad(cluster);
    await showPurposes(cluster);
    const third = Math.floor(samples.length / 3);
    const [middle, last] = [highOf(samples.slice(third, -third)), highOf(samples.slice(-third))];
    console.log(`the second third: ${textOf(middle)}\nthe last third:   ${textOf(last)}`);
    for (const id of cluster.ids) {
      const peak = residentBytesMax(pidOf(cluster, id));
      demand(peak <= peakBytesOf(QUOTA_BYTES), `node ${id} has taken ${inMib(peak)} MiB`);
      // The HTTP API keeps one connection to its own node.
      await until(`node ${id} has no clients`, CLOSE_WITHIN_MS, async () => {
        return (await statusOf(cluster, id)).connections <= 1;
      });
    }
    demand(growthOf('descriptors', middle, last) <= GROWTH_DESCRIPTORS_MAX, 'the descriptors grow');
    await until('the nodes have as few descriptors as at first', CLOSE_WITHIN_MS, async () => {
      return growthOf('descriptors', first, sampleOf(cluster)) <= GROWTH_DESCRIPTORS_MAX;
    });
    if (SECONDS < LEVEL_SECONDS_MIN)
      return `only a run of ${LEVEL_SECONDS_MIN} s judges the memory's growth`;
    demand(growthOf('bytes', middle, last) <= GROWTH_BYTES_MAX, 'the resident memory grows');
    return 'the resident memory is level';
  },
);
