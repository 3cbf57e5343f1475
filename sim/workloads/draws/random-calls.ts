/** Draws lists of commands as words, over a few keys in a few databases. */

import { SINCE } from '../../../src/core/capabilities.ts';
import { CONDITION_KIND, encodeCommandList } from '../../../src/core/commands/payload.ts';
import { mayWrite } from '../../check/reference/command-list.ts';
import { bytesOf } from '../../check/reference/commands.ts';
import { ROWS } from '../../check/reference/words/table.ts';
import type { Stream } from '../../world/streams.ts';
import { drawDatabase } from '../replies/checked-keys.ts';
import { BLOOM_CALLS } from './calls/bloom.ts';
import { TYPE_CALLS, type TypeCalls } from './calls/index.ts';
import { JSON_CALLS, JSON_PAYLOADS } from './calls/json.ts';
import { withToken } from './calls/leases.ts';
import { MIXED_CALLS } from './calls/mixed.ts';
import { LARGE_PAYLOADS, SMALL_PAYLOADS, timedPayload } from './calls/payloads.ts';
import { drawScriptCommand, type ScriptMix } from './random-scripts.ts';
import type { TransactionSetting } from './random-transactions.ts';

/** One line for each command. A word in lower case stands for one of its CHOICES. */
const GENERAL_TEMPLATES = [
  'GET key',
  'MGET keys',
  'STRLEN key',
  'GETRANGE key index index',
  'SUBSTR key index index',
  'SET key value',
  'SET key value condition get expiry',
  'SET key value expiry condition condition',
  'SETNX key value',
  'SETEX key seconds value',
  'PSETEX key ms value',
  'GETSET key value',
  'GETEX key expiry',
  'GETDEL key',
  'MSET key value pair',
  'MSETNX key value pair',
  'MSETEX counted-key-pairs condition expiry',
  'SETRANGE key offset value',
  'APPEND key value',
  'INCR key',
  'DECR key',
  'INCRBY key number',
  'DECRBY key number',
  'INCRBYFLOAT key number',
  'INCREX key stepping bounding bounding counter-life',
  'DIGEST key',
  'DELIFEQ key value',
  'DELEX key condition',
  'LCS key key showing showing',
  'SETBIT key bit-offset bit',
  'GETBIT key bit-offset',
  'BITCOUNT key range',
  'BITPOS key bit range',
  'BITOP operation key keys',
  'BITFIELD key field field field',
  'BITFIELD_RO key field',
  'PFADD counter-key many*element',
  'PFADD counter-key many*element',
  'PFCOUNT counter-keys',
  'PFMERGE counter-keys',
  'SETBIT key:p counter-bit bit',
  'DEL keys',
  'UNLINK keys',
  'EXISTS keys',
  'TOUCH keys',
  'TYPE key',
  'RENAME key key',
  'RENAMENX key key',
  'COPY key key copying copying',
  'MOVE key database',
  'DUMP key',
  'DUMP key:any',
  'RESTORE key:any lasting payload REPLACE restoring',
  'RESTORE key unix-ms payload ABSTTL restoring',
  'RESTORE-ASKING key lasting payload restoring restoring',
  'OBJECT ENCODING key',
  'OBJECT REFCOUNT key',
  'OBJECT FREQ key',
  'OBJECT IDLETIME key',
  'MEMORY USAGE key samples',
  'EXPIRE key seconds when when',
  'PEXPIRE key ms when',
  'EXPIREAT key unix-seconds when',
  'PEXPIREAT key unix-ms when',
  'PERSIST key',
  'TTL key',
  'PTTL key',
  'EXPIRETIME key',
  'PEXPIRETIME key',
  'PUBLISH key value',
  'SPUBLISH key value',
  'DBSIZE',
  'KEYS pattern',
  'SCAN cursor scanning scanning',
  'RANGE key-prefix',
  'RANGE key-prefix ranging ranging',
  'RANGE key-prefix ranging ranging ranging ranging',
  'RANGE key-prefix WITHCOUNT ranging ranging',
  'INDEX ADD indexed',
  'INDEX ADD indexed',
  'INDEX REMOVE indexed',
  'INDEX LIST',
  'FLUSHDB flushing',
  'FLUSHALL flushing',
  'SWAPDB swapped swapped',
];

