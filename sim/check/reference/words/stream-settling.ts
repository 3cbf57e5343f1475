/** XDELEX, XACKDEL and XNACK. */

import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import { integerOf } from '../values.ts';
import { fail, integer, type Rows, type Run, SYNTAX, upper } from './row.ts';
import { idIn, releasedOf, type Stream, streamAt } from './stream.ts';
import { dropPending, groupAt, setPending } from './stream-groups.ts';

export const POLICY = /^(KEEPREF|DELREF|ACKED)$/;

export const isNeeded = ({ groups }: Stream, id: bigint): boolean =>
  [...groups.values()].some(({ last, pending }) => id > last || pending.some((it) => it.id === id));

export function dropReferences({ groups }: Stream, id: bigint): void {
  for (const group of groups.values()) dropPending(group, (it) => it.id === id);
}

function takeIds(words: string[], notPositive: string, tooMany: string): string[] {
  const count = Number(integerOf(words.shift()!));
  return count < 1
    ? fail(notPositive)
    : count > words.length
      ? fail(tooMany)
      : words.splice(0, count);
}

function remove(draft: Draft, key: string, name: string | null, words: string[]): number[] {
  const stream = streamAt(draft, key);
  let [policy, listed] = ['', [] as string[]];
  while (words.length > 0) {
    const option = upper(words.shift());
    if (policy === '' && POLICY.test(option)) policy = option;
    else if (option !== 'IDS' || words.length === 0) fail(SYNTAX);
    else {
      const tooMany = 'The `numids` parameter must match the number of arguments';
      listed = takeIds(words, 'Number of IDs must be a positive integer', tooMany);
    }
  }
  const group = name === null ? null : stream?.groups.get(name);
  if (stream === null || group === undefined) return listed.map(() => -1);
  const before = stream.cells;
  const outcomes = listed.map((word) => {
    const id = idIn(word);
    if (group !== null && dropPending(group, (it) => it.id === id) === 0) return -1;
    if (policy === 'ACKED' && isNeeded(stream, id)) return 2;
    if (policy === 'DELREF') dropReferences(stream, id);
    if (stream.entry(id) === undefined) return group === null ? -1 : 1;
    stream.entries = stream.entries.filter((it) => it.id !== id);
    if (id > stream.deleted) stream.deleted = id;
    return 1;
  });
  if (stream.cells < before) draft.rewrite(key, stream);
  return outcomes;
}

const xnack: Run = (draft, key, name, modeWord, ...words) => {
  const [stream, group] = groupAt(draft, key, name);
  const mode = upper(modeWord);
  if (!/^(SILENT|FAIL|FATAL)$/.test(mode)) fail('mode must be SILENT, FAIL, or FATAL');
  let [listed, isForced, count] = [[] as string[], false, mode === 'FATAL' ? 2n ** 63n - 1n : null];
  while (words.length > 0) {
    const word = words.shift()!;
    if (upper(word) === 'FORCE') isForced = true;
    else if (upper(word) === 'IDS' && words.length > 0) {
      listed = takeIds(
        words,
        'numids must be a positive integer',
        "number of IDs doesn't match numids",
      );
    } else if (upper(word) === 'RETRYCOUNT' && words.length > 0) {
      count = integer(words.shift()!);
      if (count < 0n) fail('Invalid RETRYCOUNT value, must be >= 0');
    } else fail(`Unrecognized XNACK option '${word}'`);
  }
  if (listed.length === 0) fail(`${SYNTAX}, expected IDS keyword`);
  const released = listed.filter((word) => {
    const id = idIn(word);
    const old =
      group.pending.find((it) => it.id === id)?.deliveries ??
      (isForced && stream.entry(id) ? 0n : null);
    if (old === null) return false;
    const deliveries = count ?? old - BigInt(mode === 'SILENT' && old > 0n);
    const release = (releasedOf(group).at(-1)?.release ?? 0) + 1;
    setPending(group, [{ id, consumer: null, release, time: 0, deliveries }]);
    return true;
  });
  if (released.length > 0) draft.rewrite(key, stream);
  return released.length;
};

export const STREAM_SETTLING_ROWS: Rows = {
  XDELEX: [-5, 'free', (draft, key, ...words) => remove(draft, key, null, words), SINCE.redis8],
  XACKDEL: [
    -6,
    'free',
    (draft, key, name, ...words) => remove(draft, key, name, words),
    SINCE.redis8,
  ],
  XNACK: [-7, 'free', xnack, SINCE.redis8],
};
