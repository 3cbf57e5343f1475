/** CLIENT TRACKING and its relatives, and the keys that a tracked connection reads. */

import { type Arguments, latin1 } from '../../../commands/arguments.ts';
import {
  error,
  literal,
  NOT_AN_INTEGER,
  OK,
  type Reply,
  refusal,
  SYNTAX_ERROR,
} from '../../../commands/replies.ts';
import type { Rows } from '../../../commands/result-reader.ts';
import {
  COMMAND,
  CONNECTION,
  type Command,
  hasFlag,
  NO_KEY,
  someKey,
} from '../../../commands/row.ts';
import { STATUS, STORED_KEY_BYTES_MAX } from '../../../types.ts';
import { type Answer, type AnyCommand, localCommands } from '../local.ts';
import type { Call, Queue, RespState } from '../state.ts';
import { PREFIX_BYTES_MAX, type Tracking } from '../watching.ts';
import { LONG_PREFIX } from './changes.ts';
import { redirectOf } from './clients.ts';

/** Each is compared with all others. */
const PREFIXES_MAX = 1024;
const SWITCH_FIRST =
  'before disabling tracking for this client, and then re-enabling it with a different mode.';

interface Options {
  redirect: number;
  readonly prefixes: string[];
  readonly flags: Set<'BCAST' | 'OPTIN' | 'OPTOUT' | 'NOLOOP'>;
}

function readOptions({ args, activity }: Call, { connection }: RespState): Options | Reply {
  const options: Options = { redirect: 0, prefixes: [], flags: new Set() };
  for (let word = 3; word < args.count; word++) {
    const flag = args.oneOf(word, ['BCAST', 'OPTIN', 'OPTOUT', 'NOLOOP']);
    if (flag !== null) options.flags.add(flag);
    else if (word + 1 === args.count) return SYNTAX_ERROR;
    else if (args.is(word, 'PREFIX')) {
      if (args.bytes[++word]! > PREFIX_BYTES_MAX) return LONG_PREFIX;
      options.prefixes.push(args.text(word));
    } else if (args.is(word, 'REDIRECT')) {
      if (options.redirect !== 0) {
        return error('ERR A client can only redirect to a single other client');
      }
      const shown = args.integer(++word);
      if (shown === null) return NOT_AN_INTEGER;
      const { clients } = activity;
      const id = shown - clients.idOffset;
      // To a user, the connections of other users do not exist.
      if (id <= 0 || clients.status(id)?.user !== clients.status(connection)?.user) {
        return error('ERR The client ID you want redirect to does not exist');
      }
      options.redirect = id;
    } else return SYNTAX_ERROR;
  }
  return options;
}

function modeFault({ flags, prefixes }: Options, old: Tracking | null): string | null {
  const [isBcast, isIn, isOut] = [flags.has('BCAST'), flags.has('OPTIN'), flags.has('OPTOUT')];
  if (!isBcast && prefixes.length > 0) return 'PREFIX option requires BCAST mode to be enabled';
  if (old !== null && isBcast !== (old.mode === 'bcast')) {
    return `You can't switch BCAST mode on/off ${SWITCH_FIRST}`;
  }
  if (isBcast && (isIn || isOut)) return 'OPTIN and OPTOUT are not compatible with BCAST';
  if (isIn && isOut) return "You can't specify both OPTIN mode and OPTOUT mode";
  const switches = (isIn && old?.mode === 'optout') || (isOut && old?.mode === 'optin');
  return switches ? `You can't switch OPTIN/OPTOUT mode ${SWITCH_FIRST}` : null;
}

function prefixFault(added: readonly string[], old: readonly string[]): string | null {
  if (added.length + old.length > PREFIXES_MAX) return `At most ${PREFIXES_MAX} prefixes.`;
  for (const [at, prefix] of added.entries()) {
    const overlaps = (other: string) => other.startsWith(prefix) || prefix.startsWith(other);
    const existing = old.find(overlaps);
    const other = existing ?? added.slice(at + 1).find(overlaps);
    if (other === undefined) continue;
    const which = existing === undefined ? 'another provided' : 'an existing';
    const rule = 'Prefixes for a single client must not overlap.';
    return `Prefix '${prefix}' overlaps with ${which} prefix '${other}'. ${rule}`;
  }
  return null;
}