const TYPE_TEMPLATES = TYPE_CALLS.flatMap(({ templates }) => templates);
export const TEMPLATES = [...GENERAL_TEMPLATES, ...TYPE_TEMPLATES];
/** With those that only a favourite draws. */
export const ALL_TEMPLATES = [...TEMPLATES, ...JSON_CALLS.templates, ...BLOOM_CALLS.templates];
/** What also happens to the large collections. */
const ON_LARGE =
  /^(DEL |RENAME|COPY|MOVE|PEXPIRE |GETSET|SET key value$|OBJECT|MEMORY|DUMP|RESTORE )/;
const LARGE_TEMPLATES = [...TYPE_TEMPLATES, ...GENERAL_TEMPLATES.filter((it) => ON_LARGE.test(it))];

/** The favourites of a client that reads ranges, and changes the keys in them. */
export const RANGE_CALLS: Favourite = {
  templates: GENERAL_TEMPLATES.filter((it) => /^(RANGE|SCAN|KEYS|M?SET|DEL|PEXPIRE) /.test(it)),
};

/** They overlap, and cover all, some or none of what RANGE asks for. */
export const INDEXED = ['', '{', '{a}', '{k}', '{a}l', '{k}l'];

const I64_MAX = '9223372036854775807';
const I64_MIN = '-9223372036854775808';

/** Each choice is a template too. Some are invalid. */
const CHOICES: Readonly<Record<string, readonly string[]>> = {
  keys: ['key', 'key key', 'key key key'],
  pair: ['', 'key value', 'key value', 'key value', 'key'],
  'counted-key-pairs': ['1 key value', '2 key value key value', '2 key value key value', '0 ? ?'],
  'counter-key': ['key:p', 'key:p', 'key'],
  'counter-keys': ['counter-key', 'counter-key counter-key', 'key:p key:p key'],
  // In the estimate's flag, and in the runs.
  'counter-bit': ['120', '129', '135', '150'],
  // Database 0 has the keys of other clients.
  swapped: ['1', '1', '1', '15', '15', '15', '2', '16', '?'],
  // Three of the long ones fill the smallest budget for results.
  value: ['number', 'number', 'empty', 'b', 'bb', 'B\r\n\xff', 'c'.repeat(45), 'd'.repeat(1_400)],
  number: ['0', '1', '7', '-3', '0.1', '2.5e3', 'inf', I64_MAX, I64_MIN],
  index: ['0', '1', '2', '5', '-1', '-2', '-6', I64_MAX, '?'],
  offset: ['0', '1', '4', '-1', '8388608000', '?'],
  showing: ['', 'LEN', 'IDX', 'IDX', 'WITHMATCHLEN', 'MINMATCHLEN index', 'MINMATCHLEN'],
  bit: ['0', '0', '1', '1', '2'],
  'bit-offset': ['0', '1', '7', '13', '100', '-1', '4294967296', '?'],
  range: ['', 'index', 'index index', 'index index BIT', 'index index Byte', 'index index ?'],
  operation: ['AND', 'OR', 'Xor', 'NOT', 'DIFF', 'Diff1', 'ANDOR', 'ONE', '?'],
  field: ['', 'GET place', 'SET place whole', 'INCRBY place whole', 'OVERFLOW overflow'],
  place: ['u1 0', 'i5 3', 'u8 #1', 'i8 #2', 'i64 9', 'u63 #1', 'u64 0', 'i3 bit-offset'],
  whole: ['1', '-3', '200', '-200', I64_MAX, I64_MIN, 'number'],
  overflow: ['WRAP', 'SAT', 'SAT', 'FAIL', 'FAIL', '?'],
  seconds: ['1', '1', '2', '3', '0', '-1', I64_MAX, '?'],
  ms: ['1', '20', '100', '400', '1400', '3000', '0', '-5', '9007199254740993'],
  expiry: ['', 'EX seconds', 'PX ms', 'Px ms', 'EXAT unix-seconds', 'PXAT unix-ms', 'keeping'],
  keeping: ['KEEPTTL', 'PERSIST'],
  condition: ['', '', '', 'NX', 'XX', 'IFEQ value', 'IFNE value', 'by-digest'],
  // That is the digest of the empty value.
  'by-digest': ['IFDEQ 2D06800538D394C2', 'IFDNE 2d06800538d394c2', 'IFDNE 1'],
  stepping: ['', 'BYINT number', 'BYFLOAT number'],
  bounding: ['', '', 'LBOUND number', 'UBOUND number', 'UBOUND 1 SATURATE', 'SATURATE'],
  'counter-life': ['', '', 'PX ms', 'EX seconds ENX', 'PXAT unix-ms', 'PERSIST', 'ENX'],
  get: ['', 'GET'],
  when: ['', '', '', '', 'NX', 'XX', 'GT', 'LT', 'Lt', '?'],
  database: ['0', '0', '1', '1', '15', '16', '-1', '?'],
  copying: ['', 'REPLACE', 'DB database'],
  lasting: ['0', '0', 'ms'],
  restoring: ['', '', '', 'Replace', 'IDLETIME index', 'FREQ index', 'FREQ'],
  samples: ['', '', 'SAMPLES number', '?'],
  pattern: ['*1', '*[0-2]', '{*}?', '\\{a}l*', '\\{k}l*'],
  ranging: [
    '',
    'REV',
    'Rev',
    'KEYSONLY',
    'LIMIT index',
    'LIMIT 2',
    'bound key',
    'bound key:l',
    '?',
  ],
  bound: ['FROM', 'AFTER', 'TO', 'Before'],
  cursor: ['0', '0', '4503599627370496', '?'],
  scanning: ['', 'COUNT number', 'MATCH pattern', 'TYPE STRING', 'TYPE LIST'],
  flushing: ['', '', 'ASYNC', '?'],
  ...JSON_CALLS.choices,
  ...Object.assign({}, ...TYPE_CALLS.map(({ choices }) => choices)),
  ...BLOOM_CALLS.choices,
  ...MIXED_CALLS.choices,
};

