/** The conditions and times that several commands take. */

import { I64_MAX } from '../../../base/text.ts';
import { DATABASES } from '../../../core/types.ts';
import type { Arguments } from '../arguments.ts';
import type { Condition, PutExpiry, RawReply, Step, Word } from '../connect.ts';
import { conditionFailed, type Reply, replyOf, replyOfCall } from '../reply.ts';
import { type Call, call, type Steps, step } from './command.ts';

export const COMPARISONS = ['IFEQ', 'IFNE', 'IFREV'];
export const COMPARISON_WORDS = 'IFEQ value|IFNE value|IFREV revision';
export const CONDITIONS = ['NX', 'XX', ...COMPARISONS];
/** Steps have no such conditions, so a command with one is sent in Redis' words. */
export const DIGESTS = ['IFDEQ', 'IFDNE'];
export const DIGEST_WORDS = 'IFDEQ digest|IFDNE digest';
export const TIMES = ['EX', 'PX', 'EXAT', 'PXAT'];
export const TIME_WORDS = 'EX seconds|PX ms|EXAT unix-seconds|PXAT unix-ms';

const REVISION_MAX = BigInt(Number.MAX_SAFE_INTEGER);

/** `option` is one of CONDITIONS. */
export function readCondition(option: string, args: Arguments): Condition {
  switch (option) {
    case 'NX':
      return { is: 'absent' };
    case 'XX':
      return { is: 'present' };
    case 'IFEQ':
      return { is: 'value', value: args.word('expected value') };
    case 'IFNE':
      return { is: 'notValue', value: args.word('unexpected value') };
    default:
      return { is: 'revision', revision: args.integer('revision', 0n, REVISION_MAX) };
  }
}

/** `option` is one of TIMES. */
export function readTime(option: string, args: Arguments): PutExpiry {
  const unitMs = option.startsWith('E') ? 1000n : 1n;
  const time = args.integer('time', 1n, I64_MAX / unitMs);
  return option.endsWith('AT') ? { expiresAtMs: time * unitMs } : { ttlMs: time * unitMs };
}

export const readDatabase = (args: Arguments): number =>
  Number(args.integer('database', 0n, BigInt(DATABASES - 1)));

/** Why the condition failed on a key that has this revision. */
export function whyFailed({ is }: Condition, revision: number): string {
  if (revision === 0) return 'does not exist';
  switch (is) {
    case 'absent':
      return 'exists';
    case 'value':
      return 'holds another value';
    case 'notValue':
      return 'holds that value';
    default:
      return `has revision ${revision}`;
  }
}

/** A command that answers OK, or says why its condition failed. */
export function conditional(command: Step & { readonly if: Condition }): Steps {
  return step(command, (row) =>
    row.status === 'CONDITION_FAILED'
      ? conditionFailed(`the key ${whyFailed(command.if, row.revision)}`, row.revision)
      : replyOf(row),
  );
}

/** A command with a condition and an expiry, in Redis' words. Null: they have no IFREV. */
export function callWith(
  words: readonly Word[],
  options: PutExpiry & { readonly if?: Condition | undefined },
  reply?: Call['reply'],
): Call | null {
  const { if: condition, ttlMs, expiresAtMs, keepTtl } = options;
  const all = [...words];
  if (condition?.is === 'revision') return null;
  if (condition !== undefined) all.push(CONDITION_WORDS[condition.is]);
  if (condition !== undefined && 'value' in condition) all.push(condition.value);
  if (ttlMs !== undefined) all.push('PX', ttlMs);
  if (expiresAtMs !== undefined) all.push('PXAT', expiresAtMs);
  if (keepTtl) all.push('KEEPTTL');
  return call(all, reply);
}

const CONDITION_WORDS = { absent: 'NX', present: 'XX', value: 'IFEQ', notValue: 'IFNE' };

/** Redis' SET answers null if its condition failed. */
export const okIfSet = (raw: RawReply): Reply =>
  raw === null ? conditionFailed('the key was not set', null) : replyOfCall(raw);
