/**
 * The start and the end of a restore, with the record in docs/internals/formats/catalog.md. The
 * simulator names the right group and valid revisions, keys and leases, and restores no users.
 */

import { SINCE } from '../../../../src/core/capabilities.ts';
import { STATUS } from '../../../../src/core/types.ts';
import { bytesOf } from '../commands.ts';
import type { Draft } from '../draft.ts';
import { CATALOG, type KeySpace, NEVER } from '../key-space.ts';
import { fail, OK, type Rows, upper } from './row.ts';

const RECORD = 'restore';

/** Null: the group is open. */
export function attemptIn(keys: KeySpace): string | null {
  const record = keys.databases[CATALOG]!.get(RECORD)?.value as string | undefined;
  return record?.startsWith('filling ') ? record.slice('filling '.length) : null;
}

/** The status that refuses a list of commands, or null. */
export function refusalOf(keys: KeySpace, commands: readonly (readonly string[])[]): number | null {
  const attempt = attemptIn(keys);
  const has = (...names: string[]) => commands.some(([name]) => names.includes(upper(name)));
  if (
    !has('BACKUP') &&
    commands.some(([name, verb]) => /^AUDIT (READ|NOTE)$/.test(upper(`${name} ${verb}`)))
  )
    return null;
  if (!has('BACKUP'))
    return attempt === null || has('ACL', 'MEMBER', 'GROUPS', 'SETTINGS', 'PIECES')
      ? null
      : STATUS.RESTORING;
  const [name, verb, , own] = commands[0]!;
  if (/^BACKUP (FILL|ETCD\w+)$/.test(upper(`${name} ${verb}`)))
    return own === attempt ? null : STATUS.RESTORING;
  return commands.length > 1 ? STATUS.MALFORMED : null;
}

function fill(draft: Draft) {
  draft.request.copiesCluster = true;
  return OK;
}

function begin(draft: Draft, _group: string, attempt: string, floor: string) {
  const [phase, current] = draft.text(RECORD, CATALOG)?.split(' ') ?? [];
  if (current === attempt) return OK;
  if (phase !== 'filling' && !draft.isEmpty) fail('CLUSTER_NOT_EMPTY the group holds keys');
  draft.revision = Math.max(draft.revision, Number(floor) + 1);
  draft.flush('all');
  draft.flushHeldPops(null);
  draft.put(RECORD, `filling ${attempt}`, NEVER, CATALOG);
  return OK;
}

function end(draft: Draft, _group: string, attempt: string) {
  const [phase, current] = draft.text(RECORD, CATALOG)?.split(' ') ?? [];
  if (current !== attempt) fail('this attempt is not the current one');
  if (phase === 'filling') draft.put(RECORD, `done ${attempt}`, NEVER, CATALOG);
  return OK;
}

function etcdOf(draft: Draft) {
  if (draft.isChanged) fail('it cannot follow a write in its transaction');
  return draft.etcd;
}

function beginEtcd(draft: Draft, _group: string, _attempt: string, floor: string) {
  etcdOf(draft).beginRestore(Number(floor));
  return OK;
}

function addEtcdKeys(draft: Draft, lease: bigint, words: readonly string[]) {
  for (let at = 0; at < words.length; at += 5) {
    const [key, value, created, modified, version] = words.slice(at, at + 5);
    const refusal = etcdOf(draft).restoreKey({
      key: bytesOf(key!),
      value: bytesOf(value!),
      createRevision: Number(created),
      modRevision: Number(modified),
      version: Number(version),
      lease,
    });
    if (refusal !== null) fail(refusal);
  }
  return OK;
}

function addEtcdLease(draft: Draft, ...[, , id, ttl, ...words]: string[]) {
  const refusal = etcdOf(draft).restoreLease(BigInt(id!), Number(ttl));
  return refusal === null ? addEtcdKeys(draft, BigInt(id!), words) : fail(refusal);
}

const fillEtcd = (draft: Draft, ...words: string[]) => addEtcdKeys(draft, 0n, words.slice(2));

export const BACKUP_ROWS: Rows = {
  'BACKUP BEGIN': [5, 'free', begin],
  'BACKUP FILL': [4, 'free', fill],
  'BACKUP END': [4, 'free', end],
  'BACKUP ETCDBEGIN': [5, 'free', beginEtcd, SINCE.etcdKeys],
  'BACKUP ETCDFILL': [-9, 'write', fillEtcd, SINCE.etcdKeys],
  'BACKUP ETCDLEASE': [-6, 'write', addEtcdLease, SINCE.etcdMove],
};
