/** `npm run bench -- cache`: its two parts, their tables and their limits. */
import { defineBenchmark, joinReports, type Report } from '../driver/benchmark.ts';
import * as flag from '../driver/flags.ts';
import { installed } from '../driver/redis.ts';
import { tableOf } from '../driver/table.ts';
import { type HitRow, measureHits, POLICIES } from './hit-ratios.ts';
import { measureRates } from './set-rates.ts';

/** Points below Valkey, and points that a failover may cost. */
const LIMITS = { behind: 2, failover: 5 } as const;

const FLAGS = {
  only: flag.names(['hits', 'rates']),
  keys: flag.integer('hits: the keys that fit', 2000, [1000, 1_000_000]),
  policies: flag.names(POLICIES, POLICIES, 'hits: some of'),
  ops: flag.integer('rates: requests in a run', 300_000, [1000, 5_000_000]),
  rounds: flag.rounds(5),
  server: flag.SERVER,
};

const hitsTable = (rows: readonly HitRow[]): string =>
  tableOf([
    ['hits, %', 'keys: Valkey', 'ours', 'Valkey', 'exact LRU', 'ours', 'after a failover'],
    ...rows.map((row) => [
      ...[`${row.policy}, ${row.load}`, `${row.valkeyKeys}`, `${row.ourKeys}`],
      ...[row.valkey, row.exactLru, row.ours, row.afterFailover].map((it) => it?.toFixed(1) ?? '-'),
    ]),
  ]);

const holds = ({ valkey, ours, afterFailover }: HitRow): boolean =>
  ours >= valkey - LIMITS.behind && (afterFailover ?? ours) >= ours - LIMITS.failover;

const reportOfHits = (rows: readonly HitRow[]): Report => ({
  text: hitsTable(rows),
  json: rows,
  isPassed: rows.every(holds),
});

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  installed(flags.server);
  return joinReports({
    hits: flags.only.includes('hits') && reportOfHits(await measureHits(flags)),
    rates: flags.only.includes('rates') && (await measureRates(flags)),
  });
});
