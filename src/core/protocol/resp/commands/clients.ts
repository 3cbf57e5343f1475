/** The commands that list, close and watch clients. LIST and KILL ID may ask other nodes. */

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
import { LEVEL_5 } from '../../../settings.ts';
import type { Activity } from '../activity/activity.ts';
import {
  ALL_NODES,
  type Answers,
  type AskingReply,
  nodeOfClient,
  type Question,
} from '../directory.ts';
import { ADMIN, type Answer, inOrder, localCommands, REVEALS, wrongSubcommand } from '../local.ts';
import { TOPIC } from '../pubsub.ts';
import type { ClientStatus, Clients } from '../server.ts';
import type { Call } from '../state.ts';
import type { Tracking } from '../watching.ts';

type Filter = (client: ClientStatus) => boolean;

/** What LIST can select by. `id` is the one that clients see. */
type ListFilter = (id: number, isSubscriber: boolean) => boolean;

const NODE_ID_MAX = 0xffff;
const ID_AND_FLAGS = /^id=(\d+) .*? flags=(\S+)/;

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

/** -1: tracking is off. 0: it is not redirected. */
export function redirectOf(tracking: Tracking | null, { idOffset }: Clients): number {
  if (tracking === null) return -1;
  return tracking.redirect === 0 ? 0 : idOffset + tracking.redirect;
}

