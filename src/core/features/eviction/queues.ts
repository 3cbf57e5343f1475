/**
 * Recognises the keys of job queues, which a policy without a scope spares (ADR 0068). They are:
 *
 * 1. lists and streams without a time to live, and such sorted sets if a word in their name suggests
 *    a queue. Caches have sorted sets too, as for tags, and those must not fill the store,
 * 2. the keys with the names that the usual libraries give their jobs,
 * 3. the collections and the counter of a queue under any prefix, recognised by two of its keys,
 * 4. locks, of jobs or of anything else: keys with a time to live and the word `lock` in their name.
 *
 * Only the leader's choice and the census ask this. Apply does not, so the rules may change.
 */

import { equalRanges } from '../../../base/copy.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { TYPE } from '../../commands/collection.ts';
import { TYPED } from '../../engine/collections/typed-value.ts';
import { NO_DEADLINE, type RecordView } from '../../engine/table/record.ts';
import type { Table } from '../../engine/table/table.ts';
import { PROGRAMS } from '../../programs.ts';

const QUEUE_WORD = /(?<![a-z])(?:queues?|jobs|tasks|scheduled?|delayed|retry|dead)(?![a-z])/i;
const PREFIXES = PROGRAMS.queueKeys.prefixes.map(latin1Bytes);
const { counter, meta } = PROGRAMS.queueUnderAnyPrefix;
const COUNTER_END = latin1Bytes(`:${counter}`);
const LOCK = latin1Bytes('lock');
const LOCK_WORD = /(?<![a-z])(?:red)?locks?(?![a-z])/;
/** These two limits bound the lookups for one key. */
const [QUEUE_NAME_BYTES_MAX, QUEUE_NAME_PARTS_MAX] = [256, 6];

const nameOf = ({ bytes, keyAt, keyBytes }: RecordView): string =>
  latin1(bytes.subarray(keyAt, keyAt + Math.min(keyBytes, QUEUE_NAME_BYTES_MAX)));

export function hasQueuePrefix(bytes: Uint8Array, keyAt: number, keyBytes: number): boolean {
  for (const prefix of PREFIXES) {
    const { length } = prefix;
    if (keyBytes >= length && equalRanges(bytes, keyAt, prefix, 0, length)) return true;
  }
  return false;
}

export function belongsToQueue(table: Table, record: RecordView): boolean {
  const { bytes, keyAt, keyBytes, isTyped } = record;
  if (isTyped && record.deadline === NO_DEADLINE) {
    const type = bytes[record.valueAt + TYPED.TYPE];
    if (type === TYPE.LIST || type === TYPE.STREAM) return true;
    if (type === TYPE.ZSET && QUEUE_WORD.test(nameOf(record))) return true;
  }
  if (hasQueuePrefix(bytes, keyAt, keyBytes)) return true;
  if (record.deadline !== NO_DEADLINE && isNamedLock(record)) return true;
  const isCollection = isTyped && bytes[record.valueAt + TYPED.TYPE] !== TYPE.LONG_STRING;
  return (isCollection || mayBeCounter(record)) && hasQueueSiblings(table, nameOf(record));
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

function mayBeCounter({ bytes, keyAt, keyBytes }: RecordView): boolean {
  const at = keyBytes - COUNTER_END.length;
  return at > 0 && equalRanges(bytes, keyAt + at, COUNTER_END, 0, COUNTER_END.length);
}

function hasQueueSiblings(table: Table, name: string): boolean {
  let end = name.indexOf(':');
  for (let parts = 2; parts <= QUEUE_NAME_PARTS_MAX; parts++) {
    end = name.indexOf(':', end + 1);
    if (end < 0) return false;
    const has = (last: string) => table.contains(latin1Bytes(`${name.slice(0, end)}:${last}`));
    if (has(meta) && has(counter)) return true;
  }
  return false;
}
