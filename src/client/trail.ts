/**
 * Reads the audit trail from all groups, and joins the parts of each action. See
 * docs/reference/security.md#the-audit-trail.
 */

import { type ApexClient, ApexError } from '../../clients/js/apex_kv.mjs';
import { isUtf8 } from '../base/text.ts';
import { decodeRecord, NO_ID, type TrailRecord } from '../core/access/audit-record.ts';
import { latin1Bytes } from '../core/commands/arguments.ts';
import { type Action, type Kind, WORD_BYTES_MAX } from '../core/commands/audit.ts';
import { escapeControls, printable, shellWord } from '../terminal/quoting.ts';
import type { GroupRevision, Trail, TrailEntry } from './trail-types.ts';

/** What stands for the archive's address in an undo command. */
export const ARCHIVE = 'ARCHIVE';

export interface TrailQuery {
  readonly count: number;
  /** The only kind of action to read. Null: all kinds. */
  readonly kind: Kind | null;
  /** What `kv restore` needs to reach the cluster. */
  readonly flags: readonly string[];
}

/** Throws ApexError or AccessError if group 0 gives no answer. */
export async function readTrail(client: ApexClient, query: TrailQuery): Promise<Trail> {
  const { count, kind } = query;
  const ask = async (group: number) => {
    const words = ['AUDIT', 'READ', group, count + 1, ...(kind === null ? [] : [kind])];
    const reply = await client.call(words, { raw: true });
    const [groups, ...records] = reply as [bigint, ...Uint8Array[]];
    return { groups: Number(groups), records: records.map(decodeRecord) };
  };
  const first = await ask(0);
  const others = Array.from({ length: first.groups - 1 }, (_, at) => ask(at + 1).catch(asSilence));
  const answers = [first, ...(await Promise.all(others))];
  const entries = joined(
    answers.map((answer) => answer?.records ?? []),
    query.flags,
  );
  const silentGroups = answers.flatMap((answer, group) => (answer === null ? [group] : []));
  return { entries: entries.slice(0, count), hasMore: entries.length > count, silentGroups };
}

function asSilence(error: unknown): null {
  if (error instanceof ApexError) return null;
  throw error;
}

/** Each group's records are newest first within their kind. */
function joined(byGroup: readonly TrailRecord[][], flags: readonly string[]): TrailEntry[] {
  const actions = new Map<string, { record: TrailRecord; revisions: GroupRevision[] }>();
  for (const [group, records] of byGroup.entries()) {
    for (const [place, record] of records.entries()) {
      const { node, id, kind, database, words, revision } = record;
      const name = JSON.stringify(
        id === NO_ID ? [group, place] : [node, id, kind, database, words],
      );
      const action = actions.getOrInsert(name, { record, revisions: [] });
      if (action.revisions.at(-1)?.group !== group) action.revisions.push({ group, revision });
    }
  }
  return [...actions.values()]
    .sort(({ record: a }, { record: b }) => b.time - a.time || b.revision - a.revision)
    .map(({ record, revisions }) => {
      const { time, kind, user, address, node, database } = record;
      const [change, undo] = [changeOf(record), undoOf(record, revisions, flags)];
      return { time, kind, user, address, node, change, database, revisions, undo };
    });
}

export function changeOf({ words }: Action): string {
  const shown = words.map((word) => printable(latin1Bytes(word)));
  return shown.map((word) => (/^"|^\S+$/.test(word) ? word : JSON.stringify(word))).join(' ');
}

/** `57` with one group, and `1:57,2:91` with several. `kv restore --before` takes it. */
export const revisionsText = (revisions: readonly GroupRevision[]): string =>
  revisions.map(({ group, revision }) => `${group === 0 ? '' : `${group}:`}${revision}`).join(',');

function undoOf(
  { kind, database, words }: Action,
  revisions: readonly GroupRevision[],
  flags: readonly string[],
): string | null {
  // A note may have these kinds too. It has no database, and marks no moment in the groups.
  const isFlushAll = kind === 'flush' && words.join(' ') === 'FLUSHALL';
  if (database === null ? !isFlushAll : kind !== 'flush' && kind !== 'delete') return null;
  const pattern = kind === 'flush' ? '*' : deletedBy(words);
  if (pattern === null) return null;
  const match = ['--match', typable(pattern)];
  const db = database === null ? [] : ['--db', `${database}`];
  const before = ['--before', revisionsText(revisions)];
  return ['kv', 'restore', ARCHIVE, ...match, ...db, ...before, ...flags].map(shellWord).join(' ');
}

/** Returns the pattern of the deleted keys. Null: a dropped index had not exactly one prefix, or the record has cut it. */
function deletedBy([command, pattern, , , prefix = '', ...others]: readonly string[]) {
  if (command !== 'FT.DROPINDEX') return pattern!;
  if (prefix === '' || prefix.length > WORD_BYTES_MAX || others.length > 0) return null;
  return `${prefix.replace(/[*?[\]\\]/g, '\\$&')}*`;
}

/** A command line cannot hold every byte. `?` matches those too. */
function typable(pattern: string): string {
  const bytes = latin1Bytes(pattern);
  const text = Buffer.from(bytes).toString();
  return isUtf8(bytes) && escapeControls(text) === text ? text : pattern.replace(/[^ -~]/g, '?');
}
