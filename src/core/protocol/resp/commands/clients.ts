/** The commands that list, close and watch this node's clients. */

import { mayMonitor } from '../../../access/check.ts';
import type { Arguments } from '../../../commands/arguments.ts';
import {
  error,
  NOT_AN_INTEGER,
  OK,
  type Reply,
  refusal,
  SYNTAX_ERROR,
} from '../../../commands/replies.ts';
import { CONNECTION, LOCAL, NO_KEY, SLOW } from '../../../commands/row.ts';
import type { Activity } from '../activity/activity.ts';
import { ADMIN, type Answer, inOrder, localCommands, REVEALS, wrongSubcommand } from '../local.ts';
import { TOPIC } from '../pubsub.ts';
import type { ClientStatus } from '../server.ts';
import type { Call } from '../state.ts';

type Filter = (client: ClientStatus) => boolean;

const NOTHING: Reply = () => {};

function flagsOf({ id, resp, isClosing }: ClientStatus, { monitors }: Activity): string {
  const flags = [
    monitors.connections.has(id) ? 'O' : '',
    resp?.subscriptions ? 'P' : '',
    resp?.queue ? 'x' : '',
    resp?.waiting?.isBlocked ? 'b' : '',
    resp?.tracking ? 't' : '',
    resp?.tracking?.isRedirectBroken ? 'R' : '',
    resp?.tracking?.mode === 'bcast' ? 'B' : '',
    resp?.watch?.isBroken ? 'd' : '',
    isClosing ? 'c' : '',
    resp?.isNoEvict ? 'e' : '',
  ];
  return flags.join('') || 'N';
}

/** Redis' fields in Redis' order, without those that describe its sockets and buffers. */
function describe(client: ClientStatus, activity: Activity): string {
  const { resp, etcd } = client;
  const method = etcd?.method ? `etcd|${etcd.method.toLowerCase()}` : null;
  const fields = {
    id: client.id,
    addr: client.address,
    name: resp?.name ?? '',
    age: Math.floor(client.ageMs / 1000),
    idle: Math.floor(client.idleMs / 1000),
    flags: flagsOf(client, activity),
    db: client.database,
    sub: resp?.subscriptions?.[TOPIC.CHANNEL]?.size ?? 0,
    psub: resp?.subscriptions?.[TOPIC.PATTERN]?.size ?? 0,
    ssub: resp?.subscriptions?.[TOPIC.SHARD]?.size ?? 0,
    multi: resp?.queue?.replies.length ?? -1,
    qbuf: client.unparsedBytes,
    'multi-mem': resp?.queue?.bytes ?? 0,
    oll: client.openRequests,
    omem: client.unsentBytes,
    'tot-mem': client.unparsedBytes + (resp?.queue?.bytes ?? 0) + client.unsentBytes,
    cmd: method ?? (activity.counts.commands[client.lastCommand]!.name || 'NULL'),
    user: client.user,
    redir: resp?.tracking?.redirect ?? -1,
    resp: resp === null ? 0 : 2 + Number(resp.isResp3),
    'lib-name': resp?.libraryName ?? etcd?.protocol ?? '',
    'lib-ver': resp?.libraryVersion ?? '',
  };
  return Object.entries(fields)
    .map(([name, value]) => `${name}=${value}`)
    .join(' ');
}

/** Later versions of Redis have these. CLIENT INFO leaves them out, for strict parsers of 7.2. */
const totalsOf = ({ bytesIn, bytesOut, requests }: ClientStatus): string =>
  `tot-net-in=${bytesIn} tot-net-out=${bytesOut} tot-cmds=${requests}`;

/** No client is a master or a replica. */
function typeFilter(args: Arguments, word: number): Filter | string {
  const type = args.oneOf(word, ['NORMAL', 'MASTER', 'REPLICA', 'SLAVE', 'PUBSUB']);
  if (type === null) return `ERR Unknown client type '${args.quoted(word)}'`;
  return ({ resp }) => type === (resp?.subscriptions ? 'PUBSUB' : 'NORMAL');
}

/** A string is an error. */
function listFilter(args: Arguments): Filter | string {
  if (args.count === 2) return () => true;
  if (args.count === 4 && args.is(2, 'TYPE')) return typeFilter(args, 3);
  if (args.count === 3 || !args.is(2, 'ID')) return 'ERR syntax error';
  const ids = new Set<number | null>();
  for (let word = 3; word < args.count; word++) ids.add(args.integer(word));
  return ids.has(null) ? 'ERR Invalid client ID' : ({ id }) => ids.has(id);
}

const list: Answer = (call) => {
  const { activity } = call;
  const filter = listFilter(call.args);
  if (typeof filter === 'string') return error(filter);
  return inOrder(call, (out) => {
    activity.clients.updateCounts();
    const clients = activity.clients.list().filter(filter);
    out.verbatim(clients.map((one) => `${describe(one, activity)} ${totalsOf(one)}\n`).join(''));
  });
};

const info: Answer = (call, { connection }) => {
  const { activity } = call;
  return inOrder(call, (out) => {
    activity.clients.updateCounts();
    const client = activity.clients.status(connection);
    out.verbatim(client === null ? '' : `${describe(client, activity)}\n`);
  });
};