function trackingOf({ flags, prefixes, redirect }: Options, old: Tracking | null): Tracking {
  const modes = ['bcast', 'optin', 'optout'] as const;
  const mode = modes.find((each) => flags.has(each.toUpperCase() as 'BCAST')) ?? 'default';
  const added = mode === 'bcast' && prefixes.length === 0 ? [''] : prefixes;
  return {
    mode,
    redirect,
    isRedirectBroken: false,
    noLoop: flags.has('NOLOOP'),
    prefixes: [...new Set([...(old?.prefixes ?? []), ...added])].sort(),
    isException: old?.isException ?? false,
  };
}

const tracking: Answer = (call, state) => {
  const { args, server } = call;
  const options = readOptions(call, state);
  if (typeof options === 'function') return options;
  const old = state.tracking;
  const isOn = args.is(2, 'ON');
  if (!isOn && !args.is(2, 'OFF')) return SYNTAX_ERROR;
  if (isOn) {
    const fault = modeFault(options, old) ?? prefixFault(options.prefixes, old?.prefixes ?? []);
    if (fault !== null) return error(`ERR ${fault}`);
    if (!server.watching.isEnabled) return refusal('WATCH_DISABLED');
  }
  state.tracking = isOn ? trackingOf(options, old) : null;
  if (server.watching.track(state)) return OK;
  state.tracking = old;
  return error('OOM too many tracked prefixes on this node');
};

const caching: Answer = ({ args }, { tracking: own }) => {
  if (own === null) {
    const modes = 'tracking mode with OPTIN or OPTOUT mode enabled';
    return error(`ERR CLIENT CACHING can be called only when the client is in ${modes}`);
  }
  const word = args.oneOf(2, ['YES', 'NO']);
  if (word === null) return SYNTAX_ERROR;
  const mode = word === 'YES' ? 'OPTIN' : 'OPTOUT';
  if (own.mode !== mode.toLowerCase()) {
    return error(
      `ERR CLIENT CACHING ${word} is only valid when tracking is enabled in ${mode} mode.`,
    );
  }
  own.isException = true;
  return OK;
};

const getredir: Answer = ({ activity }, { tracking }) =>
  literal(`:${redirectOf(tracking, activity.clients)}\r\n`);

function flagsOf(own: Tracking | null): string[] {
  if (own === null) return ['off'];
  const exception = own.mode === 'optin' ? 'caching-yes' : 'caching-no';
  return [
    'on',
    ...(own.mode === 'default' ? [] : [own.mode]),
    ...(own.isException && own.mode !== 'default' ? [exception] : []),
    ...(own.noLoop ? ['noloop'] : []),
    ...(own.isRedirectBroken ? ['broken_redirect'] : []),
  ];
}

const trackinginfo: Answer = (call, { tracking: own }) => {
  const flags = flagsOf(own);
  const prefixes = own?.prefixes ?? [];
  call.blocks = prefixes.length > 1;
  return (out) => {
    out.map(3);
    out.string('flags');
    out.set(flags.length);
    for (const text of [...flags, 'redirect']) out.string(text);
    out.integer(redirectOf(own, call.activity.clients));
    out.string('prefixes');
    out.array(prefixes.length);
    for (const prefix of prefixes) out.string(prefix);
  };
};

interface Keys {
  readonly read: string[];
  readonly written: string[];
}

function addKeys(keys: Keys, command: Command<unknown>, args: Arguments): void {
  const isWrite = hasFlag(command, COMMAND.WRITES);
  // The store tells which keys a script has read.
  const isRead = !isWrite && !hasFlag(command, COMMAND.SCRIPT);
  someKey(command, args, (_, word) => {
    if (args.bytes[word]! > STORED_KEY_BYTES_MAX) return false;
    if (isRead) keys.read.push(args.text(word));
    if (isWrite) keys.written.push(args.text(word));
    return false;
  });
}

