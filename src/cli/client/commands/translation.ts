/** Runs a row's `translate`, and hands its steps to the JavaScript client. */
import { assert } from '../../../base/assert.ts';
import type { Arguments } from '../../../core/commands/arguments.ts';
import type { Reply } from '../../../core/commands/replies.ts';
import { Rows } from '../../../core/commands/result-reader.ts';
import type { Translate } from '../../../core/commands/row.ts';
import { Steps } from '../../../core/commands/steps.ts';
import { RespWriter } from '../../../core/commands/writer.ts';
import { CONDITION, EXPIRY, TX, TX_FLAG } from '../../../core/transaction.ts';
import { TxReader } from '../../../core/transaction-reader.ts';
import { BadArguments } from '../arguments.ts';
import type { Condition, PutExpiry, Step } from '../connect.ts';

/** Throws BadArguments with the row's error. */
export function translateToSteps(translate: Translate, args: Arguments): Step[] {
  const payload = new Steps();
  payload.begin(args.source);
  // The client draws the number of RANDOMKEY itself, and adds the database.
  const place = { database: 0, databases: 1, targetDatabase: 0, random: () => 0 };
  const reply = translate({ args, payload, ...place });
  if (payload.count === 0) throw badArguments(reply);
  const reader = new TxReader();
  return Array.from({ length: payload.count }, () => {
    payload.next(reader);
    return stepOf(reader);
  });
}

/** `error` is an error reply. */
export function badArguments(error: Reply): BadArguments {
  const out = new RespWriter();
  error(out, new Rows());
  const [line] = Buffer.from(out.arena.bytes).toString().split('\r\n');
  return new BadArguments(line!.replace(/^-(ERR )?|\.$/g, ''));
}

function stepOf(reader: TxReader): Step {
  const { bytes, keyAt, valueAt, number, second } = reader;
  const key = bytes.subarray(keyAt, keyAt + reader.keyBytes);
  const value = reader.valueSource.subarray(valueAt, valueAt + reader.valueBytes);
  const has = (flag: number): boolean => (reader.flags & flag) !== 0;
  switch (reader.operation) {
    case TX.CHECK:
      return { op: 'check', key, if: conditionOf(reader)!, skip: number };
    case TX.GET:
      return { op: 'get', key };
    case TX.LENGTH:
      return { op: 'length', key };
    case TX.GET_RANGE:
      return { op: 'getRange', key, start: number, end: second };
    case TX.TTL:
      return { op: 'ttl', key };
    case TX.EXPIRE_TIME:
      return { op: 'expireTime', key };
    case TX.COUNT:
      return { op: 'count' };
    case TX.RANDOM_KEY:
      return { op: 'randomKey' };
    case TX.SET:
      return { op: 'put', key, value, if: conditionOf(reader), ...expiryOf(reader) };
    case TX.DELETE:
      return { op: 'delete', key, if: conditionOf(reader) };
    case TX.INCREMENT_FLOAT:
      return { op: 'incrementFloat', key, by: value };
    case TX.SET_RANGE:
      return { op: 'setRange', key, offset: number, value };
    case TX.EXPIRE:
      return {
        op: 'expire',
        key,
        ...expiryOf(reader),
        ifNoExpiry: has(TX_FLAG.IF_NO_EXPIRY),
        ifExpiry: has(TX_FLAG.IF_EXPIRY),
        ifLater: has(TX_FLAG.IF_LATER),
        ifEarlier: has(TX_FLAG.IF_EARLIER),
      };
    case TX.PERSIST:
      return { op: 'persist', key };
    case TX.RENAME:
      return { op: 'rename', key, to: value, ifNew: has(TX_FLAG.IF_NEW) };
    default:
      assert(reader.operation === TX.FLUSH, 'internal', 'a step that the prompt cannot send');
      return { op: reader.keyBytes === 0 ? 'flush' : 'flushAll' };
  }
}

function conditionOf(reader: TxReader): Condition | undefined {
  const { condition, bytes, expectedAt, expectedBytes } = reader;
  if (condition === CONDITION.NONE) return undefined;
  if (condition === CONDITION.ABSENT) return { is: 'absent' };
  assert(condition === CONDITION.EQUALS, 'internal', 'a condition that the prompt cannot send');
  return { is: 'value', value: bytes.subarray(expectedAt, expectedAt + expectedBytes) };
}

function expiryOf({ expiry, number }: TxReader): PutExpiry {
  if (expiry === EXPIRY.NONE) return {};
  return expiry === EXPIRY.AT ? { expiresAtMs: number } : { ttlMs: number };
}
