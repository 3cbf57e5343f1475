/**
 * The commands with which `kv import --follow` keeps a group equal to another server (ADR 0073).
 * Word 2 of each is the group. A cluster that is followed gets sealed at the cut-over (ADR 0076).
 *
 * The group's record `follow` has the phase, the importer's attempt, the number of changes that this
 * attempt has applied, and the position in the source. The store does not look into the position.
 * A seal's record counts its claims instead of changes.
 *
 * From feature level 7 on, a move from Redis or etcd closes only the keys of that API (ADR 0073).
 *
 * Tools of other releases send these commands, so their words, replies and error texts must not
 * change (docs/internals/protocol/tools.md).
 */

import { asciiBytes } from '../../../base/text.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { type Arguments, latin1, latin1Bytes } from '../../commands/arguments.ts';
import { auditAttempt } from '../../commands/audit.ts';
import { spanOf } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { COMMAND, commands, FREES, NO_KEY, READS, type Run, SHALLOW } from '../../commands/row.ts';
import { inGroup } from '../../commands/whole-group.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { storeOf } from '../../engine/transactions/call.ts';
import { heldPopsOf } from '../redelivery/public.ts';
import { mergeUsers } from '../users/public.ts';
import { attemptIn, REVISION_FLOOR_MAX } from './backup.ts';
import { isEmptyIn } from './contents.ts';

export const FOLLOW_RECORD = asciiBytes('follow');
/** The record of a finished move, which a move into the other API has replaced. */
const EARLIER_RECORD = asciiBytes('follow-earlier');
/** The source's users. They wait for the end, so that they cannot lock the importer out. */
export const AWAITING_USERS_RECORD = asciiBytes('follow-users');
/** The importer's latest report (standby.ts). */
export const REPORT_RECORD = asciiBytes('follow-report');
export const POSITION_BYTES_MAX = 64 * 1024;

/** What each phase does to the group (features/follow/fence.ts). */
export const PHASES = {
  none: { refusesWrites: false, holdsExpiry: false },
  following: { refusesWrites: true, holdsExpiry: true },
  ended: { refusesWrites: false, holdsExpiry: false },
  sealed: { refusesWrites: true, holdsExpiry: false },
} as const;

/** The API whose keys a move replaces. The libraries' protocol has the same keys as Redis'. */
export type MovedApi = 'all' | 'redis' | 'etcd';

export interface FollowRecord {
  readonly phase: keyof typeof PHASES;
  readonly api: MovedApi;
  readonly attempt: string;
  readonly count: number;
  readonly position: string;
}

/** The errors of FOLLOW APPLY. None has changed anything. */
export const NOT_APPLIED = {
  OTHER_ATTEMPT: 'ERR this attempt is not the current one',
  REPEATED: 'ERR these changes are applied already',
  EARLY: 'ERR earlier changes are missing',
} as const;

export const CLAIMED = 'ERR a cut-over has claimed the seal';

export const BAD_ATTEMPT = 'ERR an attempt has 1 to 64 letters or digits';
const BAD_NUMBERS = 'ERR the numbers or the position are out of range';

export const isAttempt = (text: string): boolean => /^\w{1,64}$/.test(text);

/**
 * Returns the optional number in `word`, 0 if it is missing, or null if it is invalid or not the
 * last word.
 */
function lastNumberIn(args: Arguments, word: number): number | null {
  if (args.count <= word) return 0;
  const value = args.integer(word) ?? -1;
  return args.count === word + 1 && value >= 0 && value <= REVISION_FLOOR_MAX ? value : null;
}

/** Decodes the record `follow`. Empty bytes stand for the phase `none`. */
export function readFollowRecord(bytes: Uint8Array): FollowRecord {
  if (bytes.length === 0) return { phase: 'none', api: 'all', attempt: '', count: 0, position: '' };
  const [head, attempt, count, ...rest] = latin1(bytes).split(' ');
  const [phase, api = 'all'] = head!.split('/');
  return {
    phase: phase as FollowRecord['phase'],
    api: api as MovedApi,
    attempt: attempt!,
    count: Number(count),
    position: rest.join(' '),
  };
}

export const recordIn = (keys: KeySpace): FollowRecord =>
  readFollowRecord(keys.bytes(keys.catalog(FOLLOW_RECORD)));

export function setRecord(keys: KeySpace, record: FollowRecord, name = FOLLOW_RECORD): void {
  const { phase, api, attempt, count, position } = record;
  const head = api === 'all' ? phase : `${phase}/${api}`;
  keys.replace(keys.catalog(name), latin1Bytes(`${head} ${attempt} ${count} ${position}`));
}

/** Whether the record is that of a move into one API, and `api` is the other one. */
export const isOfOtherApi = (record: Pick<FollowRecord, 'api'>, api: MovedApi): boolean =>
  api !== 'all' && record.api !== 'all' && record.api !== api;

