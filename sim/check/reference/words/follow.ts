/**
 * A group that follows another server, with the records in docs/internals/formats/catalog.md. The
 * simulator names the right group, and valid attempts, numbers and changes.
 */

import { SINCE } from '../../../../src/core/capabilities.ts';
import { STATUS } from '../../../../src/core/types.ts';
import { bytesOf } from '../commands.ts';
import type { Draft } from '../draft.ts';
import type { Copied, Mirrored } from '../etcd/store.ts';
import { CATALOG, type KeySpace, NEVER } from '../key-space.ts';
import type { Lease } from '../lease.ts';
import { listAt, store } from './lists.ts';
import { giveBack } from './redelivery.ts';
import { fail, modelAt, OK, type Rows, type Run, upper } from './row.ts';
import { set as setSettings } from './settings.ts';
import { deleteUser, mergeUsers } from './users.ts';

const RECORD = 'follow';
const REPORT = 'follow-report';
const EARLIER = 'follow-earlier';
const USERS = 'follow-users';
const EDITS = ['USERS', 'TOKEN', 'SPLICE'];
const OTHER_ATTEMPT = 'this attempt is not the current one';

type Api = 'redis' | 'etcd';

const phaseOf = (keys: KeySpace) =>
  (keys.databases[CATALOG]!.get(RECORD)?.value as string | undefined)?.split(' ', 1)[0];

export const isFollowing = (keys: KeySpace, api: Api = 'redis'): boolean =>
  phaseOf(keys) === 'following' || phaseOf(keys) === `following/${api}`;

export const refusesWrites = (keys: KeySpace, api: Api = 'redis'): boolean =>
  isFollowing(keys, api) || phaseOf(keys) === 'sealed';

type Words = readonly string[];

/** The status that refuses a list of commands, or null. */
export function fenceRefusalOf(
  keys: KeySpace,
  commands: readonly Words[],
  mayWrite: (words: Words) => boolean,
): number | null {
  const has = (...names: string[]) => commands.some(([name]) => names.includes(upper(name)));
  if (commands.some(([name, verb]) => upper(name) === 'FOLLOW' && !EDITS.includes(upper(verb)))) {
    const leads = upper(commands[0]!.slice(0, 2).join(' ')) === 'FOLLOW APPLY';
    return leads || commands.length === 1 ? null : STATUS.MALFORMED;
  }
  if (isFollowing(keys, 'etcd') && has('BACKUP')) return STATUS.READ_ONLY;
  if (!refusesWrites(keys) || has('ACL', 'MEMBER', 'GROUPS', 'NOTIFICATIONS', 'SETTINGS', 'PIECES'))
    return null;
  if (commands.some((words) => upper(words.slice(0, 2).join(' ')) === 'AUDIT NOTE')) return null;
  return commands.some(mayWrite) ? STATUS.READ_ONLY : null;
}

/** `api` is missing in the record of a move into all keys. */
function recordOf(draft: Draft, name = RECORD) {
  const [head, attempt, count, ...rest] = draft.text(name, CATALOG)?.split(' ') ?? [];
  const [phase, api] = head?.split('/') ?? [];
  return { phase, api, attempt, count: Number(count), position: rest.join(' ') };
}

const isMoving = (draft: Draft): boolean => recordOf(draft).phase === 'following';

/** Whether the keys of the databases follow a source. */
export const follows = (draft: Draft): boolean => isMoving(draft) && recordOf(draft).api !== 'etcd';

const headOf = (phase: string, api?: string): string => (api ? `${phase}/${api}` : phase);

function put(draft: Draft, ...words: readonly (string | number)[]) {
  draft.put(RECORD, words.join(' '), NEVER, CATALOG);
  return OK;
}

function begin(draft: Draft, _group: string, attempt: string, api?: string) {
  const [old, head] = [recordOf(draft), headOf('following', api)];
  if (old.attempt === attempt) return OK;
  if ((old.phase === 'following' || old.phase === 'sealed') && old.api !== api) fail(OTHER_ATTEMPT);
  if (old.phase === 'following') return put(draft, head, attempt, 0, old.position);
  const isEmpty = api === 'etcd' ? draft.etcd.isEmpty : api ? draft.hasNoRedisKeys : draft.isEmpty;
  if (!isEmpty) fail('CLUSTER_NOT_EMPTY the group holds keys');
  if (api && old.phase === 'ended' && old.api !== api)
    draft.put(EARLIER, draft.text(RECORD, CATALOG)!, NEVER, CATALOG);
  return put(draft, head, attempt, 0, '');
}