const KEYS = 5;
const KEYS_PER_TYPE = 2;
/** How often a command gets a key that was meant for another type, and how often the large keys. */
const OTHER_KEY_PERMILLE = 80;
const LARGE_PERMILLE = 150;
const GROWING = { largePermille: 800, addingPermille: 400, counts: [1, 3, 40, 100, 140] };
const ADDING = /^(HSET|[LR]PUSH|SADD|ZADD|XADD) .*many\*/;
const MANY = [1, 2, 3, 40, 140];
const TIMES_MS = [-5, 0, 20, 400, 1_400, 3_000];
/** Between entries these count from a time that no checker knows. So only writes have them. */
const TIMED = /^(H?P?TTL |LEASE INFO|XINFO (CONSUMERS|IDLE)|XPENDING .* idle)/;
const FAVOURITE_PERMILLE = 700;
const FLUSH_PERMILLE = 250;

export type Favourite = Pick<TypeCalls, 'templates'>;

/** The types whose collections can grow large. */
export const GROWING_CALLS = TYPE_CALLS.filter((it) => it.templates.some((t) => ADDING.test(t)));

export interface CallSetting extends Pick<TransactionSetting, 'prefix' | 'wall'> {
  /** The revisions that the client has last seen, by `nameOf`. */
  readonly revisions: ReadonlyMap<string, number>;
  /** Whether it may flush database 0, which holds the keys of other clients. */
  readonly mayFlush: boolean;
  /** With several groups, a node refuses the commands on all keys. */
  readonly isOneGroup: boolean;
  readonly scripts: ScriptMix;
  /** The database of most commands. Without it, each call draws one. */
  readonly database?: number;
  /** The command is on the large collections. */
  readonly isLarge?: boolean;
  readonly isInScript?: boolean;
  /** Only scripts call commands above this feature level, since a node would refuse the request. */
  readonly level?: number;
  /** The type of most commands. Consumer groups, for one, need many commands on the same key. */
  readonly favourite?: Favourite | null;
  /** Most commands are on the large collections, and many add to them. */
  readonly isGrowing?: boolean;
  /** With 1, the commands on a type all meet in one key. */
  readonly keysPerType?: number;
  /** These replace the usual choices of the same words. */
  readonly choices?: TypeCalls['choices'];
}

