/**
 * CONFIG. The settings in this file are those of one node, and a change lasts until it stops.
 * cluster-config.ts has those of the cluster.
 */

import { Glob } from '../../../../base/glob.ts';
import { parseLargeSize } from '../../../../base/quantities.ts';
import { encodeUtf8, I64_MAX } from '../../../../base/text.ts';
import { type Arguments, latin1Bytes } from '../../../commands/arguments.ts';
import { spanOf } from '../../../commands/collection.ts';
import { error, NEXT_REPLY, OK, type Reply, SYNTAX_ERROR } from '../../../commands/replies.ts';
import { LOCAL, NO_KEY } from '../../../commands/row.ts';
import { SETTING_TABLE, type Setting } from '../../../setting-table.ts';
import { SLOW_ENTRIES_MAX } from '../activity/slow-log.ts';
import { ADMIN, type Answer, inOrder, localCommands, SECRET } from '../local.ts';
import type { Call } from '../state.ts';
import {
  askStore,
  ClusterChange,
  IMMUTABLE,
  isInConfig,
  localTexts,
  NO_SIZE,
  setFailure,
} from './cluster-config.ts';
import { totalsOf } from './info.ts';

type Change = (call: Call) => void;

interface NodeSetting {
  get(call: Call): string;
  /** The change that the word asks for, or why it is refused. */
  parse(args: Arguments, word: number, call: Call): Change | string;
}

/** A reply with more settings counts as a report, so that a pipeline of them cannot fill a turn. */
const FEW_SETTINGS = 4;
const ERROR_MARK = 0x2d;
const I32_MAX = 2n ** 31n - 1n;

/** It accepts only the value that it has. */
const fixed = (get: NodeSetting['get']): NodeSetting => ({
  get,
  parse: (args, word, call) => (args.is(word, get(call).toUpperCase()) ? () => {} : IMMUTABLE),
});

type Store = Pick<NodeSetting, 'get'> & { set(call: Call, value: bigint): void };

const integer = (min: bigint, max: bigint, { get, set }: Store): NodeSetting => ({
  get,
  parse(args, word) {
    const value = args.bigint(word);
    if (value === null) return "argument couldn't be parsed into an integer";
    if (value < min || value > max) return `argument must be between ${min} and ${max} inclusive`;
    return (call) => set(call, value);
  },
});

const bytes = ({ get, set }: Store): NodeSetting => ({
  get,
  parse(args, word) {
    const size = parseLargeSize(args.quoted(word), 'redis');
    return size === null ? NO_SIZE : (call) => set(call, size);
  },
});

/** It has no effect. GET returns what SET stored, because tools restore the value that they read. */
function ignored(name: string, initial: number, kind: (store: Store) => NodeSetting) {
  const setting = kind({
    get: ({ ignoredSettings }) => `${ignoredSettings.get(name) ?? initial}`,
    set: ({ ignoredSettings }, value) => ignoredSettings.set(name, value),
  });
  const hasOldName = name.includes('listpack') && !name.startsWith('set-');
  const names = hasOldName ? [name, name.replace('listpack', 'ziplist')] : [name];
  return names.map((one) => [one, setting] as const);
}

const count = (store: Store): NodeSetting => integer(0n, I64_MAX, store);

const CONSTANTS = {
  appendonly: 'yes',
  databases: '16',
  'replica-read-only': 'yes',
  save: '',
};

