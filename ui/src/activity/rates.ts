/** Turns the nodes' totals of commands into what the cluster ran lately. */
import type { CommandTotals, NodeActivity } from '../../../src/operator/activity/types.ts';

type Totals = Pick<NodeActivity, 'node' | 'uptimeMs' | 'commands'>;

export interface CommandRates {
  readonly name: string;
  readonly calls: number;
  /** These are of the time between the two answers. The rates are per second. */
  readonly rate: number;
  readonly errorRate: number;
  /** Of all calls, if there was none lately. */
  readonly meanMicros: number | null;
}

const UNUSED = { calls: 0, micros: 0, errors: 0 };

/** Busiest first. A node that has restarted or reset its counts adds nothing to the rates. */
export function commandRates(now: readonly Totals[], before: readonly Totals[]): CommandRates[] {
  const rows = now.flatMap(({ node, uptimeMs, commands }) => {
    const earlier = before.find((it) => it.node === node && it.uptimeMs < uptimeMs);
    const seconds = (uptimeMs - (earlier?.uptimeMs ?? 0)) / 1000;
    return commands.map((total) => {
      const known = earlier?.commands.find(({ name }) => name === total.name) ?? UNUSED;
      const from = earlier === undefined || known.calls > total.calls ? total : known;
      const rise = (field: keyof typeof UNUSED) =>
        Math.max(0, total[field] - from[field]) / seconds;
      return { total, rate: rise('calls'), errorRate: rise('errors'), busy: rise('micros') };
    });
  });
  return [...Map.groupBy(rows, ({ total }) => total.name)]
    .map(([name, own]) => {
      const sum = (of: (row: (typeof rows)[number]) => number) =>
        own.reduce((all, row) => all + of(row), 0);
      const totalOf = (field: keyof Omit<CommandTotals, 'name'>) => sum((it) => it.total[field]);
      const [calls, rate] = [totalOf('calls'), sum((it) => it.rate)];
      const overall = calls === 0 ? null : totalOf('micros') / calls;
      const meanMicros = rate > 0 ? sum((it) => it.busy) / rate : overall;
      return { name, calls, rate, errorRate: sum((it) => it.errorRate), meanMicros };
    })
    .sort((left, right) => right.rate - left.rate || right.calls - left.calls);
}