/** The keys of the request that the command has made. `queue`: what EXEC has sent. */
function keysOf(call: Call, command: AnyCommand, queue: Queue | null): Keys {
  const keys: Keys = { read: [], written: [] };
  if (call.native === null && call.list.commands === 0) return keys;
  if (!hasFlag(command, COMMAND.LOCAL)) addKeys(keys, command, call.args);
  else if (queue !== null) {
    const { listReader: reader } = call;
    const { list } = queue;
    list.finish();
    reader.begin(list.bytes, 0, list.used);
    for (let left = list.commands; left > 0; left--) addKeys(keys, reader.next(), reader.args);
    reader.end();
  }
  return keys;
}

/** A command of a tracked connection has been translated. `queue` is the one from before it. */
export interface Translated {
  readonly command: AnyCommand | Reply;
  readonly queue: Queue | null;
  readonly reply: Reply;
}

/** Tells the node of the command's keys, before its request leaves. Returns its reply. */
export function trackKeys(call: Call, state: RespState, translated: Translated): Reply {
  const { command, queue, reply } = translated;
  const own = state.tracking!;
  const { isException, mode } = own;
  // An exception lasts for a whole transaction.
  if (state.queue !== null) return reply;
  const isKnown = typeof command !== 'function';
  if (!isKnown || !command.name.startsWith('client|')) own.isException = false;
  const wantsReads = mode === 'default' || mode === (isException ? 'optin' : 'optout');
  if (!isKnown || (!wantsReads && !own.noLoop && mode !== 'bcast')) return reply;
  const { read, written } = keysOf(call, command, queue);
  const { watching } = call.server;
  if (wantsReads && read.length > 0) watching.noteReads(state, read);
  const hasScripts = (call.list.flags & COMMAND.SCRIPT) !== 0;
  // BCAST registers no keys, but its invalidations must wait for the read's reply too.
  if (mode === 'bcast' && (read.length > 0 || hasScripts)) watching.noteReads(state, []);
  const tracked = wantsReads && hasScripts ? trackScripts(call, state, reply) : reply;
  if (!own.noLoop || written.length === 0) return tracked;
  const noteRevision = watching.noteWrites(state, written);
  return (out, rows) => {
    noteRevision(rows.requestRevision);
    tracked(out, rows);
  };
}

function trackScripts({ server, list }: Call, state: RespState, reply: Reply) {
  const noteKeys = server.watching.noteScripts(state);
  const { commands } = list;
  list.askForReadKeys();
  return ((out, rows) => {
    if (rows.status === STATUS.VALUE) noteKeys(takeReadKeys(rows, commands));
    reply(out, rows);
  }) satisfies Reply;
}

/** Takes the reply that follows those of the commands. Null: there were too many keys. */
function takeReadKeys(rows: Rows, commands: number): string[] | null {
  const { at } = rows;
  for (let left = commands; left > 0; left--) rows.skipReply();
  rows.end = rows.at;
  const count = rows.nextInteger();
  const keys: string[] = [];
  while (keys.length < count) keys.push(latin1(rows.nextBulk()!));
  rows.at = at;
  return count < 0 ? null : keys;
}

const OPTIONS = '[REDIRECT id] [PREFIX prefix ...] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]';

// biome-ignore format: a table
export const TRACKING_COMMANDS = localCommands('connection', [
  [`CLIENT|TRACKING <ON | OFF> ${OPTIONS}`, -3, CONNECTION, NO_KEY, tracking,
    'Pushes the names of cached keys when any node changes them'],
  ['CLIENT|CACHING <YES | NO>', 3, CONNECTION, NO_KEY, caching,
    "Chooses whether the next command's keys are tracked for client-side caching"],
  ['CLIENT|GETREDIR', 2, CONNECTION, NO_KEY, getredir,
    "Returns the id of the client that gets this connection's invalidation messages"],
  ['CLIENT|TRACKINGINFO', 2, CONNECTION, NO_KEY, trackinginfo, "Describes the connection's CLIENT TRACKING settings"],
]);
