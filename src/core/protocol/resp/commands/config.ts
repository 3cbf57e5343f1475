/**
 * CONFIG, for Redis' settings that programs read or set. A change lasts until the node stops, except
 * for the keyspace notifications and the settings of eviction, which the store keeps.
 */

import { Glob } from '../../../../base/glob.ts';
import { encodeUtf8 } from '../../../../base/text.ts';
import { Arguments, latin1Bytes } from '../../../commands/arguments.ts';
import { spanOf } from '../../../commands/collections/collection.ts';
import { classesText, readClasses } from '../../../commands/events.ts';
import { changeIn, EVICTION_SETTINGS } from '../../../commands/eviction.ts';
import { error, NEXT_REPLY, OK, SYNTAX_ERROR } from '../../../commands/replies.ts';
import { LOCAL, NO_KEY } from '../../../commands/row.ts';
import { storeCommand } from '../../../commands/table.ts';
import { NAMED_SETTINGS, type NamedChange, type NamedKey } from '../../../named-settings.ts';
import { plainText } from '../../../setting-kinds.ts';
import { COMMANDS_LEVEL, LEVEL_5 } from '../../../settings.ts';
import { VALUE_BYTES_MAX } from '../../../types.ts';
import { SLOW_ENTRIES_MAX } from '../activity/slow-log.ts';
import { ADMIN, type Answer, inOrder, localCommands, SECRET } from '../local.ts';
import type { Call } from '../state.ts';
import { totalsOf } from './info.ts';

type Change = (call: Call) => void;

interface Setting {
  get(call: Call): string;
  /** The command that reads it from the store, if it can be sent now. */
  question?(call: Call): readonly string[] | null;
  /** The change that the word asks for, or why it is refused. */
  parse(args: Arguments, word: number, call: Call): Change | string;
}

const ERROR_MARK = 0x2d;
const I64_MAX = 2n ** 63n - 1n;
const I32_MAX = 2n ** 31n - 1n;
const UNITS: Readonly<Record<string, bigint>> = {
  '': 1n,
  b: 1n,
  k: 1000n,
  kb: 1024n,
  m: 1000n ** 2n,
  mb: 1024n ** 2n,
  g: 1000n ** 3n,
  gb: 1024n ** 3n,
};

/** It accepts only the value that it has. */
const fixed = (get: Setting['get']): Setting => ({
  get,
  parse: (args, word, call) =>
    args.is(word, get(call).toUpperCase()) ? () => {} : "can't set immutable config",
});

type Store = Pick<Setting, 'get'> & { set(call: Call, value: bigint): void };

const integer = (min: bigint, max: bigint, { get, set }: Store): Setting => ({
  get,
  parse(args, word) {
    const value = args.bigint(word);
    if (value === null) return "argument couldn't be parsed into an integer";
    if (value < min || value > max) return `argument must be between ${min} and ${max} inclusive`;
    return (call) => set(call, value);
  },
});

const NO_SIZE = 'argument must be a memory value';

function sizeIn(args: Arguments, word: number): bigint | null {
  const [, digits, unit] = /^(\d{1,19})([kmg]?b?)$/i.exec(args.quoted(word)) ?? [];
  return digits === undefined ? null : BigInt(digits) * UNITS[unit!.toLowerCase()]!;
}

const bytes = ({ get, set }: Store): Setting => ({
  get,
  parse(args, word) {
    const size = sizeIn(args, word);
    return size === null ? NO_SIZE : (call) => set(call, size);
  },
});

/** It has no effect. GET returns what SET stored, because tools restore the value that they read. */
function ignored(name: string, initial: number, kind: (store: Store) => Setting) {
  const setting = kind({
    get: ({ ignoredSettings }) => `${ignoredSettings.get(name) ?? initial}`,
    set: ({ ignoredSettings }, value) => ignoredSettings.set(name, value),
  });
  const hasOldName = name.includes('listpack') && !name.startsWith('set-');
  const names = hasOldName ? [name, name.replace('listpack', 'ziplist')] : [name];
  return names.map((one) => [one, setting] as const);
}

const count = (store: Store): Setting => integer(0n, I64_MAX, store);

const CONSTANTS = {
  appendonly: 'yes',
  databases: '16',
  'proto-max-bulk-len': `${VALUE_BYTES_MAX}`,
  'replica-read-only': 'yes',
  save: '',
  timeout: '0',
};

const NOTIFY = 'notify-keyspace-events';

const STARTING = 'the cluster is starting. Try again';

