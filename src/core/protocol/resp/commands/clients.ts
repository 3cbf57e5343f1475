/** The commands that list, close, pause and watch clients. LIST and KILL may ask other nodes. */

import { mayMonitor } from '../../../access/check.ts';
import { SINCE } from '../../../capabilities.ts';
import {
  error,
  NOT_AN_INTEGER,
  OK,
  type Reply,
  refusal,
  SYNTAX_ERROR,
} from '../../../commands/replies.ts';
import { CONNECTION, LOCAL, NO_KEY, SLOW, translated } from '../../../commands/row.ts';
import type { Activity } from '../activity/activity.ts';
import {
  ALL_NODES,
  type Answers,
  asking,
  IN_EXEC,
  isListCut,
  NO_ANSWERS,
  nodeOfClient,
  silent,
} from '../directory.ts';
import {
  ADMIN,
  type Answer,
  inOrder,
  localCommands,
  REVEALS,
  timeoutFault,
  wrongSubcommand,
} from '../local.ts';
import { TOPIC } from '../pubsub.ts';
import type { ClientStatus, Clients } from '../server.ts';
import type { Call } from '../state.ts';
import type { Tracking } from '../watching.ts';
import {
  type ClientFields,
  FILTER_SYNTAX,
  type Filters,
  fieldsIn,
  passes,
  readFilters,
  type Test,
} from './client-filters.ts';

/** The end of a longer pause would not be an exact number. */
const PAUSE_MS_MAX = 2 ** 48;
const NODE_ID_MAX = 0xffff;

const NOTHING: Reply = () => {};

function flagsOf({ id, resp, isClosing }: ClientStatus, { monitors }: Activity): string {
  const flags = [
    monitors.connections.has(id) ? 'O' : '',
    resp?.subscriptions ? 'P' : '',
    resp?.queue ? 'x' : '',
    resp?.waiting?.isBlocked || resp?.postponed ? 'b' : '',
    resp?.tracking ? 't' : '',
    resp?.tracking?.isRedirectBroken ? 'R' : '',
    resp?.tracking?.mode === 'bcast' ? 'B' : '',
    resp?.watch?.isBroken ? 'd' : '',
    isClosing ? 'c' : '',
    resp?.isNoEvict ? 'e' : '',
    resp?.isNoTouch ? 'T' : '',
  ];
  return flags.join('') || 'N';
}

/** -1: tracking is off. 0: it is not redirected. */
export function redirectOf(tracking: Tracking | null, { idOffset }: Clients): number {
  if (tracking === null) return -1;
  return tracking.redirect === 0 ? 0 : idOffset + tracking.redirect;
}

