/** Ten times as many APPENDs to one key may cost at most twelve times the CPU time. */
import type { Cluster } from '../harness/cluster.ts';
import { systemTest } from '../harness/fixture.ts';
import { sized } from '../harness/size.ts';
import { demand } from '../harness/verdict.ts';
import { flush, valueOfSize } from './data.ts';
import { repeated, succeed } from './exchange.ts';
import { cpuMs, median } from './figures.ts';
import { Target } from './target.ts';

/** Ten times as many nearly fill the largest value. */
const APPENDS = 2_000;
const APPEND_BYTES = 400;
const RATIO_MAX = 12;
/** One key's time is too short for the kernel's clock ticks. */
const KEYS = 10;
const ROUNDS = sized(1, 5);

async function cpuMsPerKey(cluster: Cluster, appends: number): Promise<number> {
  const target = await Target.find(cluster, 'leader');
  await flush(target.address);
  const before = cpuMs(cluster);
  await target.watch(`${appends} × APPEND`, async () => {
    for (let key = 0; key < KEYS; key++) {
      const words = ['APPEND', `key:${key}`, valueOfSize(APPEND_BYTES)];
      await succeed(target.address, repeated(words, appends));
    }
  });
  await target.settle();
  return (cpuMs(cluster) - before) / KEYS;
}

systemTest('appends: the CPU time grows with their number, and no faster', async (fixture) => {
  const cluster = await fixture.cluster();
  const few: number[] = [];
  const many: number[] = [];
  // Compiling the nodes' code would count towards the smaller figure.
  await cpuMsPerKey(cluster, 10 * APPENDS);
  for (let round = 1; round <= ROUNDS; round++) {
    few.push(await cpuMsPerKey(cluster, APPENDS));
    many.push(await cpuMsPerKey(cluster, 10 * APPENDS));
    console.log(`round ${round}: ${few.at(-1)} ms and ${many.at(-1)} ms`);
  }
  const ratio = median(many) / median(few);
  const summary =
    `CPU time of all nodes: ${median(few)} ms for ${APPENDS} APPENDs, ${median(many)} ms for ` +
    `${10 * APPENDS}; ${ratio.toFixed(1)} times, limit ${RATIO_MAX}`;
  demand(ratio <= RATIO_MAX, summary);
  return summary;
});