const status: Run = (_, keys, out) => {
  const { group } = keys;
  const { api, ...record } = recordIn(keys);
  const { spreadPrefixes } = group.settings.named;
  const fields = Object.entries({
    ...record,
    empty: Number(isEmptyIn(keys)),
    groups: group.settings.groupCount,
    tagPatterns: group.settings.named.tagPatterns,
    ...(spreadPrefixes !== '' && { spreadPrefixes }),
    quota: group.settings.quotaBytes,
    time: Math.floor(keys.clockMs),
    ...(keys.level >= SINCE.standby && {
      cluster: group.settings.clusterId,
      report: latin1(keys.bytes(keys.catalog(REPORT_RECORD))),
    }),
    ...(keys.level >= SINCE.movesByApi && {
      api,
      earlier: latin1(keys.bytes(keys.catalog(EARLIER_RECORD))),
      redisEmpty: Number(isEmptyIn(keys, 'redis')),
      etcdEmpty: Number(isEmptyIn(keys, 'etcd')),
    }),
    ...(keys.level >= SINCE.wholeCopies && { level: keys.level }),
  });
  out.fields(fields);
};

/** The nodes' copies of earlier pops must not return into the data that replaces the group's. */
export function voidPopCopies(keys: KeySpace): void {
  heldPopsOf(storeOf(keys)).flushRevisions.fill(keys.revision);
}

/** A new attempt keeps the keys and the position of the one before, and locks that one out. */
function begin(args: Arguments, keys: KeySpace, out: RespWriter, api: MovedApi = 'all') {
  const attempt = attemptIn(args);
  if (!isAttempt(attempt)) return out.error(BAD_ATTEMPT);
  const record = recordIn(keys);
  if (record.attempt !== attempt) {
    const isFollowing = record.phase === 'following';
    // A move that is under way keeps its API, and only a move into all keys may replace a seal.
    const isKept = isFollowing || record.phase === 'sealed';
    if (isKept && record.api !== api) return out.error(NOT_APPLIED.OTHER_ATTEMPT);
    if (!isFollowing && !isEmptyIn(keys, api)) {
      return out.error('ERR CLUSTER_NOT_EMPTY the group holds keys');
    }
    if (api !== 'all' && record.phase === 'ended' && record.api !== api) {
      setRecord(keys, record, EARLIER_RECORD);
    }
    if (!isFollowing && api !== 'etcd') voidPopCopies(keys);
    const position = isFollowing ? record.position : '';
    setRecord(keys, { phase: 'following', api, attempt, count: 0, position });
  }
  out.raw('+OK\r\n');
}

/** TAKEOVER names the record that its sender has read, so it cannot undo a cut-over or promotion since. */
function takeOver(args: Arguments, keys: KeySpace, out: RespWriter, api: MovedApi = 'all'): void {
  const record = recordIn(keys);
  const { phase, attempt } = isOfOtherApi(record, api)
    ? readFollowRecord(keys.bytes(keys.catalog(EARLIER_RECORD)))
    : record;
  const isWord = (word: number, text: string): boolean =>
    args.bytes[word] === text.length && args.text(word) === text;
  const isAsRead = isWord(4, phase) && isWord(5, attempt);
  const isRepeated = phase === 'following' && isWord(3, attempt);
  if (isAsRead || isRepeated) begin(args, keys, out, api);
  else out.error(NOT_APPLIED.OTHER_ATTEMPT);
}

const moveIn: Run = (args, keys, out) => {
  const api = args.is(6, 'REDIS') ? 'redis' : args.is(6, 'ETCD') ? 'etcd' : null;
  if (api === null) return out.error('ERR the API must be REDIS or ETCD');
  takeOver(args, keys, out, api);
};

const apply: Run = (args, keys, out) => {
  keys.group.undoOnError();
  const [from, to] = [args.integer(4) ?? -1, args.integer(5) ?? -1];
  const floor = lastNumberIn(args, 7);
  if (from < 0 || to <= from || args.bytes[6]! > POSITION_BYTES_MAX || floor === null) {
    return out.error(BAD_NUMBERS);
  }
  const record = recordIn(keys);
  if (record.phase !== 'following' || record.attempt !== attemptIn(args)) {
    return out.error(NOT_APPLIED.OTHER_ATTEMPT);
  }
  if (from < record.count) return out.error(NOT_APPLIED.REPEATED);
  if (from > record.count) return out.error(NOT_APPLIED.EARLY);
  keys.group.raiseRevision(floor);
  // Only another cluster has revisions.
  if (floor > 0 && keys.level >= SINCE.standbyMargin) keys.group.useStandbyLimit();
  setRecord(keys, { ...record, count: to, position: args.text(6) });
  out.raw('+OK\r\n');
};

/** END and PROMOTE name the attempt, so they fail if another importer has begun since their sender looked. */
function* end(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const floor = lastNumberIn(args, 4);
  if (floor === null) return out.error(BAD_NUMBERS);
  const record = recordIn(keys);
  if (record.phase === 'none' || record.attempt !== attemptIn(args)) {
    return out.error(NOT_APPLIED.OTHER_ATTEMPT);
  }
  if (record.phase === 'following') {
    keys.group.raiseRevision(floor);
    const users = keys.catalog(AWAITING_USERS_RECORD);
    const error = users.exists ? mergeUsers(keys, keys.bytes(users), args.count > 4) : null;
    if (error !== null) return out.error(error);
    keys.remove(users);
    setRecord(keys, { ...record, phase: 'ended' });
    // The nodes of the source cannot settle its pops here. The leader returns those that do not fit.
    const tickets = record.api === 'etcd' ? [] : heldPopsOf(storeOf(keys)).tickets();
    yield* heldPopsOf(storeOf(keys)).giveBack(tickets.map((ticket) => spanOf(latin1Bytes(ticket))));
  }
  out.raw('+OK\r\n');
}

