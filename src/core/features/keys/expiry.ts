/** The commands that set or read a key's expiry. */

import { FEATURE_LEVEL_MAX, SINCE } from '../../capabilities.ts';
import { COUNT, error, type Reply } from '../../commands/replies.ts';
import {
  CHANGES,
  FREES,
  NO_USE,
  ONE_KEY,
  READS,
  SHALLOW,
  type Translate,
  translated,
} from '../../commands/row.ts';
import { readFlags, readTime, type TimeUnit, UNITS } from '../../commands/times.ts';
import { EXPIRY, TX, TX_FLAG } from '../../transaction.ts';
import { STATUS } from '../../types.ts';

const expire =
  (unit: TimeUnit): Translate =>
  ({ args, payload, level = FEATURE_LEVEL_MAX }) => {
    const flags = readFlags(args, args.count);
    if (typeof flags !== 'number') return error(flags);
    const ms = readTime(args, 2, unit);
    if (typeof ms !== 'number') return ms;
    const compares = (flags & (TX_FLAG.IF_LATER | TX_FLAG.IF_EARLIER)) !== 0;
    const isRounded = compares && unit === UNITS.EX && level < SINCE.exactExpire;
    payload
      .add(TX.EXPIRE, args, 1)
      .expiry(unit.expiry, ms)
      .flags(isRounded ? flags | TX_FLAG.IN_SECONDS : flags);
    return COUNT;
  };

function time({ expiry, ms: unitMs }: TimeUnit): Translate {
  const reply: Reply = (out, rows) => {
    const ms = rows.next() === STATUS.VALUE ? rows.number() : -2;
    out.integer(ms < 0 ? ms : Math.round(ms / unitMs));
  };
  return ({ args, payload }) => {
    payload.add(expiry === EXPIRY.AT ? TX.EXPIRE_TIME : TX.TTL, args, 1);
    return reply;
  };
}

const persist: Translate = ({ args, payload }) => {
  payload.add(TX.PERSIST, args, 1);
  return COUNT;
};

const EXPIRY_ONLY = { changesExpiry: true };

// biome-ignore format: a table
export const EXPIRY_COMMANDS = translated('generic', SINCE.transactions, [
  ['EXPIRE key seconds [NX | XX | GT | LT]', -3, FREES | SHALLOW, ONE_KEY, expire(UNITS.EX),
    "Sets a key's time to live in seconds", EXPIRY_ONLY],
  ['PEXPIRE key milliseconds [NX | XX | GT | LT]', -3, FREES | SHALLOW, ONE_KEY, expire(UNITS.PX),
    "Sets a key's time to live in milliseconds", EXPIRY_ONLY],
  ['EXPIREAT key unix-seconds [NX | XX | GT | LT]', -3, FREES | SHALLOW, ONE_KEY, expire(UNITS.EXAT),
    "Sets a key's expiry in Unix seconds", EXPIRY_ONLY],
  ['PEXPIREAT key unix-milliseconds [NX | XX | GT | LT]', -3, FREES | SHALLOW, ONE_KEY, expire(UNITS.PXAT),
    "Sets a key's expiry in Unix milliseconds", EXPIRY_ONLY],
  ['TTL key', 2, READS | SHALLOW, ONE_KEY, time(UNITS.EX), "Returns a key's time to live in seconds", NO_USE],
  ['PTTL key', 2, READS | SHALLOW, ONE_KEY, time(UNITS.PX), "Returns a key's time to live in milliseconds", NO_USE],
  ['EXPIRETIME key', 2, READS | SHALLOW, ONE_KEY, time(UNITS.EXAT), "Returns a key's expiry in Unix seconds", NO_USE],
  ['PEXPIRETIME key', 2, READS | SHALLOW, ONE_KEY, time(UNITS.PXAT),
    "Returns a key's expiry in Unix milliseconds", NO_USE],
  ['PERSIST key', 2, CHANGES | SHALLOW, ONE_KEY, persist, "Removes a key's expiry", EXPIRY_ONLY],
]);
