/**
 * Redis' flags for what a command does with each key. Only COMMAND shows them, and rights follow
 * check.ts. `npm run check -- redis --only operations` compares them with Valkey's.
 */
import type { Arguments } from '../commands/arguments.ts';
import { COMMAND } from '../commands/row.ts';
import type { Named } from './categories.ts';

/** The flags of a command's first key, and those of its other keys. */
export type KeyFlags = readonly [first: string, others: string];

const READ = 'RO access';
const CHANGE = 'RW access update';
const TAKE = 'RW access delete';
const REPLACE = 'OW update';

/** The commands whose flags do not follow from their rows. */
// biome-ignore format: a table
const EXCEPTIONS: readonly (readonly [names: string, first: string, others?: string])[] = [
  ['exists touch type strlen watch hexists hlen hstrlen llen scard sismember zcard xlen memory|usage ' +
    'object|encoding object|freq object|idletime object|refcount', 'RO'],
  ['xreadgroup', READ],
  ['pfcount hgetex', 'RW access'],
  ['getex move', CHANGE],
  ['del unlink delifeq', 'RM delete'],
  ['setnx msetnx', 'OW insert'],
  ['setex psetex mset msetex restore restore-asking', REPLACE],
  ['append hsetnx hsetex linsert lpush lpushx rpush rpushx sadd pfadd xgroup|create xgroup|createconsumer', 'RW insert'],
  ['expire expireat pexpire pexpireat persist setrange hset hmset hexpire hexpireat hpexpire hpexpireat ' +
    'hpersist lset zadd geoadd xadd xack xclaim xsetid xgroup|setid xnack xcfgset xidmprecord xidmprestore', 'RW update'],
  ['hdel lrem ltrim srem zrem zremrangebylex zremrangebyrank zremrangebyscore xdel xdelex xtrim xautoclaim ' +
    'xgroup|delconsumer xgroup|destroy', 'RW delete'],
  ['xackdel', 'RW update delete'],
  ['bitop sdiffstore sinterstore sunionstore zdiffstore zinterstore zunionstore zrangestore geosearchstore', REPLACE, READ],
  ['copy sort georadius georadiusbymember', READ, REPLACE],
  ['rename', TAKE, REPLACE],
  ['renamenx', TAKE, 'OW insert'],
  ['lmove blmove rpoplpush brpoplpush smove', TAKE, 'RW insert'],
  ['pfmerge', 'RW access insert', READ],
];

const BY_NAME: ReadonlyMap<string, KeyFlags> = new Map(
  EXCEPTIONS.flatMap(([names, first, others = first]) =>
    names.split(' ').map((name) => [name, [first, others]] as const),
  ),
);

function ofSet(args: Arguments): string {
  for (let word = 3; word < args.count; word++) if (args.is(word, 'GET')) return CHANGE;
  return REPLACE;
}

function ofBitField(args: Arguments): string {
  let word = 2;
  while (word < args.count && args.oneOf(word, ['GET', 'OVERFLOW']) !== null)
    word += args.is(word, 'GET') ? 3 : 2;
  return word === args.count ? READ : CHANGE;
}

/** The commands whose flags depend on their options. */
const BY_OPTIONS: ReadonlyMap<string, (args: Arguments) => string> = new Map([
  ['set', ofSet],
  ['bitfield', ofBitField],
  ['delex', ({ count }: Arguments) => (count === 2 ? 'RM delete' : 'RW delete')],
]);

/** Without `args`, it returns the most that the command may do. */
export function keyFlagsOf({ name, flags, keyFlags }: Named, args: Arguments | null): KeyFlags {
  const writing = (flags & COMMAND.FREES) === 0 ? CHANGE : TAKE;
  let own = keyFlags ?? ((flags & COMMAND.WRITES) === 0 ? READ : writing);
  const byOptions = BY_OPTIONS.get(name);
  if (byOptions !== undefined) own = args === null ? `${own} variable_flags` : byOptions(args);
  return BY_NAME.get(name) ?? [own, own];
}
