/**
 * CONFIG, for Redis' settings that programs read or set. A change lasts until the node stops, except
 * for the keyspace notifications, which the store keeps.
 */
import { Glob } from '../../../../base/glob.ts';
import { Arguments, latin1Bytes } from '../../../commands/arguments.ts';
import { classesText, readClasses } from '../../../commands/notifications.ts';
import { error, NEXT_REPLY, OK, SYNTAX_ERROR } from '../../../commands/replies.ts';
import { LOCAL, NO_KEY } from '../../../commands/row.ts';
import { storeCommand } from '../../../commands/table.ts';
import { COMMANDS_LEVEL, LEVEL_5 } from '../../../settings.ts';
import { VALUE_BYTES_MAX } from '../../../types.ts';
import { SLOW_ENTRIES_MAX } from '../activity/slow-log.ts';
import { ADMIN, type Answer, inOrder, localCommands, SECRET } from '../local.ts';
import type { Call } from '../state.ts';
import { totalsOf } from './info.ts';

type Change = (call: Call) => void;

interface Setting {
  get(call: Call): string;
  /** The change that the word asks for, or why it is refused. */
  parse(args: Arguments, word: number, call: Call): Change | string;
}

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

const bytes = ({ get, set }: Store): Setting => ({
  get,
  parse(args, word) {
    const [, digits, unit] = /^(\d{1,19})([kmg]?b?)$/i.exec(args.quoted(word)) ?? [];
    if (digits === undefined) return 'argument must be a memory value';
    return (call) => set(call, BigInt(digits) * UNITS[unit!.toLowerCase()]!);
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

/** `databases` and `maxmemory` have Redis' defaults. */
const CONSTANTS = {
  appendonly: 'yes',
  databases: '16',
  maxmemory: '0',
  'maxmemory-policy': 'noeviction',
  'proto-max-bulk-len': `${VALUE_BYTES_MAX}`,
  'replica-read-only': 'yes',
  save: '',
  timeout: '0',
};

const NOTIFY = 'notify-keyspace-events';

const hasCatalog = (call: Call): boolean =>
  call.mayAskStore && call.server.level() >= COMMANDS_LEVEL;

function askCatalog({ list }: Call, ...words: string[]): void {
  const args = Arguments.of(['NOTIFICATIONS', ...words].map(latin1Bytes));
  list.add(args, storeCommand(args)!.flags, 0, false);
}

const NOTIFICATIONS: Setting = {
  get: ({ server }) => classesText(server.watching.notifications()),
  parse(args, word, call) {
    const classes = readClasses(args.view(word));
    if (typeof classes === 'string') return classes;
    if (hasCatalog(call)) {
      if (call.gate.isSeeding) return 'the cluster is starting. Try again';
      askCatalog(call, 'SET', classesText(classes));
    } else if (classes !== call.server.watching.notifications()) {
      return call.mayAskStore ? 'it needs feature level 4' : 'use NOTIFICATIONS SET here';
    }
    return () => {};
  },
};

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

const isOffered = ({ server }: Call, name: string): boolean =>
  !Object.hasOwn(LATENCY_SETTINGS, name) || server.offeredLevel() >= LEVEL_5;

const SETTINGS: ReadonlyMap<string, Setting> = new Map([
  ...Object.entries(LATENCY_SETTINGS),
  [NOTIFY, NOTIFICATIONS],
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
  let asksStore = false;
  for (let word = 2; word < args.count; word++) {
    const typed = args.quoted(word);
    const pattern = typed.toLowerCase();
    // A pattern is answered from this replica, so that it needs no leader.
    asksStore ||= pattern === NOTIFY && hasCatalog(call);
    const glob = new Glob(latin1Bytes(pattern));
    for (const { name, text } of NAMES) {
      if (!glob.matches(text, 0, text.length) || found.has(name) || !isOffered(call, name))
        continue;
      found.set(name, [pattern === name ? typed : name, SETTINGS.get(name)!]);
    }
  }
  if (asksStore) askCatalog(call, 'GET');
  return (out, rows) => {
    out.map(found.size);
    for (const [name, setting] of found.values()) {
      out.string(name);
      if (asksStore && setting === NOTIFICATIONS) NEXT_REPLY(out, rows);
      else out.string(setting.get(call));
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
  return inOrder(call, (out, rows) => {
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
    "Changes keyspace notifications or this node's slow log and latency monitor, and accepts settings for encodings"],
  ['CONFIG|RESETSTAT', 2, LOCAL | ADMIN, NO_KEY, resetstat, "Resets this node's counters in INFO"],
]);
