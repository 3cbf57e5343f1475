/**
 * A load for each row of the table of commands.
 *
 * 1. By default its request is the row's syntax without the options, and its data is that of the row's
 *    group. So a new command joins by itself if `requests.ts` knows its placeholders.
 * 2. `SPECIAL` has the loads for which that would fail, or would do no work.
 * 3. `LEFT_OUT` has the commands without a load. loads.test.ts demands one for every other command.
 */
import { COMMAND, type Command, isInternal } from '../../src/core/commands/row.ts';
import { type Argument, argumentsOf } from '../../src/core/protocol/resp/syntax.ts';
import { COMMANDS } from '../../src/core/protocol/resp/table.ts';
import { DATA, type DataName } from './data.ts';

export interface Load {
  /** The name of its row. */
  readonly name: string;
  /** Placeholders are in lower case. A part in parentheses repeats, and `;` separates commands. */
  readonly template: string;
  readonly data: DataName;
  /** How many requests a key can take before the data must be written again. */
  readonly visitsMax: number;
  readonly writes: boolean;
  /** The requests that a connection sends at a time. */
  readonly pipeline: number;
}

/** The second column says why. Commands for admins, and those that only nodes and tools send, are left out too. */
// biome-ignore format: a table
const LEFT_OUT: readonly (readonly [RegExp, string])[] = [
  [/^(quit|reset|auth|hello|client\|(reply|tracking|caching)|changes\|.*)$/, 'It ends or changes the connection.'],
  [/^(exec|discard|unwatch|[ps]?unsubscribe)$/, 'It is part of the load of the command that it ends.'],
  [/^(flushdb|flushall|swapdb|script\|(flush|kill)|function\|(load|delete|flush|restore|kill))$/, 'Operators send it once.'],
  [/^ft\.(create|alter|dropindex|alias.*|synupdate|cursor\|.*)$/, 'It changes an index, or needs an open cursor.'],
  [/^ft\.hybrid$/, 'It needs an index with vectors.'],
  [/^(cluster|sentinel|readonly$|readwrite$|waitaof$|member\|)/, 'Its reply describes a cluster, which one Valkey is not.'],
  [/^object\|(freq|idletime)$/, 'It needs a policy of eviction.'],
];

const PIPELINE = 16;
/** A pop takes one element, and a small collection has five that all keys share. */
const VISITS_OF_POPS = 4;
const ONCE = { visitsMax: 1 };
/** Valkey logs nothing for a request that changes nothing, so such a load must not repeat its requests. */
const CHANGES_ONCE = { visitsMax: VISITS_OF_POPS };
const AREA = '20 KM ASC COUNT 10';

type Special = readonly [names: string, rest: string | null, more?: Partial<Load>];

