/**
 * Redis' categories of commands. They follow from a row's group and flags, so a new row needs no
 * line here unless Redis calls it fast. `npm run check -- redis --only rights` tells.
 *
 * Apply checks a script's commands by them. So a row of a released level keeps its categories.
 */
import { COMMAND, type Command } from '../commands/row.ts';

/** Every command that needs a right is in exactly one class. */
export const RIGHT = {
  READ: 1,
  KEYS: 2,
  WRITE: 4,
  FLUSH: 8,
  PUBSUB: 16,
  SCRIPTING: 32,
  ADMIN: 64,
  /** No command has this class. It lets the user read every key. */
  BACKUP: 128,
} as const;

export const ALL_COMMANDS = RIGHT.BACKUP - 1;

/** What rules need to know of a row. */
export type Named = Pick<Command<unknown>, 'name' | 'flags' | 'group'> &
  Partial<Pick<Command<unknown>, 'isFast' | 'keyFlags'>>;

/** The command's RIGHT bit. 0: it is *open*, so a user may run it unless a rule names it. */
export function classOf({ flags, group }: Named): number {
  if ((flags & COMMAND.ADMIN) !== 0) return RIGHT.ADMIN;
  if (group === 'pubsub') return RIGHT.PUBSUB;
  if (group === 'scripting') return RIGHT.SCRIPTING;
  const spansKeys = (flags & COMMAND.SPANS_KEYS) !== 0;
  if ((flags & COMMAND.WRITES) !== 0) return spansKeys ? RIGHT.FLUSH : RIGHT.WRITE;
  if ((flags & COMMAND.READS) === 0) return 0;
  return (flags & COMMAND.PAGED) !== 0 ? RIGHT.KEYS : RIGHT.READ;
}

/** The categories that are whole classes. Feature level 4 has only these. */
export const CLASS_CATEGORIES: ReadonlyMap<string, number> = new Map([
  ['read', RIGHT.READ | RIGHT.KEYS],
  ['write', RIGHT.WRITE | RIGHT.FLUSH],
  ['pubsub', RIGHT.PUBSUB],
  ['scripting', RIGHT.SCRIPTING],
  ['admin', RIGHT.ADMIN],
  ['dangerous', RIGHT.KEYS | RIGHT.FLUSH | RIGHT.ADMIN],
  ['backup', RIGHT.BACKUP],
  ['all', ALL_COMMANDS],
]);

/** A rule about one of these reaches only open commands, and a rule about any other none of them. */
export const OPEN_CATEGORIES: readonly string[] = ['connection', 'transaction'];

const words = (text: string): string[] => text.split(' ');

/** The categories of Redis' modules. Stored rules may name them from the capability `json` on, so none can go. */
export const MODULE_CATEGORIES: readonly string[] = ['json', 'bloom', 'search'];

/** The names of the ACL categories, in Redis' order. */
export const CATEGORY_NAMES: readonly string[] = words(
  'keyspace read write set sortedset list hash string bitmap hyperloglog geo stream pubsub admin ' +
    'fast slow blocking dangerous connection transaction scripting backup',
).concat(MODULE_CATEGORIES);

/** The categories that are not called like their group. */
const OF_GROUP: ReadonlyMap<string, string> = new Map([
  ['generic', 'keyspace'],
  ['index', 'keyspace'],
  ['lease', 'keyspace'],
  ['transactions', 'transaction'],
  ['sorted-set', 'sortedset'],
]);

/** Where Redis departs from the group. A name stands for its subcommands too. */
const OF_COMMAND: ReadonlyMap<string, readonly string[]> = new Map<string, readonly string[]>([
  ['memory', []],
  ...words('sort sort_ro').map((name) => [name, words('set sortedset list')] as const),
  ...words('command wait waitaof asking readonly readwrite').map(
    (name) => [name, ['connection']] as const,
  ),
]);

/** No rule gives Redis' choice: HSET is fast, and SET is not. Every other command is slow. */
const FAST: ReadonlySet<string> = new Set(
  words(
    'get mget getdel getex getset setnx strlen append incr decr incrby decrby incrbyfloat ' +
      'delifeq delex getbit bitfield_ro pfadd unlink exists touch type renamenx move swapdb ' +
      'dbsize expire pexpire expireat pexpireat ttl pttl expiretime pexpiretime persist ' +
      'hset hmset hsetnx hget hmget hdel hlen hexists hstrlen hincrby hincrbyfloat hgetdel ' +
      'hexpire hpexpire hexpireat hpexpireat hpersist httl hpttl hexpiretime hpexpiretime ' +
      'hgetex hsetex lpush rpush lpushx rpushx lpop rpop llen sadd srem scard sismember ' +
      'smismember spop smove zadd zincrby zrem zcard zscore zmscore zrank zrevrank zcount ' +
      'zlexcount zpopmin zpopmax bzpopmin bzpopmax xadd xdel xlen xsetid xack xclaim xautoclaim ' +
      'digest increx xdelex xackdel xnack xcfgset xidmprecord ' +
      'publish spublish multi discard watch unwatch ping echo hello auth select quit reset ' +
      'time role lastsave lolwut asking readonly readwrite',
  ),
);

export const isFast = ({ name, isFast: byRow = false }: Named): boolean => byRow || FAST.has(name);

/** `client` for `client|id`. */
export const parentOf = (name: string): string => name.split('|')[0]!;

/** The command's ACL categories, as COMMAND INFO shows them. */
export function categoriesOf(command: Named): string[] {
  const { name, flags, group } = command;
  const own = classOf(command);
  const topics = OF_COMMAND.get(parentOf(name)) ?? [OF_GROUP.get(group) ?? group];
  const others = [
    // INDEX ADD is about keys, but `+@keyspace` must not make an admin.
    ...topics.filter((topic) => own !== RIGHT.ADMIN || OPEN_CATEGORIES.includes(topic)),
    isFast(command) ? 'fast' : 'slow',
    ...((flags & COMMAND.BLOCKS) === 0 ? [] : ['blocking']),
  ];
  return CATEGORY_NAMES.filter((category) => {
    const classes = CLASS_CATEGORIES.get(category);
    return classes === undefined ? others.includes(category) : (classes & own) !== 0;
  });
}

/** Those of its categories whose rules reach the command. */
export function rulingCategories(command: Named): string[] {
  const isOpen = classOf(command) === 0;
  return categoriesOf(command).filter((name) => OPEN_CATEGORIES.includes(name) === isOpen);
}
