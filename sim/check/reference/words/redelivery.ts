/**
 * Held pops, as docs/internals/formats/catalog.md#held-pops describes them. No pop of the simulator is large
 * enough for a second record, or for the limits of one return.
 */
import { formatDouble } from '../../../../src/base/double.ts';
import { encodeUtf8 } from '../../../../src/base/text.ts';
import { SINCE } from '../../../../src/core/capabilities.ts';
import { textIn } from '../commands.ts';
import type { Draft } from '../draft.ts';
import { CATALOG, NEVER, typeOf } from '../key-space.ts';
import { bigEndian } from '../values.ts';
import { listAt, store } from './lists.ts';
import { fail, OK, type Reply, type Rows, upper } from './row.ts';
import { scoreIn } from './scores.ts';
import { SortedSet, zsetAt } from './sorted-set.ts';

const MARK = '!';
const [LEFT, RIGHT, SCORE] = [0, 1, 2];

const numberIn = (text: string): number =>
  [...text].reduce((high, byte) => 256 * high + byte.charCodeAt(0), 0);

/** The strings and doubles of a reply. */
function stringsIn(reply: string): string[] {
  const strings: string[] = [];
  for (let at = 0; at < reply.length;) {
    const line = reply.slice(at, reply.indexOf('\r\n', at));
    at += line.length + 2;
    if (line.startsWith(',')) strings.push(line.slice(1));
    if (!/^\$\d/.test(line)) continue;
    strings.push(reply.slice(at, at + Number(line.slice(1))));
    at += strings.at(-1)!.length + 2;
  }
  return strings;
}

function endOf(name: string, words: readonly string[]): number {
  if (name.includes('Z')) return SCORE;
  if (!name.endsWith('MPOP')) return name.endsWith('LPOP') ? LEFT : RIGHT;
  const numkeys = name.startsWith('B') ? 2 : 1;
  return upper(words[numkeys + Number(words[numkeys]) + 1]) === 'LEFT' ? LEFT : RIGHT;
}

/** Ends a request whose key has a ticket. `words` is null unless it has one command. Returns whether it is held. */
export function hold(
  draft: Draft,
  ticketKey: string,
  words: readonly string[] | null,
  reply: string,
) {
  if (/[^\0]/.test(ticketKey.slice(16, 24))) {
    draft.remove(MARK + ticketKey.slice(0, 8) + ticketKey.slice(16, 24), CATALOG);
  }
  const { redeliverPrefixes } = draft.settings.named;
  const hasDefaults = draft.level >= SINCE.defaultRedelivery;
  if (words === null || (hasDefaults && redeliverPrefixes.join() === 'off')) return false;
  const taken = /^(EVAL|FCALL)/i.test(words[0]!)
    ? takenByScript(draft, reply)
    : takenByPop(words, reply);
  if (taken === null) return false;
  const { key, end, strings } = taken;
  const isCovered = redeliverPrefixes.some((prefix) => {
    const bytes = encodeUtf8(prefix.replace(/\*$/, ''));
    return key.startsWith(textIn(bytes, 0, bytes.length));
  });
  if (!hasDefaults && !isCovered) return false;
  const { deadline } = draft.replaced[0]!.old!;
  const expiry =
    hasDefaults && deadline !== NEVER ? [bigEndian(deadline - draft.clockOffset, 8)] : [];
  const fields = [
    bigEndian(draft.revision, 8),
    bigEndian(strings.length / (end === SCORE ? 2 : 1), 4),
    String.fromCharCode(draft.database, end, 0, 0),
    ...[key, ...strings, ...expiry].map((word) => bigEndian(word.length, 4) + word),
  ];
  draft.put(MARK + ticketKey.slice(0, 16), fields.join(''), NEVER, CATALOG);
  return true;
}

interface Taken {
  readonly key: string;
  readonly end: number;
  readonly strings: readonly string[];
}

function takenByPop(words: readonly string[], reply: string): Taken | null {
  const name = upper(words[0]);
  if (!/^B?([LR]POP|[LZ]MPOP|ZPOPM(IN|AX))$/.test(name)) return null;
  const strings = stringsIn(reply);
  const key = name.startsWith('B') || name.endsWith('MPOP') ? strings.shift() : words[1];
  return strings.length === 0 ? null : { key: key!, end: endOf(name, words), strings };
}

