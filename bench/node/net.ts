/**
 * `npm run bench -- net`: compares native sockets, on the event loop and on a thread, with plain
 * Node sockets, on single nodes.
 *
 * The plain run is in the middle of each round, so it is next to both native runs.
 */
import { defineBenchmark } from '../driver/benchmark.ts';
import { reportOf } from '../driver/contest.ts';
import * as flag from '../driver/flags.ts';
import { KV_MIXES, kvFill, kvLoad } from '../driver/loads.ts';
import { nodes } from '../driver/nodes.ts';
import { measureRows } from '../driver/rows.ts';

const FLAGS = { ...flag.SHAPE, rounds: flag.rounds(5) };

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  const node = (name: string, net: string, thread: string) =>
    nodes(name, { flags: ['--net', net, '--net-thread', thread], fill: kvFill(flags) });
  const plain = node('plain', 'node', 'off');
  const pairs = [
    [node('loop', 'native', 'off'), plain],
    [node('thread', 'native', 'on'), plain],
  ] as const;
  const rows = Object.entries(KV_MIXES).map(([name, mix]) => ({
    name,
    load: kvLoad(flags, mix),
    pairs,
  }));
  const comparisons = await measureRows(rows, { rounds: flags.rounds, order: 'mirrored' });
  return reportOf(comparisons, { rate: 'per second', p50us: 'p50 µs', cpuUs: 'CPU µs' });
});