interface Condition {
  readonly database: number;
  readonly key: string;
  /** Null: the key is only observed. */
  readonly revision: number | null;
}

interface Command {
  readonly database: number;
  readonly protocol: 2 | 3;
  readonly words: readonly string[];
}

export interface DrawnCall {
  readonly conditions: Condition[];
  readonly commands: Command[];
}

export const nameOf = (database: number, key: string): string => `${database} ${key}`;

const READS = new Set(
  ALL_TEMPLATES.filter((template) => {
    const words = [...template.split(' '), ...Array<string>(8).fill('')];
    const isWrite = words.some((_, last) => mayWrite(words.slice(0, last + 1)));
    return !isWrite && !TIMED.test(template);
  }),
);

export function drawCall(stream: Stream, setting: CallSetting, isWrite: boolean): DrawnCall {
  const usual = setting.database ?? (setting.isGrowing ? 0 : drawDatabase(stream));
  const conditions = Array.from({ length: stream.pick([0, 0, 0, 1, 2]) }, () => {
    const [key] = expand(stream, setting, 'key') as [string];
    const revision = stream.permille(300) ? null : (setting.revisions.get(nameOf(usual, key)) ?? 0);
    return { database: usual, key, revision };
  });
  const largePermille = setting.isGrowing ? GROWING.largePermille : LARGE_PERMILLE;
  const commands = Array.from({ length: stream.pick([1, 1, 2, 3, 6]) }, (): Command => {
    const database = stream.permille(750) ? usual : drawDatabase(stream);
    const command = (own: CallSetting): string[] => {
      let template: string;
      const isFavoured = own.favourite && stream.permille(FAVOURITE_PERMILLE);
      const all = own.isLarge ? LARGE_TEMPLATES : TEMPLATES;
      const isAdding = isWrite && own.isGrowing && stream.permille(GROWING.addingPermille);
      const some = isFavoured ? own.favourite.templates : all;
      do template = stream.pick(isAdding ? some.filter((it) => ADDING.test(it)) : some);
      while (!(isWrite || READS.has(template)) || !isAllowed(stream, own, template, database));
      return withToken(setting.revisions, database, expand(stream, own, template));
    };
    const words = stream.permille(setting.scripts.permille)
      ? drawScriptCommand(stream, {
          hasRunaways: setting.scripts.hasRunaways,
          isWrite,
          hasFunctions: (setting.level ?? SINCE.functions) >= SINCE.functions,
          mayChangeLibraries: setting.isOneGroup,
          expand: (template) => expand(stream, setting, template),
          command: () => command({ ...insideScript(stream, setting), isInScript: true }),
        })
      : command({ ...setting, isLarge: stream.permille(largePermille) });
    return { database, protocol: stream.pick([2, 3]), words };
  });
  if (isWrite && !commands.some(({ words }) => mayWrite(words))) {
    commands.push({
      database: usual,
      protocol: 2,
      words: expand(stream, setting, 'SET key value'),
    });
  }
  return { conditions, commands };
}

/** With several groups, a script's command sometimes reaches for another one. Apply refuses that. */
function insideScript(stream: Stream, setting: CallSetting): CallSetting {
  if (setting.isOneGroup || !stream.permille(300)) return setting;
  return { ...setting, prefix: stream.pick(['{a}', '{b}', '{c}']), isOneGroup: true };
}

