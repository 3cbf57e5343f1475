import { expect, test } from 'vitest';
import { Histogram } from '../../src/cli/bench/histogram.ts';
import { perSecondOf, type Run } from './latency.ts';
import { ratiosOf } from './latency-report.ts';
import { Seconds } from './seconds.ts';

test.each([
  ['node-1/snapshot-0.tmp', 'node-1/snapshot-0-01.snapshot', 'node-1/snapshot-0-02.snapshot'],
  ['temp-rewriteaof-7.aof', 'dir/appendonly.aof.2.base.rdb', 'dir/appendonly.aof.3.base.rdb'],
])('a second has a snapshot if it touches %s or a new file appears', (temporary, first, second) => {
  const seconds = new Seconds([]);
  const soFar = new Histogram();
  const listings = [['wal-next.tmp'], [temporary], [first], [first], [second], [second]];
  for (const [at, files] of listings.entries()) {
    soFar.record([10, 200, 210, 20, 220, 30][at]!);
    seconds.end(files, soFar.counts.slice());
  }
  expect([seconds.snapshots, seconds.savingSeconds]).toEqual([2, 3]);
  expect([0, 0.5, 1].map((rank) => seconds.saving.quantile(rank))).toEqual([200, 210, 220]);
  expect([0, 0.5, 1].map((rank) => seconds.calm.quantile(rank))).toEqual([10, 20, 30]);
});

test('a rate is absolute, or a share of what Redis does', () => {
  expect([perSecondOf('2000', 40_000), perSecondOf('25%', 40_000)]).toEqual([2000, 10_000]);
});

function runOf(server: string, round: number, micros: number): Run {
  const latency = new Histogram();
  latency.record(micros);
  const costs = { writtenPerByte: micros, serverCpuUs: 1, disturbance: null };
  return { server, round, rate: '1', perSecond: 1, latency, seconds: new Seconds([]), ...costs };
}

test('a ratio is the median over the rounds in which both servers ran', () => {
  const ours = [10, 40, 90, 250].map((micros, round) => runOf('single', round, micros));
  const redis = [10, 20, 10].map((micros, round) => runOf('redis', round, micros));
  expect(ratiosOf(ours, [...ours, ...redis])).toMatchObject({
    'p99 ÷ Redis': 2,
    'written ÷ Redis': 2,
    'p90, snapshot ÷ other seconds': null,
  });
});
