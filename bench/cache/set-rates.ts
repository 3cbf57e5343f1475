/** SETs of new keys into an empty node without eviction, and into a full cache. The two take turns. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { benchmarkOf } from '../compare/redis-benchmark.ts';
import { Servers } from '../servers.ts';
import { median } from '../table.ts';
import { callAt } from '../valkey/contestants.ts';

const PIPELINES = [1, 16];
const VALUE_BYTES = 100;
/** With valkey-benchmark's names, as the quota counts it. */
const KEY_BYTES = 16 + VALUE_BYTES + 64;

export interface RatePlan {
  readonly server: string;
  readonly rounds: number;
  /** Of a pipelined run, and as many keys fill the cache. A run without pipelining has a quarter. */
  readonly ops: number;
}

/** Medians over the rounds, in SETs per second. */
export interface RateRow {
  readonly pipeline: number;
  readonly empty: number;
  readonly full: number;
  readonly ratio: number;
}

async function rateOf({ server, ops }: RatePlan, port: number, pipeline: number): Promise<number> {
  const n = pipeline === 1 ? Math.ceil(ops / 4) : ops;
  const flags = { p: port, t: 'set', c: 50, P: pipeline, n, r: 2e9, d: VALUE_BYTES };
  const words = Object.entries(flags).flatMap(([flag, value]) => [`-${flag}`, `${value}`]);
  const { stdout } = await promisify(execFile)(benchmarkOf(server), [...words, '--csv']);
  return Number(/^"SET","([\d.]+)"/m.exec(stdout)![1]);
}

export async function measureRates(plan: RatePlan, folder: string): Promise<RateRow[]> {
  await using cleanup = new AsyncDisposableStack();
  const start = async (name: string) => {
    const servers = await Servers.start({
      nodes: 1,
      walDirectory: join(folder, name),
      nodeFlags: [],
    });
    cleanup.defer(() => servers.stop());
    return { port: servers.ports[0]!, ca: null, pids: servers.pids };
  };
  const [empty, full] = [await start('empty'), await start('full')];
  const limit = `${plan.ops * KEY_BYTES}`;
  await callAt(full, ['CONFIG', 'SET', 'maxmemory', limit, 'maxmemory-policy', 'allkeys-lru']);
  for (const { port } of [empty, full, full]) await rateOf(plan, port, 16);
  const rows: RateRow[] = [];
  for (const pipeline of PIPELINES) {
    const pairs: (readonly [empty: number, full: number])[] = [];
    for (let round = 0; round < plan.rounds; round++) {
      await callAt(empty, ['FLUSHALL']);
      pairs.push([
        await rateOf(plan, empty.port, pipeline),
        await rateOf(plan, full.port, pipeline),
      ]);
    }
    const of = (figure: (pair: readonly [number, number]) => number) => median(pairs.map(figure));
    const ratio = of(([before, after]) => after / before);
    rows.push({ pipeline, empty: of((pair) => pair[0]), full: of((pair) => pair[1]), ratio });
  }
  return rows;
}
