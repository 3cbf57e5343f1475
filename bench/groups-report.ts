/** What the bench of groups prints. Each case is compared with the first, round by round. */
import type { GroupsPlan, GroupsRow } from './groups.ts';
import { machineAt, machineLine } from './machine.ts';
import { median, rounded, tableOf } from './table.ts';

const busiestOf = ({ cpuUs }: GroupsRow): number[] => cpuUs.map((nodes) => Math.max(...nodes));

const totalOf = ({ cpuUs }: GroupsRow): number[] =>
  cpuUs.map((nodes) => nodes.reduce((sum, one) => sum + one));

export function groupsFigures(rows: readonly GroupsRow[]) {
  const ratiosOf = (read: typeof totalOf, row: GroupsRow): number[] =>
    read(row).map((value, round) => value / read(rows[0]!)[round]!);
  return rows.map((row) => {
    const ratios = ratiosOf(busiestOf, row);
    return {
      name: row.name,
      busiestUs: rounded(median(busiestOf(row)), 2),
      ratio: rounded(median(ratios), 2),
      lowest: rounded(Math.min(...ratios), 2),
      highest: rounded(Math.max(...ratios), 2),
      totalUs: rounded(median(totalOf(row)), 2),
      totalRatio: rounded(median(ratiosOf(totalOf, row)), 2),
      failed: `${row.failed.reduce((sum, one) => sum + one)}`,
    };
  });
}

export function groupsTable(rows: readonly GroupsRow[], plan: GroupsPlan): string {
  const title = [
    'CASE',
    'BUSIEST µs',
    'RATIO',
    'LOWEST',
    'HIGHEST',
    'ALL NODES µs',
    'RATIO',
    'FAILED',
  ];
  const lines = groupsFigures(rows).map((figures) =>
    Object.values(figures).map((cell) => (typeof cell === 'number' ? cell.toFixed(2) : cell)),
  );
  return [
    machineLine(machineAt('.')),
    `CPU per write at ${plan.rate} a second; medians of ${plan.rounds} rounds of ${plan.seconds} s\n`,
    tableOf([title, ...lines]),
  ].join('\n');
}

export const groupsJson = (rows: readonly GroupsRow[], plan: GroupsPlan): string =>
  JSON.stringify({
    bench: 'groups',
    machine: machineAt('.'),
    plan,
    figures: groupsFigures(rows),
    rows,
  });
