/**
 * DUMP and RESTORE, which exchange a key's value with Redis and Valkey
 * (docs/internals/formats/rdb.md).
 */

import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { TYPE } from '../../commands/collection.ts';
import { keyEvent } from '../../commands/events.ts';
import { type KeySpace, notWholeText } from '../../commands/key-space.ts';
import { AFTER_TWO } from '../../commands/long-words.ts';
import { WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import {
  BLIND,
  commands,
  EXPANDS,
  GROWS,
  ONE_KEY,
  READS,
  type Reach,
  type Run,
  type Traits,
} from '../../commands/row.ts';
import { COLLECTION_TYPES } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { replyWithPayload } from '../../rdb/payload.ts';
import { type Value, writeBody } from '../../rdb/writer.ts';
import type { DataType } from '../data-type.ts';
import { meterFor } from './meter.ts';
import { restore } from './restore.ts';
import { hasRedis8State, storedValueOf } from './stored-value.ts';

function* dump(args: Arguments, keys: KeySpace, out: RespWriter, types: readonly DataType[]): Job {
  const type = keys.typeOf(args, 1) ?? TYPE.STRING;
  if (type === TYPE.LEASE) return out.error(WRONG_TYPE_TEXT);
  let value: Value;
  let bytes: number;
  if (type === TYPE.STRING) {
    const key = keys.string(args, 1)!;
    if (!key.exists) return out.null();
    const refusal = notWholeText(keys.length(key), keys.memoryBytesMax);
    if (refusal !== null) return out.error(refusal);
    bytes = keys.length(key);
    value = { type: 'string', value: keys.bytes(key) };
  } else {
    const collection = keys.collection(args, 1, COLLECTION_TYPES[type]!)!;
    const hasState = keys.level >= SINCE.redis8 && (yield* hasRedis8State(collection, keys));
    bytes = collection.bytes;
    value = storedValueOf(collection, hasState ? 'kept' : 'none', types);
  }
  yield* replyWithPayload(out, meterFor(bytes, keys), (output) => writeBody(output, value));
}

/** A payload may be compressed, and a few of its bytes may make a cell. */
const expanded: Reach = (args) => 128 * args.bytes[3]!;

const RESTORED = [{ ...keyEvent('g', 'restore', true), isAlwaysNew: true }];
const RESTORING: Partial<Traits> = {
  events: () => RESTORED,
  reach: expanded,
  mayBeLong: AFTER_TWO,
};
const SYNTAX = 'key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]';

export function dumpCommands(types: () => readonly DataType[]) {
  const dumping: Run = (args, keys, out) => dump(args, keys, out, types());
  const restoring: Run = (args, keys, out) => restore(args, keys, out, types());
  // biome-ignore format: a table
  return commands('generic', SINCE.dumps, [
    ['DUMP key', 2, READS, ONE_KEY, dumping, "Returns a key's value in Redis' binary format", { cost: 'copy' }],
    [`RESTORE ${SYNTAX}`, -4, GROWS | EXPANDS | BLIND, ONE_KEY, restoring, 'Creates a key from what DUMP has returned', RESTORING],
    [`RESTORE-ASKING ${SYNTAX}`, -4, GROWS | EXPANDS | BLIND, ONE_KEY, restoring, 'The same as RESTORE', RESTORING],
  ]);
}
