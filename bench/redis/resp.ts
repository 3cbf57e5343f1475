/**
 * `npm run bench -- resp`: the cost of Redis' protocol.
 *
 * One node gets the standard load in our frames and in RESP, and a redis-server gets it too.
 */
import { defineBenchmark } from '../driver/benchmark.ts';
import { reportOf } from '../driver/contest.ts';
import * as flag from '../driver/flags.ts';
import { GETS, type NativePlan, nativeFill, nativeLoad, PUTS, STANDARD } from '../driver/loads.ts';
import { NATIVE, nodes } from '../driver/nodes.ts';
import { redis } from '../driver/redis.ts';
import { measureRows, type Row } from '../driver/rows.ts';

const FLAGS = { rounds: flag.rounds(10), ops: flag.ops(1_000_000) };

export const benchmark = defineBenchmark(FLAGS, async ({ rounds, ops }) => {
  const fill = nativeFill(STANDARD);
  const frames = nodes('our frames', { flags: NATIVE, fill });
  const other = redis('redis-server', { program: 'redis-server', fill });
  const rowOf = (name: string, plan: NativePlan): Row => ({
    name,
    load: nativeLoad(plan),
    pairs: [
      [{ ...frames, name: 'RESP', load: nativeLoad({ ...plan, wire: 'resp' }) }, frames],
      [other, frames],
    ],
  });
  const rows = [
    rowOf('GET', { ...STANDARD, mix: GETS, operations: ops }),
    // A write costs several times as much as a read.
    rowOf('SET', { ...STANDARD, mix: PUTS, operations: Math.ceil(ops / 2) }),
  ];
  const comparisons = await measureRows(rows, { rounds, warmUps: 1, order: 'mirrored' });
  return reportOf(comparisons, { rate: 'per second', cpuUs: 'CPU µs' });
});
