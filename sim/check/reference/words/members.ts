/**
 * The MEMBER commands on the record in docs/internals/formats/catalog.md. The receiving node has
 * checked their syntax, so only what depends on the record can fail here.
 */
import type { Draft } from '../draft.ts';
import { CATALOG, NEVER } from '../key-space.ts';
import { fail, OK, type Rows, type Run } from './row.ts';

const RECORD = 'members';
const TOMBSTONES_MAX = 64;

/** Each line as its words. */
interface Lines {
  readonly members: Map<string, string[]>;
  readonly removed: string[][];
}

type Change = (lines: Lines, words: string[], revision: string) => void;

const changing =
  (change: Change): Run =>
  (draft: Draft, ...words) => {
    const first = words.at(-2) === 'FROM' ? words.splice(-2)[1] : undefined;
    const before = draft.text(RECORD, CATALOG);
    const all = (before ?? first ?? fail('the members are not known')).split('\n');
    const split = all.map((line) => line.split(' '));
    const members = new Map(split.filter((it) => it[1] !== 'removed').map((it) => [it[0]!, it]));
    const removed = split.filter((it) => it[1] === 'removed');
    change({ members, removed }, words, `${draft.revision}`);
    const live = [...members.values()].sort(([left], [right]) => Number(left) - Number(right));
    if (live.every((line) => line[1] !== 'voter')) fail('no voter would be left');
    const lines = [...live, ...removed.slice(-TOMBSTONES_MAX)];
    const after = lines.map((line) => line.join(' ')).join('\n');
    if (after !== before) draft.put(RECORD, after, NEVER, CATALOG);
    return OK;
  };

function setRole(line: string[], role: string, revision: string): void {
  if (line[1] !== role) line.splice(1, 3, role, line[2]!, revision);
}

const add: Change = ({ members }, words, revision) => {
  while (words.length > 0) {
    const [id, address] = words.splice(0, 2) as [string, string];
    const role = words[0] === 'LEARNER' ? words.shift()!.toLowerCase() : 'voter';
    const line = members.get(id) ?? [id, role, address, revision, revision];
    if (line[2] !== address) fail(`node ${id} is a member at ${line[2]}; move it`);
    members.set(id, line);
    setRole(line, role, revision);
  }
};

const remove: Change = ({ members, removed }, ids, revision) => {
  for (const id of ids) {
    const line = members.get(id);
    if (line !== undefined) setRole(line, 'leaving', revision);
    else if (removed.every(([former]) => former !== id)) fail(`node ${id} is not a member`);
  }
};

const move: Change = ({ members }, [id, address], revision) => {
  const line = members.get(id!) ?? fail(`node ${id} is not a member`);
  if (line[2] !== address || line[4] === '0') line.splice(2, 3, address!, line[3]!, revision);
};

const forget: Change = ({ members, removed }, [id, ...stores]) => {
  const line = members.get(id!);
  if (line?.[1] !== 'leaving') return;
  members.delete(id!);
  for (const store of stores.length > 0 ? stores : ['-']) {
    removed.push([id!, 'removed', line[2]!, store]);
  }
};

export const MEMBER_ROWS: Rows = {
  'MEMBER ADD': [-4, 'write', changing(add)],
  'MEMBER REMOVE': [-3, 'write', changing(remove)],
  'MEMBER MOVE': [-4, 'write', changing(move)],
  'MEMBER FORGET': [-3, 'write', changing(forget)],
};
