/** Takes the members with the lowest or highest scores. */

import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import {
  COUNTED_CELLS,
  costly,
  countOption,
  multiPop,
  NOT_POSITIVE,
  readAtLeast,
} from '../../commands/cells/words.ts';
import type { Collection } from '../../commands/collection.ts';
import { type Events, emits, keyEvent } from '../../commands/events.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import { commands, FREES, ONE_KEY, type Run } from '../../commands/row.ts';
import { ZSET } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { scoreIn, writeScore } from './scores.ts';
import { memberOf, orderedOf, removeCurrent } from './sorted-set.ts';

export const ENDS = ['MIN', 'MAX'] as const;
export type End = (typeof ENDS)[number];

/** Writes the member at that end and its score, and removes it. The set is not empty. */
export function popOne(zset: Collection, end: End, keys: KeySpace, out: RespWriter): void {
  const ordered = orderedOf(zset);
  ordered.seek(end === 'MIN' ? 0 : ordered.count - 1);
  out.span(memberOf(ordered));
  writeScore(out, scoreIn(ordered.key), keys);
  removeCurrent(zset);
}

function* popMany(
  zset: Collection,
  end: End,
  most: number,
  keys: KeySpace,
  out: RespWriter,
  isPaired = true,
): Job {
  const count = Math.min(most, zset.cells.count);
  out.array(isPaired ? count : 2 * count);
  for (let n = 0; n < count; n++) {
    if (n > 0 && keys.isDue) yield;
    if (isPaired) out.array(2);
    popOne(zset, end, keys, out);
  }
}

const pop =
  (end: End): Run =>
  (args, keys, out) => {
    if (args.count > 3) return out.error(SYNTAX_ERROR_TEXT);
    const most = args.count === 3 ? readAtLeast(args, 2, 0) : 1;
    if (most === null) return out.error(NOT_POSITIVE);
    const zset = keys.collection(args, 1, ZSET);
    if (zset === null) return out.error(WRONG_TYPE_TEXT);
    return popMany(zset, end, most, keys, out, out.isResp3 && args.count === 3);
  };

/** ZMPOP, whose `numkeys` is this word. */
export const popFirstOf = (numkeys: number): Run => multiPop(ZSET, numkeys, ENDS, popMany);

export const popEvents =
  (numkeys: number): Events =>
  (args) => [
    keyEvent('z', args.is(numkeys + args.integer(numkeys)! + 1, 'MIN') ? 'zpopmin' : 'zpopmax'),
  ];

// biome-ignore format: a table
export const POP_COMMANDS = commands('sorted-set', SINCE.collections, [
  ['ZPOPMIN key [count]', -2, FREES, ONE_KEY, pop('MIN'),
    'Removes and returns the members with the lowest scores in a sorted set',
    { events: emits('z', 'zpopmin'), popEnd: () => 'SCORE', portion: costly(COUNTED_CELLS) }],
  ['ZPOPMAX key [count]', -2, FREES, ONE_KEY, pop('MAX'),
    'Removes and returns the members with the highest scores in a sorted set',
    { events: emits('z', 'zpopmax'), popEnd: () => 'SCORE', portion: costly(COUNTED_CELLS) }],
  ['ZMPOP numkeys key [key ...] <MIN | MAX> [COUNT count]', -4, FREES, [0, 0, 0, 1], popFirstOf(1),
    'Pops members from the first sorted set that has any', { events: popEvents(1), popEnd: () => 'SCORE', portion: costly(countOption(1)) }],
]);
