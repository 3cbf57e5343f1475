/** The commands of the audit trail. ../trail.ts writes its records. */

import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import { CATALOG } from '../key-space.ts';
import { KEPT, KINDS } from '../trail.ts';
import { fail, OK, type Rows, type Run } from './row.ts';

const kindIn = (word: string): string =>
  KINDS.includes(word) ? word : fail(`a kind is one of ${KINDS.join(', ')}`);

function latest(draft: Draft, kind: string, count: number): string[] {
  const total = Number(draft.text(`@${kind}`, CATALOG) ?? 0);
  const length = Math.min(count, total, KEPT);
  return Array.from(
    { length },
    (_, n) => draft.text(`@${kind} ${(total - 1 - n) % KEPT}`, CATALOG)!,
  );
}

const read: Run = (draft, group, count, ...kinds) => {
  if (group !== `${draft.group}`) fail('no such group');
  if (kinds.length > 1) fail('syntax error');
  if (!/^[1-9]\d*$/.test(count!)) fail('the count must be positive');
  const wanted = kinds.length === 0 ? KINDS : kinds.map(kindIn);
  return [draft.groupCount, ...wanted.flatMap((kind) => latest(draft, kind, Number(count)))];
};

const note: Run = (draft, kind) => {
  kindIn(kind!);
  draft.hasPublished = true;
  return OK;
};

const deleting: Run = (draft, pattern) => {
  if (pattern!.length > 256) fail('a pattern has at most 256 bytes here');
  draft.hasPublished = true;
  return OK;
};

export const AUDIT_ROWS: Rows = {
  'AUDIT READ': [-4, 'read', read, SINCE.auditTrail],
  'AUDIT NOTE': [-4, 'free', note, SINCE.auditTrail],
  'AUDIT DELETING': [3, 'free', deleting, SINCE.auditTrail],
};
