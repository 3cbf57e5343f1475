/** The conditions and times that several commands take. */
import { type Arguments, I64_MAX, I64_MIN } from '../arguments.ts';
import type { Condition, PutExpiry, Row, Step } from '../connect.ts';
import { conditionFailed, type Reply, replyOf, showing } from '../reply.ts';
import { type Steps, step } from './command.ts';

export const COMPARISONS = ['IFEQ', 'IFNE', 'IFREV'];
export const COMPARISON_WORDS = 'IFEQ value|IFNE value|IFREV revision';
export const CONDITIONS = ['NX', 'XX', ...COMPARISONS];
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

/** `option` is one of TIMES. As in Redis, only EXPIRE and its relatives take a time below 1. */
export function readTime(option: string, args: Arguments, range: 'positive' | 'any'): PutExpiry {
  const unitMs = option.startsWith('E') ? 1000n : 1n;
  const time = args.integer('time', range === 'any' ? I64_MIN / unitMs : 1n, I64_MAX / unitMs);
  return option.endsWith('AT') ? { expiresAtMs: time * unitMs } : { ttlMs: time * unitMs };
}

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

export const oneOrZero = (row: Row): Reply => showing(row, row.status === 'OK' ? 1 : 0);