const seal: Run = (args, keys, out) => {
  const attempt = attemptIn(args);
  if (!isAttempt(attempt)) return out.error(BAD_ATTEMPT);
  const { phase } = recordIn(keys);
  if (phase === 'following') return out.error('ERR the group follows another server');
  if (phase !== 'sealed') {
    setRecord(keys, { phase: 'sealed', api: 'all', attempt, count: 0, position: '' });
  }
  out.raw('+OK\r\n');
};

/**
 * A cut-over sends CLAIM before it opens the target. Of a CLAIM and a concurrent UNSEAL, only one
 * succeeds.
 */
const claim: Run = (args, keys, out) => {
  const record = recordIn(keys);
  if (record.phase !== 'sealed' || record.attempt !== attemptIn(args)) {
    return out.error(NOT_APPLIED.OTHER_ATTEMPT);
  }
  setRecord(keys, { ...record, count: record.count + 1 });
  out.raw('+OK\r\n');
};

/** UNSEAL names the seal's attempt, so a late copy of it cannot undo a later seal. */
const unseal: Run = (args, keys, out) => {
  const claims = lastNumberIn(args, 4);
  if (claims === null) return out.error(BAD_NUMBERS);
  const { phase, attempt, count } = recordIn(keys);
  if (phase === 'sealed') {
    if (attempt !== attemptIn(args)) return out.error(NOT_APPLIED.OTHER_ATTEMPT);
    if (count !== claims) return out.error(CLAIMED);
    keys.remove(keys.catalog(FOLLOW_RECORD));
  }
  out.raw('+OK\r\n');
};

const FLAGS = COMMAND.ADMIN | COMMAND.RESTORES | SHALLOW;
const TRAITS = { passesFence: true };
const AUDITED = { ...TRAITS, audit: auditAttempt('cutover') };
const ENDING = { ...AUDITED, record: 'users' } as const;

// biome-ignore format: a table
const FOLLOWING_ROWS = commands('server', SINCE.following, [
  ['FOLLOW|STATUS group', 3, FLAGS | READS, NO_KEY, inGroup(status),
    'Tells whether a group follows another server, and how far it has come', TRAITS],
  ['FOLLOW|BEGIN group attempt', 4, FLAGS | FREES, NO_KEY, inGroup(begin),
    'Closes an empty group to other writers, and holds back its expiry', AUDITED],
  ['FOLLOW|APPLY group attempt from to position [revision]', -7, FLAGS | FREES | COMMAND.FILLS, NO_KEY, inGroup(apply),
    'Runs the rest of its transaction once and as a whole, and stores the position', TRAITS],
  ['FOLLOW|END group attempt', 4, FLAGS | FREES, NO_KEY, inGroup(end),
    'Cuts over: the group takes writes again, and its keys expire', ENDING],
  ['FOLLOW|PROMOTE group attempt revision', 5, FLAGS | FREES, NO_KEY, inGroup(end),
    'Cuts over without the source, and raises the revision', { ...ENDING, audit: auditAttempt('promote') }],
  ['FOLLOW|SEAL group attempt', 4, FLAGS | FREES, NO_KEY, inGroup(seal),
    'Makes a group refuse writes, because its clients move to another cluster', AUDITED],
  ['FOLLOW|CLAIM group attempt', 4, FLAGS | FREES, NO_KEY, inGroup(claim),
    'Keeps a group closed to writes, because a cut-over is about to open the other cluster', AUDITED],
  ['FOLLOW|UNSEAL group attempt [claims]', -4, FLAGS | FREES, NO_KEY, inGroup(unseal),
    'Lets a sealed group take writes again', AUDITED],
]);

// biome-ignore format: a table
const STANDBY_ROWS = commands('server', SINCE.standby, [
  ['FOLLOW|TAKEOVER group attempt phase previous', 6, FLAGS | FREES, NO_KEY, inGroup(takeOver),
    'Acts as FOLLOW BEGIN, if the group still has this phase and this previous attempt', AUDITED],
]);

// biome-ignore format: a table
const MOVES_BY_API_ROWS = commands('server', SINCE.movesByApi, [
  ['FOLLOW|MOVEIN group attempt phase previous <REDIS | ETCD>', 7, FLAGS | FREES, NO_KEY, inGroup(moveIn),
    'Acts as FOLLOW TAKEOVER for the keys of one API, while the other API goes on serving', AUDITED],
]);

export const FOLLOW_COMMANDS = [...FOLLOWING_ROWS, ...STANDBY_ROWS, ...MOVES_BY_API_ROWS];
