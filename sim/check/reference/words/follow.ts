/**
 * A group that follows another server, as docs/protocol/commands.md describes it. The simulator names
 * the right group, and valid attempts and numbers.
 */
import { STATUS } from '../../../../src/core/types.ts';
import type { Draft } from '../draft.ts';
import { CATALOG, type KeySpace, NEVER } from '../key-space.ts';
import { LEVEL } from '../operands.ts';
import { fail, OK, type Rows, upper } from './row.ts';

const RECORD = 'follow';
const OTHER_ATTEMPT = 'this attempt is not the current one';

export function isFollowing(keys: KeySpace): boolean {
  const record = keys.databases[CATALOG]!.get(RECORD)?.value as string | undefined;
  return record?.startsWith('following ') === true;
}

type Words = readonly string[];

/** The status that refuses a list of commands, or null. */
export function fenceRefusalOf(
  keys: KeySpace,
  commands: readonly Words[],
  mayWrite: (words: Words) => boolean,
): number | null {
  const has = (...names: string[]) => commands.some(([name]) => names.includes(upper(name)));
  if (has('FOLLOW')) {
    const leads = upper(commands[0]!.slice(0, 2).join(' ')) === 'FOLLOW APPLY';
    return leads || commands.length === 1 ? null : STATUS.MALFORMED;
  }
  if (!isFollowing(keys) || has('ACL', 'MEMBER', 'GROUPS', 'NOTIFICATIONS')) return null;
  if (commands.some((words) => upper(words.slice(0, 2).join(' ')) === 'AUDIT NOTE')) return null;
  return commands.some(mayWrite) ? STATUS.READ_ONLY : null;
}

function recordOf(draft: Draft) {
  const [phase, attempt, count, ...rest] = draft.text(RECORD, CATALOG)?.split(' ') ?? [];
  return { phase, attempt, count: Number(count), position: rest.join(' ') };
}

function put(draft: Draft, ...words: readonly (string | number)[]) {
  draft.put(RECORD, words.join(' '), NEVER, CATALOG);
  return OK;
}

function begin(draft: Draft, _group: string, attempt: string) {
  const old = recordOf(draft);
  if (old.attempt === attempt) return OK;
  if (old.phase === 'following') return put(draft, 'following', attempt, 0, old.position);
  if (!draft.isEmpty) fail('CLUSTER_NOT_EMPTY the group holds keys');
  return put(draft, 'following', attempt, 0, '');
}

function apply(draft: Draft, _group: string, ...[attempt, from, to, position]: string[]) {
  draft.isStrict = true;
  const old = recordOf(draft);
  if (old.phase !== 'following' || old.attempt !== attempt) fail(OTHER_ATTEMPT);
  if (Number(from) < old.count) fail('these changes are applied already');
  if (Number(from) > old.count) fail('earlier changes are missing');
  return put(draft, 'following', attempt!, to!, position!);
}

function end(draft: Draft, _group: string, attempt: string) {
  const old = recordOf(draft);
  if (old.attempt !== attempt) fail(OTHER_ATTEMPT);
  return old.phase === 'ended' ? OK : put(draft, 'ended', attempt, old.count, old.position);
}

export const FOLLOW_ROWS: Rows = {
  'FOLLOW BEGIN': [4, 'free', begin, LEVEL.FIVE],
  'FOLLOW APPLY': [7, 'free', apply, LEVEL.FIVE],
  'FOLLOW END': [4, 'free', end, LEVEL.FIVE],
};