/** Redis' fields in Redis' order, without those that describe its sockets and buffers. */
export function describe(client: ClientStatus, activity: Activity): string {
  const { resp, etcd } = client;
  const method = etcd?.method ? `etcd|${etcd.method.toLowerCase()}` : null;
  const fields = {
    id: activity.clients.idOffset + client.id,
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
    redir: redirectOf(resp?.tracking ?? null, activity.clients),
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
function typeFilter(args: Arguments, word: number): ListFilter | string {
  const type = args.oneOf(word, ['NORMAL', 'MASTER', 'REPLICA', 'SLAVE', 'PUBSUB']);
  if (type === null) return `ERR Unknown client type '${args.quoted(word)}'`;
  return (_, isSubscriber) => type === (isSubscriber ? 'PUBSUB' : 'NORMAL');
}

/** A string is an error. */
function listFilter(args: Arguments, from: number): ListFilter | string {
  if (args.count === from) return () => true;
  if (args.count === from + 2 && args.is(from, 'TYPE')) return typeFilter(args, from + 1);
  if (args.count === from + 1 || !args.is(from, 'ID')) return 'ERR syntax error';
  const ids = new Set<number | null>();
  for (let word = from + 1; word < args.count; word++) ids.add(args.integer(word));
  return ids.has(null) ? 'ERR Invalid client ID' : (id) => ids.has(id);
}

/** This node's lines of CLIENT LIST, without their ends. */
export function clientLines(activity: Activity, filter: ListFilter): string[] {
  const { clients } = activity;
  clients.updateCounts();
  return clients
    .list()
    .filter(({ id, resp }) => filter(clients.idOffset + id, Boolean(resp?.subscriptions)))
    .map((one) => `${describe(one, activity)} ${totalsOf(one)}`);
}

function filterLines(text: string, filter: ListFilter): string[] {
  return text.split('\n').filter((line) => {
    const [, id, flags] = ID_AND_FLAGS.exec(line) ?? [];
    return flags !== undefined && filter(Number(id), flags.includes('P'));
  });
}

const coversCluster = ({ server }: Call): boolean =>
  server.directory.named().clientList === 'cluster';

const NO_ANSWERS: Answers = new Map();

/** EXEC cannot wait for other nodes. There, a list of all nodes has only this one. */
function asking(question: Question, reply: (answers: Answers) => Reply): AskingReply {
  const inExec: Reply = (out, rows) =>
    question.node === ALL_NODES
      ? reply(NO_ANSWERS)(out, rows)
      : out.error('ERR another node cannot be asked inside a transaction');
  return Object.assign(inExec, { asks: { question, reply } });
}

const silent = (node: number): Reply => error(`ERR node ${node} does not answer. Try again later.`);

/** `node`: an id or ALL_NODES. Only the latter leaves out a node that does not answer. */
function listOfNodes({ activity }: Call, node: number, filter: ListFilter): Reply {
  const own = nodeOfClient(activity.clients.idOffset);
  const reply = (answers: Answers): Reply => {
    if (answers.get(node) === null) return silent(node);
    return (out) => {
      const lists = [...answers].map(([id, text]) => ({
        id,
        lines: filterLines(text ?? '', filter),
      }));
      if (node === own || node === ALL_NODES)
        lists.push({ id: own, lines: clientLines(activity, filter) });
      lists.sort((left, right) => left.id - right.id);
      out.verbatim(
        lists.flatMap(({ id, lines }) => lines.map((it) => `${it} node=${id}\n`)).join(''),
      );
    };
  };
  return node === own ? reply(NO_ANSWERS) : asking({ node, victim: 0 }, reply);
}

/** Null: the word names no node. */
function nodeIn({ args, activity }: Call, word: number): number | null {
  if (args.is(word, 'ALL')) return ALL_NODES;
  if (args.is(word, 'THIS')) return nodeOfClient(activity.clients.idOffset);
  const id = args.integer(word) ?? 0;
  return id >= 1 && id <= NODE_ID_MAX ? id : null;
}

const list: Answer = (call) => {
  const { args, activity, server } = call;
  const namesNode = args.count >= 4 && args.is(2, 'NODE') && server.offeredLevel() >= LEVEL_5;
  const node = namesNode ? nodeIn(call, 3) : ALL_NODES;
  if (node === null) return error("ERR NODE takes a node's id, THIS or ALL");
  const filter = listFilter(args, namesNode ? 4 : 2);
  if (typeof filter === 'string') return error(filter);
  if (namesNode || coversCluster(call)) return inOrder(call, listOfNodes(call, node, filter));
  return inOrder(call, (out) => {
    const lines = clientLines(activity, filter);
    out.verbatim(lines.map((line) => `${line}\n`).join(''));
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
function killFilter({ args, gate, activity }: Call, word: number): Filter | string {
  const value = args.quoted(word + 1);
  switch (args.oneOf(word, ['ID', 'TYPE', 'ADDR', 'LADDR', 'USER'])) {
    case 'ID': {
      const wanted = args.integer(word + 1) ?? 0;
      if (wanted <= 0) return 'ERR client-id should be greater than 0';
      return ({ id }) => activity.clients.idOffset + id === wanted;
    }
    case 'TYPE': {
      const filter = typeFilter(args, word + 1);
      return typeof filter === 'string'
        ? filter
        : ({ id, resp }) => filter(id, Boolean(resp?.subscriptions));
    }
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

function killElsewhere(victim: number): Reply {
  const node = nodeOfClient(victim);
  return asking({ node, victim }, (answers) => {
    const count = answers.get(node);
    return count === null ? silent(node) : (out) => out.integer(Number(count === '1'));
  });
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
  let victim = 0;
  for (let word = 2; word < args.count; word += 2) {
    if (word + 1 === args.count) return SYNTAX_ERROR;
    const skips = args.is(word, 'SKIPME') ? args.oneOf(word + 1, ['YES', 'NO']) : null;
    const skipMe: Filter = ({ id }) => skips === 'NO' || id !== connection;
    const filter = skips === null ? killFilter(call, word) : skipMe;
    if (typeof filter === 'string') return error(filter);
    filters.set(args.text(word).toUpperCase(), filter);
    if (args.is(word, 'ID')) victim = args.integer(word + 1)!;
  }
  const node = nodeOfClient(victim);
  const isElsewhere = node > 0 && node !== nodeOfClient(activity.clients.idOffset);
  // SKIPME is always among the filters.
  if (isElsewhere && filters.size === 2 && coversCluster(call)) {
    return inOrder(call, killElsewhere(victim));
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
    const waiting = activity.clients.status(id - activity.clients.idOffset)?.resp?.waiting;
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
    ['CLIENT|LIST [NODE node] [TYPE type | ID id [id ...]]', -2, LOCAL | ADMIN | SLOW, NO_KEY, list,
      "Describes the clients of all nodes, or of one"],
    ['CLIENT|INFO', 2, LOCAL, NO_KEY, info, 'Describes the connection'],
    ['CLIENT|KILL [address] [ID id] [ADDR address] [TYPE type] [USER username] [SKIPME <YES | NO>]',
      -3, LOCAL | ADMIN, NO_KEY, kill, 'Closes connections of this node, or by ID of any node'],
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
