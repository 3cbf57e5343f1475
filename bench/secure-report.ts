/** What the bench of TLS and users prints. */
import { machineAt, machineLine } from './machine.ts';
import { CASES, type Case, type SecureRow } from './secure.ts';
import { median, rounded, tableOf } from './table.ts';

/** The ratio to the plain node that a case may reach. */
const LIMITS: Partial<Record<Case, number>> = { TLS: 1.5, 'restricted user': 1.1 };

function figuresOf(rows: readonly SecureRow[]) {
  return rows.flatMap(({ wire, operation, cpuUs }) =>
    CASES.slice(1).map((name) => {
      const ratios = cpuUs[name].map((each, round) => each / cpuUs.plain[round]!);
      return {
        load: `${operation === 'put' ? 'SET' : 'GET'}, ${wire === 'resp' ? 'RESP' : 'frames'}`,
        name,
        cpuUs: rounded(median(cpuUs[name]), 2),
        plainCpuUs: rounded(median(cpuUs.plain), 2),
        ratio: rounded(median(ratios), 2),
        lowest: rounded(Math.min(...ratios), 2),
        highest: rounded(Math.max(...ratios), 2),
        limit: LIMITS[name] ?? null,
      };
    }),
  );
}

export const isWithinLimits = (rows: readonly SecureRow[]): boolean =>
  figuresOf(rows).every(({ ratio, limit }) => limit === null || ratio <= limit);

export function secureTable(rows: readonly SecureRow[]): string {
  const title = ['LOAD', 'CASE', 'CPU µs', 'PLAIN', 'RATIO', 'LOWEST', 'HIGHEST', 'LIMIT'];
  const lines = figuresOf(rows).map((figures) =>
    Object.values(figures).map((cell) =>
      typeof cell === 'number' ? cell.toFixed(2) : (cell ?? ''),
    ),
  );
  return [
    machineLine(machineAt('.')),
    `server CPU per request; medians of ${rows[0]?.cpuUs.plain.length} rounds\n`,
    tableOf([title, ...lines]),
  ].join('\n');
}

export const secureJson = (rows: readonly SecureRow[]): string =>
  JSON.stringify({ bench: 'secure', machine: machineAt('.'), figures: figuresOf(rows), rows });
