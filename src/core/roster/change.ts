/** A change of the wanted members: as the words of a command, and its effect on the record. */
import type { NodeId, StoreId } from '../../base/units.ts';
import { MEMBERS_MAX } from '../members.ts';
import {
  clientAddressOf,
  isStoreId,
  lineOf,
  type MemberLine,
  type MemberRecord,
  NO_STORE,
  type Role,
  readAddress,
  readId,
  TOMBSTONES_MAX,
} from './record.ts';

export interface Addition {
  readonly id: NodeId;
  readonly address: string;
  readonly role: Role;
}

export type MemberChange =
  | { readonly kind: 'add'; readonly members: readonly Addition[] }
  | { readonly kind: 'remove'; readonly ids: readonly NodeId[] }
  | { readonly kind: 'move'; readonly id: NodeId; readonly address: string }
  /** A leader proposes this change to complete the removal of a member. */
  | { readonly kind: 'forget'; readonly id: NodeId; readonly stores: readonly StoreId[] };

export const CHANGE_WORDS_MAX = 4 + 3 * MEMBERS_MAX;

const BAD_ID = 'an id is a number from 1 to 65535';
const BAD_ADDRESS = 'an address is HOST:PORT or HOST:PORT/PEERPORT, with a PORT up to 63535';
const BAD_SYNTAX = 'syntax error';

const isWord = (word: string | undefined, name: string): boolean =>
  word?.replace(/[a-z]/g, (letter) => letter.toUpperCase()) === name;

/** `words` start with MEMBER. A string says why they are no change. */
export function readChange([, verb, ...words]: readonly string[]): MemberChange | string {
  if (isWord(verb, 'ADD')) return readAdditions(words);
  const ids = (isWord(verb, 'REMOVE') ? words : words.slice(0, 1)).map((word) => readId(word));
  if (ids.length === 0 || ids.includes(null)) return BAD_ID;
  if (isWord(verb, 'REMOVE')) return { kind: 'remove', ids: ids as NodeId[] };
  const [id, rest] = [ids[0]!, words.slice(1)];
  if (isWord(verb, 'FORGET')) {
    return rest.every(isStoreId) ? { kind: 'forget', id, stores: rest } : BAD_SYNTAX;
  }
  if (rest.length !== 1) return BAD_SYNTAX;
  return readAddress(rest[0]!) === null ? BAD_ADDRESS : { kind: 'move', id, address: rest[0]! };
}

function readAdditions(words: readonly string[]): MemberChange | string {
  const members: Addition[] = [];
  for (let at = 0; at < words.length || at === 0; at += 2) {
    const [id, address = ''] = [readId(words[at]), words[at + 1]];
    if (id === null) return BAD_ID;
    if (readAddress(address) === null) return BAD_ADDRESS;
    if (members.some((other) => other.id === id)) return `node ${id} is named twice`;
    const isLearner = isWord(words[at + 2], 'LEARNER');
    if (isLearner) at++;
    members.push({ id, address, role: isLearner ? 'learner' : 'voter' });
  }
  return { kind: 'add', members };
}

export function wordsOf(change: MemberChange): string[] {
  const head = ['MEMBER', change.kind.toUpperCase()];
  switch (change.kind) {
    case 'add':
      return head.concat(
        change.members.flatMap(({ id, address, role }) =>
          role === 'learner' ? [`${id}`, address, 'LEARNER'] : [`${id}`, address],
        ),
      );
    case 'remove':
      return [...head, ...change.ids.map(String)];
    case 'move':
      return [...head, `${change.id}`, change.address];
    case 'forget':
      return [...head, `${change.id}`, ...change.stores];
  }
}

/** The new record, or why the change is refused. Repeating a change does nothing. */
export function applyChange(
  record: MemberRecord,
  change: MemberChange,
  revision: number,
): MemberRecord | string {
  if (change.kind === 'forget') return forget(record, change.id, change.stores);
  const lines = changedLines(record, change, revision);
  if (typeof lines === 'string') return lines;
  const kept = record.members.filter(({ id }) => lines.every((line) => line.id !== id));
  const members = [...kept, ...lines].sort((left, right) => left.id - right.id);
  if (members.length > MEMBERS_MAX) return `a cluster has at most ${MEMBERS_MAX} members`;
  if (!members.some(({ role }) => role === 'voter')) return 'no voter would be left';
  for (const { id, address, role } of lines) {
    const isTwin = (other: MemberLine): boolean =>
      other.id !== id && clientAddressOf(other.address) === clientAddressOf(address);
    const twin = role === 'leaving' ? undefined : members.find(isTwin);
    if (twin !== undefined) return `node ${twin.id} has the address ${twin.address}`;
  }
  return { members, removed: record.removed };
}

function changedLines(
  record: MemberRecord,
  change: Exclude<MemberChange, { kind: 'forget' }>,
  revision: number,
): MemberLine[] | string {
  const withRole = (line: MemberLine, role: MemberLine['role']): MemberLine =>
    line.role === role ? line : { ...line, role, since: revision };
  if (change.kind === 'move') {
    const { id, address } = change;
    const line = lineOf(record, id);
    if (line === null) return `node ${id} is not a member`;
    const isDone = line.address === address && line.moved > 0;
    return [isDone ? line : { ...line, address, moved: revision }];
  }
  if (change.kind === 'remove') {
    const known = [...record.members, ...record.removed].map(({ id }) => id);
    const stranger = change.ids.find((id) => !known.includes(id));
    if (stranger !== undefined) return `node ${stranger} is not a member`;
    const named = record.members.filter(({ id }) => change.ids.includes(id));
    return named.map((line) => withRole(line, 'leaving'));
  }
  const lines: MemberLine[] = [];
  for (const { id, address, role } of change.members) {
    const line = lineOf(record, id) ?? { id, role, address, since: revision, moved: revision };
    if (line.address !== address) return `node ${id} is a member at ${line.address}; move it`;
    lines.push(withRole(line, role));
  }
  return lines;
}

/** It does nothing if the removal was taken back meanwhile. */
function forget(record: MemberRecord, id: NodeId, stores: readonly StoreId[]): MemberRecord {
  const line = lineOf(record, id);
  if (line?.role !== 'leaving') return record;
  const { address } = line;
  const added = (stores.length > 0 ? stores : [NO_STORE]).map((store) => ({ id, address, store }));
  return {
    members: record.members.filter((other) => other !== line),
    removed: [...record.removed, ...added].slice(-TOMBSTONES_MAX),
  };
}
