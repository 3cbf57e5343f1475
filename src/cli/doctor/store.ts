/** Judges how close a cluster is to refusing writes. */
import { exactSizeText } from '../../base/quantities.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import type { Examination } from '../../operator/doctor/types.ts';
import {
  FILL_FULL,
  FILL_WARNING,
  fillText,
  type GroupFill,
} from '../../operator/health/fill-texts.ts';
import { damageOf, limitText } from '../../operator/status/capacity-texts.ts';
import { printable } from '../../terminal/quoting.ts';
import type { Diagnosis } from './findings.ts';
import { sizeText } from './rules.ts';

export function judgeCapacity(to: Diagnosis, { node, capacity }: Examination): void {
  if (!capacity?.limits[0]) return;
  const { memoryBytes, coldBytes, coldReads, blockingReads, limits } = capacity;
  for (const [code, detail] of damageOf(capacity)) to.find(code, node, detail);
  const { usedBytes, limitBytes } = limits.find(({ name }) => name === 'memory')!;
  if (usedBytes > FILL_WARNING * limitBytes) {
    const share = `${fillText(usedBytes / limitBytes)} of ${sizeText(limitBytes)}`;
    to.find('MEMORY_NEARLY_FULL', node, `data that must stay in memory takes ${share}`);
  }
  const places = `${sizeText(memoryBytes)} in memory and ${sizeText(coldBytes)} on disk`;
  const reads = coldReads > 0 ? `, ${coldReads} cold reads (${blockingReads} blocking)` : '';
  to.note('memory', node, `${places}${reads}; first limit: ${limitText(limits[0]!, sizeText)}`);
}

export function judgeStore(to: Diagnosis, examined: readonly Examination[]): void {
  const replicas = examined.flatMap(({ fills = [] }) => fills).sort((a, b) => b.ratio - a.ratio);
  // The fullest replica speaks for its group.
  const fills = [...Map.groupBy(replicas, ({ group }) => group).values()].map((all) => all[0]!);
  if (fills.length === 0) return;
  const textOf = ({ group, ratio, limit, limitBytes }: GroupFill): string =>
    `data that cannot be evicted takes ${fillText(ratio)} of ${exactSizeText(limitBytes)} (${limit})` +
    (fills.length > 1 ? ` in group ${group}` : '');
  const before = to.findings.length;
  for (const fill of fills.filter(({ ratio }) => ratio > FILL_WARNING)) {
    const code = fill.ratio >= FILL_FULL ? 'STORE_FULL' : 'QUOTA_NEARLY_FULL';
    to.find(code, null, `${textOf(fill)}, and a write that does not fit is refused`);
  }
  const isFull = fills.some(({ ratio }) => ratio >= FILL_FULL);
  for (const { node, warnings = [] } of examined) {
    for (const { code, detail, remedy } of warnings) {
      const isNews =
        ['DISK_FULL', 'MEMORY_FULL', 'RESTORING'].includes(code) ||
        (code === 'QUOTA_EXCEEDED' && !isFull);
      // A cluster waits for a restore on purpose.
      const severity = code === 'RESTORING' ? 'warning' : 'error';
      if (isNews) to.find('WRITES_REFUSED', node, `${code}: ${detail}`, { remedy, severity });
    }
  }
  for (const { node, emptyScope } of examined) {
    if (emptyScope) to.find('EVICTION_SCOPE_EMPTY', node, emptyScope);
  }
  for (const name of new Set(examined.flatMap(({ waitingRebuilds = [] }) => waitingRebuilds))) {
    const index = `the search index ${printable(latin1Bytes(name))}`;
    to.find(
      'REBUILD_WAITS',
      null,
      `${index} answers as at feature level 7, because its rebuild lacks room`,
    );
  }
  if (to.findings.length === before) to.note('store', null, textOf(fills[0]!));
}