function takeOver(draft: Draft, group: string, ...[attempt, phase, previous, word]: string[]) {
  const api = word?.toLowerCase();
  if (api !== undefined && api !== 'redis' && api !== 'etcd') fail('the API must be REDIS or ETCD');
  const latest = recordOf(draft);
  const old = api && latest.api && latest.api !== api ? recordOf(draft, EARLIER) : latest;
  if (old.phase === 'following' && old.attempt === attempt) return OK;
  if ((old.phase ?? 'none') !== phase || (old.attempt ?? '') !== previous) fail(OTHER_ATTEMPT);
  return begin(draft, group, attempt!, api);
}

function apply(
  draft: Draft,
  _group: string,
  ...[attempt, from, to, position, floor = '0']: string[]
) {
  draft.isStrict = true;
  const old = recordOf(draft);
  if (old.phase !== 'following' || old.attempt !== attempt) fail(OTHER_ATTEMPT);
  if (Number(from) < old.count) fail('these changes are applied already');
  if (Number(from) > old.count) fail('earlier changes are missing');
  draft.revision = Math.max(draft.revision, Number(floor) + 1);
  draft.request.copiesCluster = Number(floor) > 0;
  return put(draft, headOf('following', old.api), attempt!, to!, position!);
}

function end(draft: Draft, _group: string, attempt: string, floor?: string) {
  const old = recordOf(draft);
  if (old.attempt !== attempt) fail(OTHER_ATTEMPT);
  if (old.phase !== 'following') return OK;
  draft.revision = Math.max(draft.revision, Number(floor ?? 0) + 1);
  const users = draft.text(USERS, CATALOG);
  if (users !== undefined)
    mergeUsers(draft, users, floor !== undefined && draft.level >= SINCE.standby);
  draft.remove(USERS, CATALOG);
  if (old.api !== 'etcd') giveBack(draft);
  return put(draft, headOf('ended', old.api), attempt, old.count, old.position);
}

function seal(draft: Draft, _group: string, attempt: string) {
  const { phase } = recordOf(draft);
  if (phase === 'following') fail('the group follows another server');
  return phase === 'sealed' ? OK : put(draft, 'sealed', attempt, 0, '');
}

function claim(draft: Draft, _group: string, attempt: string) {
  const old = recordOf(draft);
  if (old.phase !== 'sealed' || old.attempt !== attempt) fail(OTHER_ATTEMPT);
  return put(draft, 'sealed', attempt, old.count + 1, '');
}

function unseal(draft: Draft, _group: string, attempt: string, claims = '0') {
  const old = recordOf(draft);
  if (old.phase !== 'sealed') return OK;
  if (old.attempt !== attempt) fail(OTHER_ATTEMPT);
  if (old.count !== Number(claims)) fail('a cut-over has claimed the seal');
  draft.remove(RECORD, CATALOG);
  return OK;
}

function report(draft: Draft, _group: string, ...[source, answers, lag]: string[]) {
  const isValid = source!.length <= 256 && /^[01]$/.test(answers!) && Number(lag) >= -1;
  if (!isValid) fail('the report is not valid');
  if (!isMoving(draft)) fail(OTHER_ATTEMPT);
  const now = Math.floor(draft.clockMs);
  const kept = draft.text(REPORT, CATALOG)?.split(' ')[1] ?? 0;
  const current = lag === '-1' ? kept : Math.max(0, now - Number(lag));
  draft.put(REPORT, [now, current, answers, source].join(' '), NEVER, CATALOG);
  return OK;
}

function rejoin(draft: Draft, _group: string, attempt: string, sealer: string) {
  const old = recordOf(draft);
  if (old.phase === 'following' && old.attempt === attempt) return OK;
  if (old.phase !== 'sealed' || old.attempt !== sealer) fail(OTHER_ATTEMPT);
  draft.remove(REPORT, CATALOG);
  return put(draft, 'following', attempt, 0, '');
}

const edit =
  (run: (draft: Draft, ...words: string[]) => void): Run =>
  (draft, ...words) => {
    if (!follows(draft)) fail('only an importer may send this');
    run(draft, ...words);
    return OK;
  };

const fenced =
  (run: Run): Run =>
  (draft, _group, attempt, ...words) => {
    if (!isMoving(draft) || recordOf(draft).attempt !== attempt) fail(OTHER_ATTEMPT);
    return run(draft, ...words);
  };

