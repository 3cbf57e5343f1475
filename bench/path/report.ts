/** What the path bench prints. */

import { tableOf } from '../driver/table.ts';
import type { PathFinding } from './run.ts';

const nameOf = ({ shape, nodes }: PathFinding): string =>
  `${shape.kind.toUpperCase()}, ${nodes} ${nodes === 1 ? 'node' : 'nodes'}`;

const spreadOf = ({ ratio }: PathFinding): string[] =>
  ratio === null ? [] : [ratio.median, ratio.lowest, ratio.highest].map((n) => n.toFixed(2));

export function pathTable(findings: readonly PathFinding[]): string {
  const isCompared = findings.some(({ ratio }) => ratio !== null);
  const more = isCompared ? ['AGAINST', 'RATIO', 'LOWEST', 'HIGHEST'] : [];
  const rows = findings.map((finding) => [
    nameOf(finding),
    ...finding.nsPerOp.map((ns) => `${Math.round(ns)}`),
    ...spreadOf(finding),
  ]);
  const stages = findings.flatMap((finding) =>
    finding.stages.map(({ name, nsPerOp }) => [
      `${nameOf(finding)}: ${name}`,
      `${Math.round(nsPerOp)}`,
    ]),
  );
  return [
    "CPU of the leader's thread, nanoseconds per operation\n",
    tableOf([['', 'NS', ...more], ...rows]),
    tableOf([['OF THAT', 'NS'], ...stages]),
  ].join('\n');
}