/** It goes by what has changed, and not by the script's commands. The known scripts give the same result. */
function takenByScript(draft: Draft, reply: string): Taken | null {
  const [[change, other], [member]] = [draft.replaced, stringsIn(reply)];
  const before = change?.old?.value;
  if (draft.level < SINCE.defaultRedelivery || !reply.startsWith('$') || other !== undefined)
    return null;
  if (!(before instanceof SortedSet) || member === undefined) return null;
  const score = before.scores.get(member);
  if (score === undefined || zsetAt(draft, change!.key).scores.has(member)) return null;
  return { key: change!.key, end: SCORE, strings: [member, formatDouble(score)] };
}

function putBack(draft: Draft, record: string): void {
  const words: string[] = [];
  for (let at = 16; at < record.length; at += 4 + words.at(-1)!.length) {
    words.push(record.slice(at + 4, at + 4 + numberIn(record.slice(at, at + 4))));
  }
  const [key, end] = [words.shift()!, record.charCodeAt(13)];
  const hasExpiry = words.length > numberIn(record.slice(8, 12)) * (end === SCORE ? 2 : 1);
  const deadline = hasExpiry ? draft.deadline(BigInt(numberIn(words.pop()!)), true) : NEVER;
  draft.database = record.charCodeAt(12);
  const value = draft.find(key)?.value;
  if (value === undefined && deadline < draft.time) return;
  if (value !== undefined && typeOf(value) !== (end === SCORE ? 'zset' : 'list')) return;
  if (end === LEFT) store(draft, key, [...words, ...listAt(draft, key)]);
  else if (end === RIGHT) store(draft, key, [...listAt(draft, key), ...words.reverse()]);
  while (end === SCORE && words.length > 0) {
    const [[member, score], zset] = [words.splice(-2), zsetAt(draft, key)];
    if (!zset.scores.has(member!))
      draft.rewrite(key, zset.with(draft, [[member!, scoreIn(score!)]]));
  }
  if (value === undefined && hasExpiry) draft.put(key, draft.find(key)!.value, deadline);
}

/** `names` are those of records. */
export function giveBack(draft: Draft, names = draft.keysWith(MARK, CATALOG)): Reply {
  const held = names.flatMap((name) => {
    const record = draft.text(name, CATALOG);
    return record === undefined ? [] : [{ name, record, revision: numberIn(record.slice(0, 8)) }];
  });
  for (const { name, record } of held.sort((left, right) => right.revision - left.revision)) {
    if (!draft.remove(name, CATALOG)) continue;
    putBack(draft, record);
    draft.request.hasReturned = true;
  }
  return 0;
}

function namesIn(tickets: string): string[] {
  if (tickets.length % 16 !== 0 || tickets.length > 16 * 512) {
    fail('a ticket has 16 bytes, and a command has at most 512');
  }
  return (tickets.match(/[\s\S]{16}/g) ?? []).map((ticket) => MARK + ticket);
}

function confirm(draft: Draft, tickets: string): Reply {
  for (const name of namesIn(tickets)) draft.remove(name, CATALOG);
  return OK;
}

function release(draft: Draft, tickets: string): Reply {
  return namesIn(tickets).map((name) => {
    const record = draft.text(name, CATALOG) ?? null;
    draft.remove(name, CATALOG);
    return record;
  });
}

function renew(draft: Draft, tickets: string): Reply {
  for (const name of namesIn(tickets)) {
    const record = draft.text(name, CATALOG);
    if (record !== undefined) draft.put(name, record, NEVER, CATALOG);
  }
  return OK;
}

function copy(draft: Draft, ticket: string, ...parts: string[]): Reply {
  const isFollowing = draft.text('follow', CATALOG)?.match(/^following(\/redis)? /);
  if (!isFollowing && draft.level < SINCE.defaultRedelivery) {
    fail('only an importer may send this');
  }
  draft.put(MARK + ticket, parts.join(''), NEVER, CATALOG);
  return OK;
}

function list(draft: Draft, group: string, after: string): Reply {
  if (Number(group) !== draft.group) fail('no such group');
  const names = draft.keysWith(MARK, CATALOG).filter((name) => name > MARK + after.slice(0, 16));
  return names.flatMap((name) => [name.slice(1), draft.text(name, CATALOG)!]);
}

export const REDELIVERY_ROWS: Rows = {
  'REDELIVER CONFIRM': [3, 'free', confirm, SINCE.redelivery],
  'REDELIVER RELEASE': [3, 'free', release, SINCE.defaultRedelivery],
  'REDELIVER RENEW': [3, 'free', renew, SINCE.redelivery],
  'REDELIVER RETURN': [3, 'free', (draft, it) => giveBack(draft, namesIn(it)), SINCE.redelivery],
  'REDELIVER COPY': [-4, 'free', copy, SINCE.redelivery],
  'REDELIVER LIST': [4, 'read', list, SINCE.redelivery],
};