function setUsers(draft: Draft, record: string): void {
  if (record === '') draft.remove(USERS, CATALOG);
  else draft.put(USERS, record, NEVER, CATALOG);
}

function setToken(draft: Draft, key: string, word: string): void {
  const [lease, token] = [modelAt<Lease>(draft, key, 'lease'), Number(word)];
  if (lease === null || token < 1 || token > draft.revision)
    fail('no such lease, or an invalid token');
  draft.continueLease(key, lease.with({ token, attached: new Map() }), draft.find(key)!.deadline);
}

function splice(draft: Draft, key: string, from: string, count: string, ...added: string[]): void {
  const list = listAt(draft, key);
  if (Number(from) + Number(count) > list.length) fail('the range is not in the list');
  if (Number(count) + added.length === 0) return;
  store(draft, key, list.toSpliced(Number(from), Number(count), ...added));
}

function mirroredIn([kind, ...words]: string[]): (Mirrored | Copied)[] {
  if (kind === undefined) return [];
  if (kind === 'DROP') return [BigInt(words[0]!), ...mirroredIn(words.slice(1))];
  if (kind === 'REVOKEALL' || kind === 'CLEAR') return [kind, ...mirroredIn(words)];
  if (kind === 'GRANT') {
    const [id, ttl, leftMs, ...rest] = words;
    return [{ id: BigInt(id!), ttl: Number(ttl), leftMs: Number(leftMs) }, ...mirroredIn(rest)];
  }
  const own = words.splice(0, kind === 'DEL' ? 1 : 6);
  const [key, value = '', created = 0, modified = 0, version = 0, lease = 0] = own;
  const kv = {
    key: bytesOf(key!),
    value: bytesOf(value),
    createRevision: Number(created),
    modRevision: Number(modified),
    version: Number(version),
    lease: BigInt(lease),
  };
  return [kv, ...mirroredIn(words)];
}

function applyToEtcd(draft: Draft, _group: string, ...[attempt, floor, ...words]: string[]) {
  const old = recordOf(draft);
  if (old.phase !== 'following' || old.attempt !== attempt || old.api === 'redis')
    fail(OTHER_ATTEMPT);
  if (draft.isChanged) fail('it cannot follow a write in its transaction');
  const fits = draft.etcd.mirror(Number(floor), mirroredIn(words) as Mirrored[]);
  return fits ? OK : fail('QUOTA_EXCEEDED the keys do not fit');
}

function copyToEtcd(draft: Draft, ...[revision, ...words]: string[]) {
  if (recordOf(draft).api === 'redis') fail(OTHER_ATTEMPT);
  if (draft.isChanged) fail('it cannot follow a write in its transaction');
  const refusal = draft.etcd.copy(Number(revision), mirroredIn(words) as Copied[]);
  return refusal === null ? OK : fail(refusal);
}

export const FOLLOW_ROWS: Rows = {
  'FOLLOW BEGIN': [4, 'free', begin, SINCE.following],
  'FOLLOW TAKEOVER': [6, 'free', takeOver, SINCE.standby],
  'FOLLOW MOVEIN': [7, 'free', takeOver, SINCE.movesByApi],
  'FOLLOW APPLY': [-7, 'free', apply, SINCE.following],
  'FOLLOW END': [4, 'free', end, SINCE.following],
  'FOLLOW PROMOTE': [5, 'free', end, SINCE.following],
  'FOLLOW SEAL': [4, 'free', seal, SINCE.following],
  'FOLLOW CLAIM': [4, 'free', claim, SINCE.following],
  'FOLLOW UNSEAL': [-4, 'free', unseal, SINCE.following],
  'FOLLOW REPORT': [6, 'free', report, SINCE.standby],
  'FOLLOW REJOIN': [5, 'free', rejoin, SINCE.standby],
  'FOLLOW DELUSER': [5, 'free', fenced(deleteUser), SINCE.standby],
  'FOLLOW SETTING': [6, 'free', fenced(setSettings), SINCE.standby],
  'FOLLOW ETCDAPPLY': [-5, 'write', applyToEtcd, SINCE.following],
  'FOLLOW ETCDCOPY': [-5, 'write', fenced(copyToEtcd), SINCE.etcdMove],
  'FOLLOW USERS': [3, 'free', edit(setUsers), SINCE.following],
  'FOLLOW TOKEN': [4, 'free', edit(setToken), SINCE.following],
  'FOLLOW SPLICE': [-5, 'write', edit(splice), SINCE.following],
};
