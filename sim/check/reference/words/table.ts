/**
 * The reference's commands on keys, written from Redis' documentation and docs/develop/redis.md.
 * They do not use src/core/commands, because a shared bug would go unnoticed.
 *
 * To add a command, write its row in the file of its group, and a line in sim/workloads/draws/random-calls.ts or
 * in sim/workloads/draws/calls.
 */

import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import { functionRows } from '../scripts/functions.ts';
import { type Find, scriptRows } from '../scripts/rows.ts';
import { AUDITED } from '../trail.ts';
import { AUDIT_ROWS } from './audit.ts';
import { BACKUP_ROWS } from './backup.ts';
import { BITMAP_ROWS } from './bitmaps.ts';
import { BLOOM_ROWS } from './bloom.ts';
import { CERTIFICATE_ROWS } from './certificates.ts';
import { DUMP_ROWS } from './dump.ts';
import { ETCD_AUTH_ROWS } from './etcd-auth.ts';
import { EVICTION_ROWS } from './eviction.ts';
import { EXPIRY_ROWS } from './expiry.ts';
import { FIELD_EXPIRY_ROWS } from './field-expiry.ts';
import { FOLLOW_ROWS } from './follow.ts';
import { GEO_ROWS } from './geo.ts';
import { GROUP_ROWS } from './groups.ts';
import { HASH_ROWS } from './hashes.ts';
import { HYPERLOGLOG_ROWS } from './hyperloglog.ts';
import { JSON_ROWS } from './json.ts';
import { KEY_ROWS } from './keys.ts';
import { LEASE_ROWS, SKIPPED } from './leases.ts';
import { LIST_ROWS } from './lists.ts';
import { MEMBER_ROWS } from './members.ts';
import { NOTIFICATION_ROWS } from './notifications.ts';
import { PIECES_ROWS } from './pieces.ts';
import { PUBLISH_ROWS } from './publish.ts';
import { QUERY_ROWS } from './queries.ts';
import { RANGE_ROWS } from './ranges.ts';
import { REDELIVERY_ROWS } from './redelivery.ts';
import { type Access, ErrorReply, fail, type Reply, type Run, upper } from './row.ts';
import { SEARCH_ROWS } from './search.ts';
import { SET_ROWS } from './sets.ts';
import { SETTING_COMMAND_ROWS } from './settings.ts';
import { SORT_ROWS } from './sort.ts';
import { STREAM_ROWS } from './streams.ts';
import { STRING_ROWS } from './strings.ts';
import { USER_ROWS } from './users.ts';
import { ZSET_ROWS } from './zsets.ts';

interface Row {
  readonly arity: number;
  readonly access: Access;
  readonly run: Run;
  readonly level: number;
  /** 2 for a subcommand. */
  readonly nameWords: number;
}

const findInScript: Find = (words, level) => {
  const { access, run, nameWords } =
    rowOf(words, level) ?? fail('Unknown Redis command called from script');
  const name = words.slice(0, nameWords).map(upper).join('|');
  const rest = words.slice(nameWords);
  return {
    name,
    isWrite: access !== 'read',
    frees: access === 'free',
    run: (it) => run(it, ...rest),
  };
};

export const ROWS: ReadonlyMap<string, Row> = new Map(
  Object.entries({
    ...scriptRows(findInScript),
    ...functionRows(findInScript),
    ...STRING_ROWS,
    ...KEY_ROWS,
    ...DUMP_ROWS,
    ...EXPIRY_ROWS,
    ...BITMAP_ROWS,
    ...HYPERLOGLOG_ROWS,
    ...BLOOM_ROWS,
    ...GEO_ROWS,
    ...HASH_ROWS,
    ...FIELD_EXPIRY_ROWS,
    ...LIST_ROWS,
    ...SET_ROWS,
    ...ZSET_ROWS,
    ...STREAM_ROWS,
    ...JSON_ROWS,
    ...SORT_ROWS,
    ...LEASE_ROWS,
    ...RANGE_ROWS,
    ...SEARCH_ROWS,
    ...QUERY_ROWS,
    ...PUBLISH_ROWS,
    ...USER_ROWS,
    ...ETCD_AUTH_ROWS,
    ...CERTIFICATE_ROWS,
    ...MEMBER_ROWS,
    ...GROUP_ROWS,
    ...BACKUP_ROWS,
    ...FOLLOW_ROWS,
    ...REDELIVERY_ROWS,
    ...PIECES_ROWS,
    ...AUDIT_ROWS,
    ...NOTIFICATION_ROWS,
    ...EVICTION_ROWS,
    ...SETTING_COMMAND_ROWS,
  }).map(([name, [arity, access, run, level = SINCE.commandWords]]) => [
    name,
    { arity, access, run, level, nameWords: name.split(' ').length },
  ]),
);

/** Null for a command that is unknown at the feature level, or a wrong number of words. */
export function rowOf(words: readonly string[], level = Number.POSITIVE_INFINITY): Row | null {
  const name = upper(words[0]);
  const row = ROWS.get(name) ?? ROWS.get(`${name} ${upper(words[1])}`);
  if (row === undefined || row.level > level) return null;
  return (row.arity < 0 ? words.length >= -row.arity : words.length === row.arity) ? row : null;
}

/** Runs a valid command. Returns its reply in that version of RESP. */
export function replyTo(draft: Draft, words: readonly string[], protocol: number): string {
  if (draft.skipsRest) return `-${SKIPPED}\r\n`;
  const { run, nameWords } = rowOf(words)!;
  try {
    const reply = encode(run(draft, ...words.slice(nameWords)), protocol);
    const show = AUDITED.get(words.slice(0, nameWords).map(upper).join(' '));
    if (show !== undefined) draft.actions.push(show(words.slice(nameWords), draft.database));
    return reply;
  } catch (error) {
    if (!(error instanceof ErrorReply)) throw error;
    return `-${error.text.replace(/[\r\n]/g, ' ')}\r\n`;
  }
}

export function encode(reply: Reply, protocol: number): string {
  if (reply === null) return protocol === 3 ? '_\r\n' : '$-1\r\n';
  if (typeof reply === 'string') return `$${reply.length}\r\n${reply}\r\n`;
  if (typeof reply !== 'object') return `:${BigInt(reply)}\r\n`;
  if ('simple' in reply) return `+${reply.simple}\r\n`;
  if ('raw' in reply) return reply.raw;
  if ('resp2' in reply) return encode(protocol === 3 ? reply.resp3 : reply.resp2, protocol);
  const items = 'pairs' in reply ? reply.pairs.flat() : 'members' in reply ? reply.members : reply;
  const own = 'pairs' in reply ? `%${items.length / 2}` : `~${items.length}`;
  const head = items !== reply && protocol === 3 ? own : `*${items.length}`;
  return `${head}\r\n${items.map((item) => encode(item, protocol)).join('')}`;
}
