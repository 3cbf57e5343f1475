/** The commands that change and show when a key expires. */
import { decodeUtf8 } from '../../../base/text.ts';
import { BadArguments } from '../arguments.ts';
import { showing } from '../reply.ts';
import { type Command, step } from './command.ts';
import { oneOrZero, readTime } from './options.ts';

const NO_KEY = -2;

export const EXPIRY_COMMANDS: readonly Command[] = [
  {
    ...expire('EXPIRE', 'EX', 'seconds'),
    does: 'sets the expiry (NX: if none, XX: if any, GT: if later, LT: if earlier); prints 1 or 0',
  },
  expire('PEXPIRE', 'PX', 'ms'),
  expire('EXPIREAT', 'EXAT', 'unix-seconds'),
  expire('PEXPIREAT', 'PXAT', 'unix-ms'),
  {
    name: 'PERSIST',
    words: 'key',
    does: 'removes the expiry; prints 1 or 0',
    parse: (args) => step({ op: 'persist', key: args.key() }, oneOrZero),
  },
  time('TTL', 'ttl', 'the remaining seconds'),
  time('PTTL', 'ttl', 'the remaining milliseconds'),
  time('EXPIRETIME', 'expireTime', 'the expiry in Unix seconds'),
  time('PEXPIRETIME', 'expireTime', 'the expiry in Unix milliseconds'),
];

function expire(name: string, unit: string, word: string): Command {
  return {
    name,
    words: `key ${word} [NX|XX] [GT|LT]`,
    does: `like EXPIRE, with the time in ${word}`,
    parse: (args) => {
      const key = args.key();
      const when = readTime(unit, args, 'any');
      const options = [...args.options(['NX', 'XX'], ['GT', 'LT'])];
      if (options.includes('NX') && options.length > 1) {
        throw new BadArguments('NX cannot be combined with GT or LT');
      }
      const flags = {
        ifNoExpiry: options.includes('NX'),
        ifExpiry: options.includes('XX'),
        ifLater: options.includes('GT'),
        ifEarlier: options.includes('LT'),
        inSeconds: unit === 'EX',
      };
      return step({ op: 'expire', key, ...when, ...flags }, oneOrZero);
    },
  };
}

function time(name: string, op: 'ttl' | 'expireTime', what: string): Command {
  return {
    name,
    words: 'key [STALE]',
    does: `prints ${what}; -1 without expiry, ${NO_KEY} for a missing key`,
    parse: (args) => ({
      ...step({ op, key: args.key() }, (row) => {
        if (row.status === 'NOT_FOUND') return showing(row, NO_KEY);
        const ms = Number(decodeUtf8(row.value!));
        return showing(row, ms < 0 || name.startsWith('P') ? ms : Math.round(ms / 1000));
      }),
      isStale: args.stale(),
    }),
  };
}