/** The second column replaces the syntax after the command's name. */
// biome-ignore format: a table
const SPECIAL: readonly Special[] = [
  ['getdel delex', null, ONCE],
  ['delifeq', 'key text', ONCE],
  ['set getset', 'key text'],
  ['setnx', 'key text', { data: 'none', ...ONCE }],
  ['setex psetex', 'key seconds text'],
  ['mset', '(key text)'],
  ['msetnx', '(key text)', { data: 'none', ...ONCE }],
  ['msetex', 'numkeys (key text) EX seconds'],
  ['getex', 'key EX seconds', { visitsMax: Number.POSITIVE_INFINITY }],
  ['incr decr incrby decrby increx', null, { data: 'number' }],
  ['incrbyfloat', 'key 0.1', { data: 'number' }],
  ['lcs', 'key other-key', { data: 'short string' }],
  ['setbit', 'key offset 1', CHANGES_ONCE],
  ['bitpos', 'key 1'],
  ['bitfield', 'key INCRBY u8 offset 1'],
  ['bitfield_ro', 'key GET u8 offset'],
  ['pfadd', 'key (new-element)', CHANGES_ONCE],
  ['pfcount', 'key'],
  ['pfmerge', 'destkey (key)'],
  ['del unlink rename renamenx copy persist', null, ONCE],
  ['move', 'key 1', ONCE],
  ['scan', '0 COUNT 100'],
  ['keys', 'key:*01'],
  ['restore restore-asking', 'destination 0 last-reply REPLACE', { data: 'dump' }],
  ['sort sort_ro', null, { data: 'numbers' }],
  ['hsetnx', 'key new-element value', CHANGES_ONCE],
  ['hincrbyfloat', 'key field 0.1'],
  ['hpersist httl hpttl hexpiretime hpexpiretime', null, { data: 'expiring fields' }],
  ['hgetex', 'key EX seconds FIELDS numfields (field)'],
  ['hsetex', 'key EX seconds FIELDS numfields (field value)'],
  ['ltrim', 'key 1 -2'],
  ['linsert', 'key BEFORE element new-element', CHANGES_ONCE],
  ['lrem', 'key 1 element'],
  ['sadd bf.madd', 'key (new-element)', CHANGES_ONCE],
  ['bf.add', 'key new-element', CHANGES_ONCE],
  ['zadd', null, CHANGES_ONCE],
  ['zrange', 'key start stop WITHSCORES'],
  ['zrangebylex zlexcount', 'key - +', { data: 'equal scores' }],
  ['zrevrangebylex', 'key + -', { data: 'equal scores' }],
  ['zremrangebylex', 'key - middle-name', { data: 'equal scores', ...ONCE }],
  ['zremrangebyrank', 'key 0 middle-rank', ONCE],
  ['zremrangebyscore', 'key -inf middle-score', ONCE],
  ['geoadd', null, CHANGES_ONCE],
  ['geopos geohash', 'key (member)'],
  ['geodist', 'key member other-element'],
  ['geosearch', `key FROMMEMBER member BYRADIUS ${AREA}`],
  ['geosearchstore', `destination key FROMMEMBER member BYRADIUS ${AREA}`],
  ['georadius georadius_ro', `key longitude latitude ${AREA}`],
  ['georadiusbymember georadiusbymember_ro', `key member ${AREA}`],
  ['xtrim', 'key MAXLEN middle-rank', ONCE],
  ['xrange', 'key - +'],
  ['xrevrange', 'key + -'],
  ['xsetid', 'key 9999-1'],
  ['xread', 'STREAMS key 0'],
  ['xreadgroup', 'GROUP group consumer COUNT count STREAMS key >'],
  ['xgroup|create', 'key new-element $', ONCE],
  ['xgroup|createconsumer', 'key group new-element', ONCE],
  ['xgroup|destroy xgroup|delconsumer', null, { data: 'pending', ...ONCE }],
  ['xack xackdel xnack xpending xinfo|groups xinfo|consumers xinfo|idle', null, { data: 'pending' }],
  ['xclaim', 'key group OTHER 0 (id)', { data: 'pending' }],
  ['xautoclaim', 'key group OTHER 0 0 COUNT count', { data: 'pending' }],
  ['xcfgset', 'key IDMP-MAXSIZE 100'],
  ['xidmprecord', 'key PRODUCER element id', CHANGES_ONCE],
  ['json.set', 'key $ document'],
  ['json.mset', 'key $.customer.visits 2 other-key $.customer.visits 3'],
  ['json.merge', 'key $.customer {"visits":2}'],
  ['json.mget', '(key) $.customer.name'],
  ['json.del json.forget json.clear', 'key $.customer', ONCE],
  ['json.numincrby json.nummultby json.numpowby', 'key $.customer.visits 1'],
  ['json.toggle', 'key $.customer.isKnown'],
  ['json.strappend', 'key $.customer.name "a"', CHANGES_ONCE],
  ['json.strlen', 'key $.customer.name'],
  ['json.arrappend', 'key $.numbers 1', CHANGES_ONCE],
  ['json.arrinsert', 'key $.numbers 0 1', CHANGES_ONCE],
  ['json.arrindex', 'key $.numbers middle-rank'],
  ['json.arrlen json.arrpop', 'key $.numbers'],
  ['json.arrtrim', 'key $.numbers 1 -2'],
  ['bf.reserve', 'key 0.01 capacity', { data: 'none', ...ONCE }],
  ['bf.scandump', 'key 1'],
  ['bf.loadchunk', 'destination 1 last-reply', { data: 'bloom head', ...ONCE }],
  ['lease|grant', null, { data: 'none', ...ONCE }],
  ['lease|revoke', null, ONCE],
  ['lease|attach', 'key token 1 destination'],
  ['range', 'key: FROM key LIMIT 10'],
  ['ft.search', 'search-index query'],
  ['ft.aggregate', 'search-index query GROUPBY 1 @kind REDUCE COUNT 0'],
  ['ft.profile', 'search-index SEARCH QUERY query'],
  ['ft.syndump', 'search-index'],
  ['ft.info', 'search-index'],
  ['ft.tagvals', 'search-index attribute'],
  ['publish spublish', 'channel text', { data: 'string' }],
  ['subscribe', 'channel ; UNSUBSCRIBE channel'],
  ['psubscribe', 'channel ; PUNSUBSCRIBE channel'],
  ['ssubscribe', 'channel ; SUNSUBSCRIBE channel'],
  ['eval eval_ro', 'script 1 key count'],
  ['evalsha evalsha_ro', 'sha1 1 key count'],
  ['fcall fcall_ro', 'function 1 key count'],
  ['multi', '; INCR key ; EXPIRE key seconds ; EXEC', { data: 'number', writes: true }],
  ['watch', 'key ; UNWATCH', { data: 'number', pipeline: 1 }],
  ['select', '0'],
  ['wait', '0 0'],
  ['client|getname', '', { template: 'CLIENT SETNAME name ; CLIENT GETNAME' }],
  ['command|info command|docs', 'GET'],
  ['command|getkeys command|getkeysandflags', 'GET key'],
];