const hasCatalog = (call: Call): boolean =>
  call.mayAskStore && call.server.level() >= COMMANDS_LEVEL;

function askCatalog({ list }: Call, ...words: string[]): void {
  const args = Arguments.of(words.map(encodeUtf8));
  list.add(args, storeCommand(args)!.flags, 0, false);
}

const NOTIFICATIONS: Setting = {
  get: ({ server }) => classesText(server.watching.notifications()),
  question: (call) => (hasCatalog(call) ? ['NOTIFICATIONS', 'GET'] : null),
  parse(args, word, call) {
    const classes = readClasses(args.view(word));
    if (typeof classes === 'string') return classes;
    if (hasCatalog(call)) {
      if (call.gate.isSeeding) return STARTING;
      askCatalog(call, 'NOTIFICATIONS', 'SET', classesText(classes));
    } else if (classes !== call.server.watching.notifications()) {
      return call.mayAskStore ? 'it needs feature level 4' : 'use NOTIFICATIONS SET here';
    }
    return () => {};
  },
};

const hasEviction = (call: Call): boolean => call.mayAskStore && call.server.level() >= LEVEL_5;

/** The store takes `maxmemory` in plain bytes. */
function maxMemoryIn(args: Arguments, word: number, { server }: Call): NamedChange | string {
  const size = sizeIn(args, word);
  if (size === null) return NO_SIZE;
  const { quotaBytes } = server.status();
  if (size <= quotaBytes) return { name: 'maxmemory', value: Number(size) };
  return `argument must be at most the cluster's quota of ${quotaBytes} bytes. Raise that first`;
}

function evictionSetting(key: NamedKey): readonly [string, Setting] {
  const { name } = NAMED_SETTINGS[key];
  const get: Setting['get'] = ({ server }) => plainText(server.directory.named()[key]);
  const parse: Setting['parse'] = (args, word, call) => {
    if (call.server.level() < LEVEL_5) return fixed(get).parse(args, word, call);
    const change = key === 'maxmemory' ? maxMemoryIn(args, word, call) : changeIn(key, args, word);
    if (typeof change === 'string') return change;
    const text = plainText(change.value);
    if (!call.mayAskStore) return text === get(call) ? () => {} : 'use EVICTION SET here';
    if (call.gate.isSeeding) return STARTING;
    askCatalog(call, 'EVICTION', 'SET', name, text);
    return () => {};
  };
  const question = (call: Call) => (hasEviction(call) ? ['EVICTION', 'GET', name] : null);
  return [name, { get, parse, question }];
}

/** They came with LATENCY, at feature level 5. */
const LATENCY_SETTINGS: Readonly<Record<string, Setting>> = {
  'latency-monitor-threshold': count({
    get: ({ activity }) => `${activity.counts.latency.thresholdMs}`,
    set({ activity }, value) {
      activity.counts.latency.thresholdMs = Math.min(Number(value), Number.MAX_SAFE_INTEGER);
    },
  }),
  'latency-tracking': {
    get: ({ activity }) => (activity.counts.latency.isTracking ? 'yes' : 'no'),
    parse(args, word) {
      const answer = args.oneOf(word, ['YES', 'NO']);
      if (answer === null) return "argument must be 'yes' or 'no'";
      return ({ activity }) => {
        activity.clients.updateCounts();
        activity.counts.latency.isTracking = answer === 'YES';
      };
    },
  },
};

const AT_LEVEL_5 = [...Object.keys(LATENCY_SETTINGS), 'maxmemory-prefixes', 'maxmemory-databases'];

const isOffered = ({ server }: Call, name: string): boolean =>
  !AT_LEVEL_5.includes(name) || server.offeredLevel() >= LEVEL_5;