/** The filter that starts at `word`. A string is an error. */
function killFilter({ args, gate }: Call, word: number): Filter | string {
  const value = args.quoted(word + 1);
  switch (args.oneOf(word, ['ID', 'TYPE', 'ADDR', 'LADDR', 'USER'])) {
    case 'ID': {
      const wanted = args.integer(word + 1) ?? 0;
      return wanted > 0 ? ({ id }) => id === wanted : 'ERR client-id should be greater than 0';
    }
    case 'TYPE':
      return typeFilter(args, word + 1);
    case 'ADDR':
      return ({ address }) => address === value;
    case 'LADDR':
      return 'ERR LADDR is not supported. Use ID, ADDR or TYPE.';
    case 'USER':
      if (gate.users.find(value) === null) return `ERR No such user '${value}'`;
      return ({ user }) => user === value;
    default:
      return 'ERR syntax error';
  }
}

function killAll({ clients }: Activity, filter: Filter, caller: number): number {
  const found = clients.list().filter(filter);
  for (const { id } of found) clients.kill(id, id === caller);
  return found.length;
}

const kill: Answer = (call, { connection }) => {
  const { args, activity } = call;
  if (args.count === 3) {
    const wanted = args.quoted(2);
    return inOrder(call, (out, rows) => {
      const count = killAll(activity, ({ address }) => address === wanted, connection);
      (count > 0 ? OK : error('ERR No such client'))(out, rows);
    });
  }
  // As in Redis, the last filter of a kind counts.
  const filters = new Map<string, Filter>([['SKIPME', ({ id }) => id !== connection]]);
  for (let word = 2; word < args.count; word += 2) {
    if (word + 1 === args.count) return SYNTAX_ERROR;
    const skips = args.is(word, 'SKIPME') ? args.oneOf(word + 1, ['YES', 'NO']) : null;
    const skipMe: Filter = ({ id }) => skips === 'NO' || id !== connection;
    const filter = skips === null ? killFilter(call, word) : skipMe;
    if (typeof filter === 'string') return error(filter);
    filters.set(args.text(word).toUpperCase(), filter);
  }
  const matchesAll: Filter = (client) => [...filters.values()].every((test) => test(client));
  return inOrder(call, (out) => out.integer(killAll(activity, matchesAll, connection)));
};

const unblock: Answer = (call) => {
  const { args, activity } = call;
  if (args.count > 4) return wrongSubcommand(args, 'CLIENT');
  const reason = args.count === 4 ? args.oneOf(3, ['TIMEOUT', 'ERROR']) : 'TIMEOUT';
  if (reason === null) return error('ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR');
  const id = args.integer(2);
  if (id === null) return NOT_AN_INTEGER;
  return inOrder(call, (out) => {
    const waiting = activity.clients.status(id)?.resp?.waiting;
    out.integer(Number(waiting?.unblock(reason === 'ERROR') ?? false));
  });
};

const reply: Answer = ({ args }, state) => {
  const mode = args.oneOf(2, ['ON', 'OFF', 'SKIP']);
  if (mode === null) return SYNTAX_ERROR;
  if (mode !== 'SKIP' || state.replies !== 'OFF') state.replies = mode;
  state.isSilent = mode !== 'ON';
  return OK;
};

const monitor: Answer = (call, { connection, login }) => {
  if (!call.mayAskStore) return error("ERR MONITOR isn't allowed for DENY BLOCKING client");
  const { activity } = call;
  return inOrder(call, (out, rows) => {
    // It may have waited for earlier replies.
    if (!mayMonitor(login.rights)) return refusal('FORBIDDEN')(out, rows);
    (activity.monitors.connections.has(connection) ? NOTHING : OK)(out, rows);
    activity.monitors.connections.add(connection);
    activity.refresh();
  });
};

// biome-ignore format: a table
export const CLIENT_COMMANDS = [
  ...localCommands('connection', [
    ['CLIENT|LIST [TYPE type | ID id [id ...]]', -2, LOCAL | ADMIN | SLOW, NO_KEY, list,
      "Describes this node's clients"],
    ['CLIENT|INFO', 2, LOCAL, NO_KEY, info, 'Describes the connection'],
    ['CLIENT|KILL [address] [ID id] [ADDR address] [TYPE type] [USER username] [SKIPME <YES | NO>]',
      -3, LOCAL | ADMIN, NO_KEY, kill, 'Closes connections of this node'],
    ['CLIENT|UNBLOCK id [TIMEOUT | ERROR]', -3, LOCAL | ADMIN, NO_KEY, unblock,
      "Ends the blocking command of one of this node's clients"],
    ['CLIENT|REPLY <ON | OFF | SKIP>', 3, CONNECTION, NO_KEY, reply,
      'Turns replies on or off, or skips the next one'],
  ]),
  ...localCommands('server', [
    ['MONITOR', 1, CONNECTION | ADMIN | REVEALS, NO_KEY, monitor,
      "Streams the commands of this node's clients"],
  ]),
];