const LATENCY_SETTINGS: Readonly<Record<string, NodeSetting>> = {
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

const NODE_SETTINGS: ReadonlyMap<string, NodeSetting> = new Map([
  ...Object.entries(LATENCY_SETTINGS),
  ...Object.entries(CONSTANTS).map(([name, value]) => [name, fixed(() => value)] as const),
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

const SETTINGS = new Map<string, NodeSetting | Setting>([
  ...SETTING_TABLE.map((setting) => [setting.name, setting] as const),
  ...NODE_SETTINGS,
]);

const NAMES = [...SETTINGS.keys()].map((name) => ({ name, text: latin1Bytes(name) }));

/** Only its hash is stored, so CONFIG GET does not have it. */
const PASSWORD = 'requirepass';

/** Null: CONFIG has no such setting in this cluster. */
function offered(call: Call, name: string): NodeSetting | Setting | null {
  const setting = SETTINGS.get(name) ?? null;
  if (setting !== null && 'store' in setting) return isInConfig(call, setting) ? setting : null;
  return setting;
}

const get: Answer = (call) => {
  const { args } = call;
  const found = new Map<string, readonly [name: string, setting: NodeSetting | Setting]>();
  const named = new Set<string>();
  for (let word = 2; word < args.count; word++) {
    const typed = args.quoted(word);
    const pattern = typed.toLowerCase();
    named.add(pattern);
    const glob = new Glob(latin1Bytes(pattern));
    for (const { name, text } of NAMES) {
      if (!glob.matches(text, 0, text.length) || found.has(name) || offered(call, name) === null)
        continue;
      found.set(name, [pattern === name ? typed : name, SETTINGS.get(name)!]);
    }
  }
  const asked = new Set<NodeSetting | Setting>();
  for (const [name, [, setting]] of found) {
    // A pattern is answered from this replica, so that it needs no leader.
    if ('store' in setting && named.has(name) && askStore(call, setting)) asked.add(setting);
  }
  const reply: Reply = (out, rows) => {
    const localText = localTexts(call);
    out.map(found.size);
    for (const [name, setting] of found.values()) {
      out.string(name);
      if (asked.has(setting)) NEXT_REPLY(out, rows);
      else
        out.span(spanOf(encodeUtf8('store' in setting ? localText(setting) : setting.get(call))));
    }
  };
  return found.size > FEW_SETTINGS ? inOrder(call, reply) : reply;
};

/** Sorts the words of CONFIG SET into `cluster` and `changes`. Returns the refusal, or null. */
function readChanges(call: Call, cluster: ClusterChange, changes: Change[]): Reply | null {
  const { args } = call;
  const seen = new Set<unknown>();
  for (let word = 2; word < args.count; word += 2) {
    const name = args.quoted(word);
    const setting = name.toLowerCase() === PASSWORD ? PASSWORD : offered(call, name.toLowerCase());
    if (setting === null)
      return error(`ERR Unknown option or number of arguments for CONFIG SET - '${name}'`);
    if (seen.has(setting)) return setFailure(name, 'duplicate parameter');
    seen.add(setting);
    let outcome: Change | string | null;
    if (setting === PASSWORD) outcome = cluster.takePassword(word + 1);
    else if ('store' in setting) outcome = cluster.take(setting, word + 1);
    else outcome = setting.parse(args, word + 1, call);
    if (typeof outcome === 'string') return setFailure(name, outcome);
    if (outcome !== null) changes.push(outcome);
  }
  return null;
}

/** Changes all settings or none. */
const set: Answer = (call, { login }) => {
  const { args } = call;
  if (args.count % 2 === 1) return SYNTAX_ERROR;
  const cluster = new ClusterChange(call);
  const changes: Change[] = [];
  const refusal = readChanges(call, cluster, changes) ?? cluster.submit(login);
  if (refusal !== null) {
    call.list.clear();
    return refusal;
  }
  const asked = call.list.commands;
  return inOrder(call, (out, rows) => {
    for (let left = asked; left > 0; left--) {
      if (rows.source[rows.at] === ERROR_MARK) return NEXT_REPLY(out, rows);
      rows.skipReply();
    }
    for (const change of changes) change(call);
    cluster.finish(login);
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
    "Returns the cluster's settings, and those of Redis that programs ask for"],
  ['CONFIG|SET setting value [setting value ...]', -4, LOCAL | ADMIN | SECRET, NO_KEY, set,
    "Changes the cluster's settings, the default user's password, or this node's slow log and latency monitor"],
  ['CONFIG|RESETSTAT', 2, LOCAL | ADMIN, NO_KEY, resetstat, "Resets this node's counters in INFO"],
]);
