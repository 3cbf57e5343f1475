/**
 * Recognises the keys of job queues, which a policy without a scope spares (ADR 0068). They are:
 *
 * 1. lists, sorted sets and streams without a time to live,
 * 2. the keys with the names that the usual libraries give their jobs,
 * 3. the collections and the counter of a BullMQ queue under any prefix. Its keys start
 *    with `PREFIX:NAME:`, and among them are `meta` and `id`,
 * 4. locks, of jobs or of anything else: keys with a time to live and the word `lock` in their name.
 *
 * Only the leader's choice and the census ask this. Apply does not, so the rules may change.
 */
import { equalRanges } from '../../../base/copy.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { TYPE } from '../../commands/collections/collection.ts';
import { TYPED } from '../collections/typed-value.ts';
import { NO_DEADLINE, type RecordView } from '../table/record.ts';
import type { Table } from '../table/table.ts';

const QUEUE_TYPES: readonly number[] = [TYPE.LIST, TYPE.ZSET, TYPE.STREAM];
/** `celery`, `_kombu.` and `unacked` are Celery's, and `queues` is Sidekiq's and Laravel's. */
const PREFIXES = 'bull: asynq: rq: resque: celery _kombu. unacked queues'
  .split(' ')
  .map(latin1Bytes);
const BULL_COUNTER = latin1Bytes(':id');
const LOCK = latin1Bytes('lock');
const LOCK_WORD = /(?<![a-z])(?:red)?locks?(?![a-z])/;
/** They bound the lookups for one key. */
const [QUEUE_NAME_BYTES_MAX, QUEUE_NAME_PARTS_MAX] = [256, 6];

export function belongsToQueue(table: Table, record: RecordView): boolean {
  const { bytes, keyAt, keyBytes, isTyped } = record;
  const hasQueueType = isTyped && QUEUE_TYPES.includes(bytes[record.valueAt + TYPED.TYPE]!);
  if (hasQueueType && record.deadline === NO_DEADLINE) return true;
  for (const prefix of PREFIXES) {
    const { length } = prefix;
    if (keyBytes >= length && equalRanges(bytes, keyAt, prefix, 0, length)) return true;
  }
  if (record.deadline !== NO_DEADLINE && isNamedLock(record)) return true;
  return (isTyped || isBullCounter(record)) && hasBullSiblings(table, record);
}

/** It looks for the bytes first, so that most keys of a cache need no string. */
function isNamedLock({ bytes, keyAt, keyBytes }: RecordView): boolean {
  const end = keyAt + Math.min(keyBytes, QUEUE_NAME_BYTES_MAX);
  for (let at = keyAt; at + LOCK.length <= end; at++) {
    if (bytes[at] === LOCK[0] && equalRanges(bytes, at, LOCK, 0, LOCK.length))
      return LOCK_WORD.test(latin1(bytes.subarray(keyAt, end)));
  }
  return false;
}

function isBullCounter({ bytes, keyAt, keyBytes }: RecordView): boolean {
  const at = keyBytes - BULL_COUNTER.length;
  return at > 0 && equalRanges(bytes, keyAt + at, BULL_COUNTER, 0, BULL_COUNTER.length);
}

function hasBullSiblings(table: Table, { bytes, keyAt, keyBytes }: RecordView): boolean {
  const name = latin1(bytes.subarray(keyAt, keyAt + Math.min(keyBytes, QUEUE_NAME_BYTES_MAX)));
  let end = name.indexOf(':');
  for (let parts = 2; parts <= QUEUE_NAME_PARTS_MAX; parts++) {
    end = name.indexOf(':', end + 1);
    if (end < 0) return false;
    const has = (last: string) => table.contains(latin1Bytes(`${name.slice(0, end)}:${last}`));
    if (has('meta') && has('id')) return true;
  }
  return false;
}