function wordsOf({ type, name, token, parts, isOptional, isMultiple }: Argument): string[] {
  if (isOptional) return [];
  const chosen = type === 'oneof' ? parts.slice(0, 1) : parts;
  const own = type === 'pure-token' ? [] : parts.length > 0 ? chosen.flatMap(wordsOf) : [name];
  const all = token === null ? own : [token, ...own];
  return isMultiple ? [`(${all.join(' ')})`] : all;
}

function loadOf({ name, syntax, group, flags }: Command<unknown>): Load {
  const [, rest, more] = SPECIAL.find(([names]) => names.split(' ').includes(name)) ?? [];
  const words = rest ?? argumentsOf(syntax).flatMap(wordsOf).join(' ');
  const ofGroup = group === 'generic' ? 'expiring key' : group;
  return {
    name,
    template: `${name.toUpperCase().replace('|', ' ')} ${words}`.trimEnd(),
    data: ofGroup in DATA ? (ofGroup as DataName) : 'none',
    visitsMax: (flags & COMMAND.FREES) === 0 ? Number.POSITIVE_INFINITY : VISITS_OF_POPS,
    writes: (flags & COMMAND.WRITES) !== 0,
    // A program waits for the reply of a blocking command, and for a subscription.
    pipeline:
      ((flags & COMMAND.BLOCKS) !== 0 && !name.startsWith('xread')) || name.endsWith('subscribe')
        ? 1
        : PIPELINE,
    ...more,
  };
}

const isLeftOut = (row: Command<unknown>): boolean =>
  isInternal(row) ||
  (row.flags & COMMAND.ADMIN) !== 0 ||
  LEFT_OUT.some(([it]) => it.test(row.name));

export const LOADS: readonly Load[] = COMMANDS.filter((row) => !isLeftOut(row)).map(loadOf);

export const SPECIAL_NAMES: readonly string[] = SPECIAL.flatMap(([names]) => names.split(' '));
