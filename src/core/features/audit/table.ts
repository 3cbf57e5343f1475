/** The commands that read the audit trail, and record actions that have no command of their own. */

import { counterName, RECORDS_MAX, slotName } from '../../access/audit-record.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { latin1 } from '../../commands/arguments.ts';
import { type Audit, isKind, KINDS, type Kind, WORD_BYTES_MAX } from '../../commands/audit.ts';
import { COMMAND, commands, FREES, NO_KEY, READS, type Run, SLOW } from '../../commands/row.ts';

const NO_KIND = `ERR a kind is one of ${KINDS.join(', ')}`;

const read: Run = function* (args, keys, out): Job {
  if (args.integer(2) !== keys.group.id) return out.error('ERR no such group');
  if (args.count > 5) return out.error('ERR syntax error');
  const count = args.integer(3) ?? 0;
  if (count < 1) return out.error('ERR the count must be positive');
  const only = args.count === 5 ? args.quoted(4, 32) : null;
  if (only !== null && !isKind(only)) return out.error(NO_KIND);
  const names = (only === null ? KINDS : [only]).flatMap((kind) => {
    const total = Number(latin1(keys.bytes(keys.catalog(counterName(kind)))));
    const length = Math.min(count, total, RECORDS_MAX);
    return Array.from({ length }, (_, back) => slotName(kind, total - 1 - back));
  });
  out.array(1 + names.length);
  out.integer(keys.group.settings.groupCount);
  for (const name of names) {
    const record = keys.bytes(keys.catalog(name));
    out.bulk(record, 0, record.length);
    if (keys.isDue) yield;
  }
};

const note: Run = (args, { group }, out) => {
  if (!isKind(args.quoted(2, 32))) return out.error(NO_KIND);
  group.takeRevision();
  out.raw('+OK\r\n');
};

const deleting: Run = (args, { group }, out) => {
  if (args.bytes[2]! > WORD_BYTES_MAX) {
    return out.error(`ERR a pattern has at most ${WORD_BYTES_MAX} bytes here`);
  }
  group.takeRevision();
  out.raw('+OK\r\n');
};

const auditNote: Audit = ([, , kind, ...words]) => ({ kind: kind as Kind, database: null, words });

const auditDeleting: Audit = ([, , pattern], database) => ({
  kind: 'delete',
  database,
  words: ['DELETE', pattern!],
});

const { ADMIN, CATALOG } = COMMAND;

// biome-ignore format: a table
export const AUDIT_COMMANDS = commands('server', SINCE.auditTrail, [
  ['AUDIT|READ group count [kind]', -4, ADMIN | CATALOG | READS | SLOW, NO_KEY, read,
    "Returns the number of groups, and a group's latest records of each kind", { split: 'by-group' }],
  ['AUDIT|NOTE kind word [word ...]', -4, ADMIN | CATALOG | FREES, NO_KEY, note,
    'Records an action in the audit trail', { audit: auditNote }],
  ['AUDIT|DELETING pattern', 3, ADMIN | FREES, NO_KEY, deleting,
    'Records in every group that the keys of a pattern are about to be deleted', { split: 'to-all', audit: auditDeleting }],
]);