const SETTINGS: ReadonlyMap<string, Setting> = new Map([
  ...Object.entries(LATENCY_SETTINGS),
  [NOTIFY, NOTIFICATIONS],
  ...EVICTION_SETTINGS.map(evictionSetting),
  ...Object.entries(CONSTANTS).map(([name, value]) => [name, fixed(() => value)] as const),
  ['maxclients', fixed(({ server }) => `${server.status().connectionsMax}`)],
  [
    'slowlog-log-slower-than',
    integer(-1n, I64_MAX, {
      get: ({ activity }) => `${activity.slowLog.thresholdMicros}`,
      set({ activity }, value) {
        activity.slowLog.thresholdMicros = Math.min(Number(value), Number.MAX_SAFE_INTEGER);
        activity.refresh();
      },
    }),
  ],
  [
    'slowlog-max-len',
    count({
      get: ({ activity }) => `${activity.slowLog.entriesMax}`,
      set({ activity }, value) {
        activity.slowLog.entriesMax = Math.min(Number(value), SLOW_ENTRIES_MAX);
      },
    }),
  ],
  ...ignored('hash-max-listpack-entries', 512, count),
  ...ignored('hash-max-listpack-value', 64, bytes),
  ...ignored('hll-sparse-max-bytes', 3000, bytes),
  ...ignored('list-compress-depth', 0, (store) => integer(0n, I32_MAX, store)),
  ...ignored('list-max-listpack-size', -2, (store) => integer(-I32_MAX - 1n, I32_MAX, store)),
  ...ignored('set-max-intset-entries', 512, count),
  ...ignored('set-max-listpack-entries', 128, count),
  ...ignored('set-max-listpack-value', 64, count),
  ...ignored('stream-node-max-bytes', 4096, bytes),
  ...ignored('stream-node-max-entries', 100, count),
  ...ignored('zset-max-listpack-entries', 128, count),
  ...ignored('zset-max-listpack-value', 64, bytes),
]);

const NAMES = [...SETTINGS.keys()].map((name) => ({ name, text: latin1Bytes(name) }));

const get: Answer = (call) => {
  const { args } = call;
  const found = new Map<string, readonly [name: string, setting: Setting]>();
  const named = new Set<string>();
  for (let word = 2; word < args.count; word++) {
    const typed = args.quoted(word);
    const pattern = typed.toLowerCase();
    named.add(pattern);
    const glob = new Glob(latin1Bytes(pattern));
    for (const { name, text } of NAMES) {
      if (!glob.matches(text, 0, text.length) || found.has(name) || !isOffered(call, name))
        continue;
      found.set(name, [pattern === name ? typed : name, SETTINGS.get(name)!]);
    }
  }
  const asked = new Set<Setting>();
  for (const [name, [, setting]] of found) {
    // A pattern is answered from this replica, so that it needs no leader.
    const question = named.has(name) ? (setting.question?.(call) ?? null) : null;
    if (question === null) continue;
    askCatalog(call, ...question);
    asked.add(setting);
  }
  return (out, rows) => {
    out.map(found.size);
    for (const [name, setting] of found.values()) {
      out.string(name);
      if (asked.has(setting)) NEXT_REPLY(out, rows);
      else out.span(spanOf(encodeUtf8(setting.get(call))));
    }
  };
};

/** Changes all settings or none. */
const set: Answer = (call) => {
  const { args } = call;
  if (args.count % 2 === 1) return SYNTAX_ERROR;
  const changes = new Map<Setting, Change>();
  for (let word = 2; word < args.count; word += 2) {
    const name = args.quoted(word);
    const setting = SETTINGS.get(name.toLowerCase());
    if (setting === undefined || !isOffered(call, name.toLowerCase())) {
      call.list.clear();
      return error(`ERR Unknown option or number of arguments for CONFIG SET - '${name}'`);
    }
    const change = changes.has(setting)
      ? 'duplicate parameter'
      : setting.parse(args, word + 1, call);
    if (typeof change === 'string') {
      call.list.clear();
      return error(`ERR CONFIG SET failed (possibly related to argument '${name}') - ${change}`);
    }
    changes.set(setting, change);
  }
  const asked = call.list.commands;
  return inOrder(call, (out, rows) => {
    for (let left = asked; left > 0; left--) {
      if (rows.source[rows.at] === ERROR_MARK) return NEXT_REPLY(out, rows);
      rows.skipReply();
    }
    for (const change of changes.values()) change(call);
    OK(out, rows);
  });
};

const resetstat: Answer = (call) =>
  inOrder(call, (out, rows) => {
    call.activity.clients.updateCounts();
    call.activity.counts.reset(totalsOf(call.server.status()));
    OK(out, rows);
  });

// biome-ignore format: a table
export const CONFIG_COMMANDS = localCommands('server', [
  ['CONFIG|GET pattern [pattern ...]', -3, LOCAL | ADMIN, NO_KEY, get,
    'Returns the settings that programs ask for'],
  ['CONFIG|SET setting value [setting value ...]', -4, LOCAL | ADMIN | SECRET, NO_KEY, set,
    "Changes eviction, keyspace notifications or this node's slow log and latency monitor, and accepts settings for encodings"],
  ['CONFIG|RESETSTAT', 2, LOCAL | ADMIN, NO_KEY, resetstat, "Resets this node's counters in INFO"],
]);