function isAllowed(stream: Stream, setting: CallSetting, template: string, database: number) {
  const [name, second] = template.split(' ');
  const level = (ROWS.get(name!) ?? ROWS.get(`${name} ${second}`))?.level ?? 0;
  if (!setting.isInScript && level > (setting.level ?? level)) return false;
  if (/[ -]key/.test(template)) return true;
  if (setting.isInScript && template.startsWith('INDEX')) return false;
  if (!setting.isOneGroup || !template.startsWith('FLUSH')) return setting.isOneGroup;
  const sparesOthers = template.startsWith('FLUSHDB') && database > 0;
  return (setting.mayFlush || sparesOthers) && stream.permille(FLUSH_PERMILLE);
}

/** `wanted` is the letter of a type, or empty. */
function drawKey(stream: Stream, setting: CallSetting, wanted: string): string {
  const { prefix, isLarge, keysPerType = KEYS_PER_TYPE } = setting;
  const isOther = stream.permille(OTHER_KEY_PERMILLE);
  if (!isLarge && (wanted === '') !== isOther) return `${prefix}${stream.below(KEYS)}`;
  const letter = wanted === '' || isOther ? stream.pick(TYPE_CALLS).letter : wanted;
  return `${prefix}${isLarge ? 'large-' : ''}${letter}${stream.below(keysPerType)}`;
}

export function expand(stream: Stream, setting: CallSetting, template: string): string[] {
  return template.split(' ').flatMap((word) => {
    if (word === '') return [];
    if (word === 'empty') return [''];
    if (word === 'payload') return [stream.pick(setting.isLarge ? LARGE_PAYLOADS : SMALL_PAYLOADS)];
    if (word === 'json-payload') return [stream.pick(JSON_PAYLOADS)];
    if (word === 'json-long' && setting.isInScript) return ['""'];
    if (word === 'timed-payload') {
      const time = Math.max(1, setting.wall + stream.pick(TIMES_MS));
      return [timedPayload([null, ...Array<number>(stream.pick([0, 1, 7])).fill(time)])];
    }
    if (word === 'key:any') return [drawKey(stream, setting, stream.pick(TYPE_CALLS).letter)];
    if (word === 'key' || word.startsWith('key:')) return [drawKey(stream, setting, word.slice(4))];
    if (word === 'key-prefix') return [setting.prefix + stream.pick(['', '', '', 'l', '1'])];
    if (word === 'key-pattern') return [setting.prefix + stream.pick(['*', '*', 'h*->1', '*->'])];
    if (word === 'indexed') return [stream.pick(INDEXED)];
    if (word === 'serial') return [`${stream.below(setting.isLarge ? 400 : 8)}`];
    if (word.startsWith('many*')) {
      const counts = setting.isGrowing ? GROWING.counts : MANY;
      const length = setting.isLarge ? stream.pick(counts) : 1 + stream.below(3);
      return Array.from({ length }, () => expand(stream, setting, word.slice(5))).flat();
    }
    if (word.startsWith('counted*')) {
      const words = expand(stream, setting, word.replace('counted', 'many'));
      return [`${words.length}`, ...words];
    }
    if (word === 'unix-ms') return [`${setting.wall + stream.pick(TIMES_MS)}`];
    if (word === 'unix-seconds') return [`${Math.floor(setting.wall / 1_000) + stream.below(4)}`];
    const choices = setting.choices?.[word] ?? CHOICES[word];
    return choices === undefined ? [word] : expand(stream, setting, stream.pick(choices));
  });
}

/** A node adds the `rights`, so a client sends none. */
export const encodeCall = ({ commands, conditions }: DrawnCall, rights = ''): Uint8Array =>
  encodeCommandList(
    commands,
    conditions.map(({ database, key, revision }) => {
      const kind = revision === null ? CONDITION_KIND.OBSERVED : CONDITION_KIND.REVISION;
      return { database, kind, revision: revision ?? 0, key: bytesOf(key) };
    }),
    rights,
  );