/** Redis' fields in Redis' order, without those that describe its sockets and buffers. */
function fieldsOf(client: ClientStatus, activity: Activity): ClientFields {
  const { resp, etcd } = client;
  const method = etcd?.method ? `etcd|${etcd.method.toLowerCase()}` : null;
  return {
    id: activity.clients.idOffset + client.id,
    addr: client.address,
    laddr: client.localAddress,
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
}

function lineOf(fields: ClientFields): string {
  let line = '';
  for (const name in fields) line += `${line === '' ? '' : ' '}${name}=${fields[name]}`;
  return line;
}

export const describe = (client: ClientStatus, activity: Activity): string =>
  lineOf(fieldsOf(client, activity));

/** Later versions of Redis have these. CLIENT INFO leaves them out, for strict parsers of 7.2. */
const totalsOf = ({ bytesIn, bytesOut, requests }: ClientStatus): string =>
  `tot-net-in=${bytesIn} tot-net-out=${bytesOut} tot-cmds=${requests}`;

function findClients(activity: Activity, tests: readonly Test[]): ClientStatus[] {
  activity.clients.updateCounts();
  const all = activity.clients.list();
  return tests.length === 0 ? all : all.filter((one) => passes(tests, fieldsOf(one, activity)));
}

/** This node's lines of CLIENT LIST, without their ends. */
export const clientLines = (activity: Activity, tests: readonly Test[]): string[] =>
  findClients(activity, tests).map((one) => `${describe(one, activity)} ${totalsOf(one)}`);

function filterLines(text: string, tests: readonly Test[]): string[] {
  const lines = text.split('\n').filter((line) => line !== '');
  return tests.length === 0 ? lines : lines.filter((line) => passes(tests, fieldsIn(line)));
}

const coversCluster = ({ server }: Call): boolean =>
  server.directory.named().clientList === 'cluster';

/** `node`: an id or ALL_NODES. Only the latter leaves out a node that does not answer. */
function listOfNodes({ activity }: Call, node: number, tests: readonly Test[]): Reply {
  const own = nodeOfClient(activity.clients.idOffset);
  const reply = (answers: Answers): Reply => {
    if (answers.get(node) === null) return silent(node);
    return (out) => {
      const lists = [...answers].map(([id, text]) => ({
        id,
        lines: filterLines(text ?? '', tests),
      }));
      if (node === own || node === ALL_NODES)
        lists.push({ id: own, lines: clientLines(activity, tests) });
      lists.sort((left, right) => left.id - right.id);
      out.verbatim(
        lists.flatMap(({ id, lines }) => lines.map((it) => `${it} node=${id}\n`)).join(''),
      );
    };
  };
  return node === own ? reply(NO_ANSWERS) : asking({ kind: 'LIST', node, text: '' }, reply);
}

/** Null: the word names no node. */
function nodeIn({ args, activity }: Call, word: number): number | null {
  if (args.is(word, 'ALL')) return ALL_NODES;
  if (args.is(word, 'THIS')) return nodeOfClient(activity.clients.idOffset);
  const id = args.integer(word) ?? 0;
  return id >= 1 && id <= NODE_ID_MAX ? id : null;
}

const list: Answer = (call, { connection }) => {
  const { args, activity } = call;
  const namesNode = args.count >= 4 && args.is(2, 'NODE');
  const node = namesNode ? nodeIn(call, 3) : ALL_NODES;
  if (node === null) return error("ERR NODE takes a node's id, THIS or ALL");
  const filters = readFilters(call, namesNode ? 4 : 2, connection, false);
  if (typeof filters === 'string') return error(filters);
  const { tests } = filters;
  if (namesNode || coversCluster(call)) return inOrder(call, listOfNodes(call, node, tests));
  return inOrder(call, (out) => {
    const lines = clientLines(activity, tests);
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

function killAll(activity: Activity, tests: readonly Test[], caller: number): number {
  const found = findClients(activity, tests);
  for (const { id } of found) activity.clients.kill(id, id === caller);
  return found.length;
}

/** Turns the number of closed clients into the reply. */
type Counted = (count: number) => Reply;

const asInteger: Counted = (count) => (out) => out.integer(count);
const asStatus: Counted = (count) => (count > 0 ? OK : error('ERR No such client'));

/** `victims` are clients of other nodes. The count also has those that `killOwn` closes. */
function killElsewhere(victims: readonly number[], killOwn: () => number, counted: Counted): Reply {
  if (victims.length === 0) return (out, rows) => counted(killOwn())(out, rows);
  const nodes = [...new Set(victims.map(nodeOfClient))];
  const node = nodes.length === 1 ? nodes[0]! : ALL_NODES;
  return asking({ kind: 'KILL', node, text: victims.join(' ') }, (answers) => (out, rows) => {
    const count = nodes.reduce((sum, id) => sum + Number(answers.get(id) ?? 0), killOwn());
    const missing = nodes.find((id) => answers.get(id) === null);
    (missing === undefined ? counted(count) : silent(missing))(out, rows);
  });
}

/** Why the lists may lack a client, or null. */
function gapIn(lists: Answers): string | null {
  for (const [id, text] of lists) {
    if (text === null) return `node ${id} does not answer. Try again later`;
    if (isListCut(text))
      return `node ${id} has too many clients to list. Send the command there too`;
  }
  return null;
}

function hasOtherNodes({ server }: Call): boolean {
  const { self, master, replicas } = server.directory.topology();
  return [master ?? self, ...replicas].some(({ id }) => id !== self.id);
}

/** Lists the clients of the other nodes, and then closes those that match by their ids. */
function killEverywhere(
  call: Call,
  tests: readonly Test[],
  caller: number,
  counted: Counted,
): Reply {
  const killOwn = (): number => killAll(call.activity, tests, caller);
  return asking({ kind: 'LIST', node: ALL_NODES, text: '' }, (lists) => {
    if (lists === NO_ANSWERS && hasOtherNodes(call)) return IN_EXEC;
    const lines = [...lists.values()].flatMap((text) => filterLines(text ?? '', tests));
    const victims = lines.map(fieldsIn).map(({ id }) => Number(id));
    const gap = gapIn(lists);
    const partly: Counted = (count) => error(`ERR ${count} clients were closed, but ${gap}.`);
    return killElsewhere(victims, killOwn, gap === null ? counted : partly);
  });
}

function addressFilter(wanted: string): Filters {
  return { tests: [({ addr }) => addr === wanted], onlyIds: [], names: new Set(['ADDR']) };
}

const kill: Answer = (call, { connection }) => {
  const { args, activity } = call;
  const isOldForm = args.count === 3;
  const filters = isOldForm
    ? addressFilter(args.quoted(2))
    : readFilters(call, 2, connection, true);
  if (typeof filters === 'string') return error(filters);
  const { tests, onlyIds, names } = filters;
  const counted = isOldForm ? asStatus : asInteger;
  // A user is the same at every node. An address such as 127.0.0.1:50000 is not, so an own match wins.
  const isOfUser = names.has('USER');
  const isOwnAddress =
    (names.has('ADDR') || names.has('LADDR')) && findClients(activity, tests).length > 0;
  const reachesAll = (coversCluster(call) || isOfUser) && !isOwnAddress;
  if (reachesAll && onlyIds.length === 0)
    return inOrder(call, killEverywhere(call, tests, connection, counted));
  const own = nodeOfClient(activity.clients.idOffset);
  const others = reachesAll ? onlyIds.filter((id) => ![0, own].includes(nodeOfClient(id))) : [];
  const killOwn = (): number => killAll(activity, tests, connection);
  return inOrder(call, killElsewhere(others, killOwn, counted));
};

const pause: Answer = ({ args, activity, server, accessControl }, { login }) => {
  if (args.count > 4) return wrongSubcommand(args, 'CLIENT');
  const mode = args.count === 4 ? args.oneOf(3, ['WRITE', 'ALL']) : 'ALL';
  if (mode === null) return error('ERR CLIENT PAUSE mode must be WRITE or ALL');
  const ms = args.integer(2);
  if (ms === null || ms <= 0) return timeoutFault(ms) ?? OK;
  if (ms > PAUSE_MS_MAX) return error('ERR timeout is out of range');
  accessControl.report(login, 'change-requested', `CLIENT PAUSE ${ms} ${mode}`);
  activity.pause.begin(mode, server.status().uptimeMs + ms);
  return OK;
};

const unpause: Answer = (call) =>
  inOrder(call, (out, rows) => {
    call.activity.pause.end();
    OK(out, rows);
  });

const noTouch: Answer = ({ args }, state) => {
  if (args.oneOf(2, ['ON', 'OFF']) === null) return SYNTAX_ERROR;
  state.isNoTouch = args.is(2, 'ON');
  return OK;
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
    [`CLIENT|LIST [NODE node] ${FILTER_SYNTAX}`, -2, LOCAL | ADMIN | SLOW, NO_KEY, list,
      "Describes the clients of all nodes, or of one"],
    ['CLIENT|INFO', 2, LOCAL, NO_KEY, info, 'Describes the connection'],
    [`CLIENT|KILL [address] ${FILTER_SYNTAX}`,
      -3, LOCAL | ADMIN, NO_KEY, kill, 'Closes the matching connections of all nodes'],
    ['CLIENT|UNBLOCK id [TIMEOUT | ERROR]', -3, LOCAL | ADMIN, NO_KEY, unblock,
      "Ends the blocking command of one of this node's clients"],
    ['CLIENT|REPLY <ON | OFF | SKIP>', 3, CONNECTION, NO_KEY, reply,
      'Turns replies on or off, or skips the next one'],
  ]),
  ...translated<Answer>('connection', SINCE.clientControl, [
    ['CLIENT|PAUSE timeout [WRITE | ALL]', -3, LOCAL | ADMIN, NO_KEY, pause,
      "Holds the commands of this node's Redis clients for some milliseconds"],
    ['CLIENT|UNPAUSE', 2, LOCAL | ADMIN, NO_KEY, unpause, 'Resumes the clients that CLIENT PAUSE holds at this node', { passesPause: true }],
    ['CLIENT|NO-TOUCH <ON | OFF>', 3, CONNECTION, NO_KEY, noTouch,
      "Keeps the connection's reads from counting as uses for eviction"],
  ]),
  ...localCommands('server', [
    ['MONITOR', 1, CONNECTION | ADMIN | REVEALS, NO_KEY, monitor,
      "Streams the commands of this node's clients"],
  ]),
];
