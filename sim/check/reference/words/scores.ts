/** Doubles in words and replies. It shares their digits with the real store; a test compares those with Redis. */
import { formatDouble, parseDouble } from '../../../../src/base/double.ts';
import { bytesOf } from '../commands.ts';
import { fail, type Reply } from './row.ts';

export function scoreIn(word: string, error = 'value is not a valid float'): number {
  const score = parseDouble(bytesOf(word), 0, word.length, 'refuse');
  return Number.isNaN(score) ? fail(error) : score;
}

/** It skips spaces at the start, and takes nothing for 0. NaN: it is no number. */
export function looseScoreIn(word: string, outOfRange: 'refuse' | 'round'): number {
  const whole = word.split('\0')[0]!;
  const text = whole.replace(/^[ \t-\r]+/, '');
  return whole === '' ? 0 : parseDouble(bytesOf(text), 0, text.length, outOfRange);
}

export const scoreText = formatDouble;

export const double = (score: number): Reply => ({
  resp2: scoreText(score),
  resp3: { raw: `,${scoreText(score)}\r\n` },
});

export const compareTexts = (left: string, right: string): number =>
  left < right ? -1 : Number(left > right);

export type Scored = readonly [member: string, score: number];

export const byScore = (left: Scored, right: Scored): number =>
  left[1] === right[1] ? compareTexts(left[0], right[0]) : left[1] < right[1] ? -1 : 1;

export const pairOf = ([member, score]: Scored): Reply[] => [member, double(score)];

export const membersReply = (members: readonly Scored[], hasScores: boolean): Reply =>
  hasScores
    ? { resp2: members.flatMap(pairOf), resp3: members.map(pairOf) }
    : members.map(([member]) => member);
