/** The commands about the connection itself. */

import { DEFAULT_USER } from '../../../access/record.ts';
import { type Arguments, latin1, latin1Bytes } from '../../../commands/arguments.ts';
import { readDatabase } from '../../../commands/databases.ts';
import {
  error,
  literal,
  NULL,
  OK,
  type Reply,
  SYNTAX_ERROR,
  wrongArity,
} from '../../../commands/replies.ts';
import { COMMAND, CONNECTION, CONTROL, LOCAL, NO_KEY } from '../../../commands/row.ts';
import { redisVersionAt } from '../../../features/settings/public.ts';
import { KEPT_OUT } from '../../logins.ts';
import {
  type Answer,
  BEFORE_LOGIN,
  inOrder,
  localCommands,
  OF_SENTINEL,
  refuse,
  SECRET,
  WAIT,
} from '../local.ts';
import type { Call, RespState } from '../state.ts';
import { isClusterMode } from './cluster.ts';
import { helloRole } from './role.ts';
import { isInSubscribedMode } from './subscribe.ts';

export const NAME_BYTES_MAX = 1024;

const PONG = literal('+PONG\r\n');
const BAD_NAME = error('ERR Client names cannot contain spaces, newlines or special characters.');
const NO_PASSWORD = error(
  'ERR AUTH <password> called without any password configured for the default user. ' +
    'Are you sure your configuration is correct?',
);
const HELLO_WITHOUT_LOGIN = error(
  'NOAUTH HELLO must be called with the client already authenticated, otherwise the ' +
    'HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select ' +
    'the RESP protocol version at the same time',
);
const UNAVAILABLE = { code: 'UNAVAILABLE', text: null } as const;
const DEFAULT_NAME = latin1Bytes(DEFAULT_USER);

const echo: Answer = ({ args }) => {
  const text = new Uint8Array(args.view(1));
  return (out) => out.bulk(text, 0, text.length);
};

const echoCommand: Answer = (call, state) => {
  state.isOfKv ||= call.args.bytes[1] === 0;
  return echo(call, state);
};

const ping: Answer = (call, state) => {
  if (call.args.count > 2) return wrongArity('ping');
  const { isStarting, saysLoading } = call.server.outage;
  // A released `kv` would take a refusal for a node that cannot be reached.
  const isRefused = isStarting && saysLoading && !state.isOfKv;
  if (isRefused && call.mayAskStore) return refuse(call, UNAVAILABLE);
  if (!isInSubscribedMode(state)) return call.args.count === 1 ? PONG : echo(call, state);
  const text = call.args.count === 1 ? literal('$0\r\n\r\n') : echo(call, state);
  return (out, rows) => {
    out.raw('*2\r\n$4\r\npong\r\n');
    text(out, rows);
  };
};

/** Returns OK, WAIT or an error. */
function logIn(call: Call, { login }: RespState, name: Uint8Array, password: Uint8Array): Reply {
  const { accessControl } = call;
  // Inside EXEC there is no time to check a password, so only a login that changes nothing works.
  if (!call.mayAskStore) {
    const isSame = login.proof === 'none' && latin1(name.subarray(0, 8)) === DEFAULT_USER;
    return isSame ? OK : error('ERR A login is not allowed inside a transaction');
  }
  const code = accessControl.logIn(login, name, password);
  if (code === null || code === 'wait') return code === null ? OK : WAIT;
  // Clients log in once, and go on whatever the reply. This makes them connect again.
  call.closes = code !== 'AUTH_FAILED';
  return refuse(call, { code, text: null });
}

const auth: Answer = (call, state) => {
  const { args, accessControl } = call;
  if (args.count > 3) return SYNTAX_ERROR;
  if (args.count === 3) return logIn(call, state, args.view(1), args.view(2));
  if (accessControl.users.anonymous === null) return logIn(call, state, DEFAULT_NAME, args.view(1));
  call.closes = !accessControl.users.isKnown;
  return call.closes ? refuse(call, UNAVAILABLE) : NO_PASSWORD;
};

function isPrintable({ source, at, bytes }: Arguments, word: number): boolean {
  for (let next = at[word]!, end = next + bytes[word]!; next < end; next++) {
    if (source[next]! <= 0x20 || source[next]! >= 0x7f) return false;
  }
  return true;
}

function setName(state: RespState, args: Arguments, word: number): Reply {
  if (!isPrintable(args, word)) return BAD_NAME;
  if (args.bytes[word]! > NAME_BYTES_MAX) {
    return error(`ERR Client names cannot be longer than ${NAME_BYTES_MAX} bytes.`);
  }
  state.name = args.text(word);
  return OK;
}

const hello: Answer = (call, state) => {
  const { args } = call;
  const version = args.count > 1 ? args.integer(1) : 2 + Number(state.isResp3);
  if (version === null) return error('ERR Protocol version is not an integer or out of range');
  if (version !== 2 && version !== 3) return error('NOPROTO unsupported protocol version');
  let userWord = 0;
  let nameWord = 0;
  for (let word = 2; word < args.count; word++) {
    if (args.is(word, 'AUTH') && word + 2 < args.count) {
      userWord = word + 1;
      word += 2;
    } else if (args.is(word, 'SETNAME') && word + 1 < args.count) {
      nameWord = ++word;
      if (!isPrintable(args, nameWord)) return BAD_NAME;
    } else return error(`ERR Syntax error in HELLO option '${args.quoted(word)}'`);
  }
  const loggedIn =
    userWord > 0 ? logIn(call, state, args.view(userWord), args.view(userWord + 1)) : OK;
  if (loggedIn !== OK) return loggedIn;
  const isStranger = state.login.user === null;
  if (isStranger && !call.accessControl.admitsStranger(state.login)) {
    const isKeptOut = call.accessControl.users.keepsOut(state.login);
    return isKeptOut ? refuse(call, KEPT_OUT) : HELLO_WITHOUT_LOGIN;
  }
  const named = nameWord > 0 ? setName(state, args, nameWord) : OK;
  if (named !== OK) return named;
  const mode = isClusterMode(call.server) ? 'cluster' : 'standalone';
  const id = isStranger ? 0 : call.activity.clients.idOffset + state.connection;
  const redisVersion = redisVersionAt(call.server.offeredLevel());
  const reply = welcome(version, id, { mode, role: helloRole(call.server), redisVersion });
  return switchProtocol(call, state, version === 3, reply);
};

/**
 * Pushes can overtake the replies of a pipeline. So a connection that gets messages or
 * invalidations changes its protocol only when `reply` is written. Inside EXEC, that time has already
 * come. Other connections change it at once, so that a handshake does not hold up their commands.
 */
function switchProtocol(call: Call, state: RespState, isResp3: boolean, reply: Reply): Reply {
  const getsPushes =
    state.subscriptions !== null || state.tracking !== null || state.redirectSlot !== null;
  if (!getsPushes || isResp3 === state.isResp3 || !call.mayAskStore) {
    state.isResp3 = isResp3;
    return reply;
  }
  return inOrder(call, (out, rows) => {
    state.isResp3 = isResp3;
    reply(out, rows);
  });
}

type Description = Readonly<Record<'mode' | 'role' | 'redisVersion', string>>;

const welcome =
  (version: number, id: number, { mode, role, redisVersion }: Description): Reply =>
  (out) => {
    // Inside EXEC, the version changes in the middle of a reply.
    out.isResp3 = version === 3;
    out.map(7);
    for (const text of ['server', 'redis', 'version', redisVersion, 'proto']) out.string(text);
    out.integer(version);
    out.string('id');
    out.integer(id);
    for (const text of ['mode', mode, 'role', role, 'modules']) out.string(text);
    out.array(0);
  };

const select: Answer = (call, state) => {
  const database = readDatabase(call, 1);
  if (typeof database !== 'number') return database;
  state.database = database;
  return OK;
};

/** Lines are sent before the turn's replies, so a later end would show the command itself. */
function endMonitor({ activity }: Call, { connection }: RespState): void {
  if (activity.monitors.connections.delete(connection)) activity.refresh();
}

const quit: Answer = (call, state) => {
  endMonitor(call, state);
  call.closes = true;
  return OK;
};

const reset: Answer = (call, state) => {
  // A certificate belongs to the connection, so its user stays.
  if (state.login.proof !== 'certificate') call.accessControl.logOut(state.login);
  call.server.pubsub.leave(state);
  state.replies = 'ON';
  state.isSilent = false;
  state.isNoEvict = false;
  state.isNoTouch = false;
  state.isResp3 = false;
  state.database = 0;
  state.name = '';
  state.queue = null;
  state.watch = null;
  state.tracking = null;
  endMonitor(call, state);
  return inOrder(call, (out) => {
    call.server.watching.leave(state);
    out.raw('+RESET\r\n');
  });
};

const id: Answer = ({ activity }, { connection }) =>
  literal(`:${activity.clients.idOffset + connection}\r\n`);
const getname: Answer = (_, { name }) => (name === '' ? NULL : (out) => out.string(name));
const setname: Answer = ({ args }, state) => setName(state, args, 2);

const setinfo: Answer = ({ args }, state) => {
  if (args.oneOf(2, ['LIB-NAME', 'LIB-VER']) === null) {
    return error(`ERR Unrecognized option '${args.quoted(2)}'`);
  }
  if (!isPrintable(args, 3)) {
    return error(`ERR ${args.text(2)} cannot contain spaces, newlines or special characters.`);
  }
  state[args.is(2, 'LIB-NAME') ? 'libraryName' : 'libraryVersion'] = args.quoted(3, NAME_BYTES_MAX);
  return OK;
};

const noEvict: Answer = ({ args }, state) => {
  if (args.oneOf(2, ['ON', 'OFF']) === null) return SYNTAX_ERROR;
  state.isNoEvict = args.is(2, 'ON');
  return OK;
};

// biome-ignore format: a table
export const CONNECTION_COMMANDS = localCommands('connection', [
  ['PING [message]', -1, LOCAL | COMMAND.WHILE_SUBSCRIBED, NO_KEY, ping,
    'Returns PONG or its argument', { findsMaster: true }],
  ['ECHO message', 2, LOCAL, NO_KEY, echoCommand, 'Returns its argument'],
  ['HELLO [protover [AUTH username password] [SETNAME name]]', -1,
    CONNECTION | SECRET | BEFORE_LOGIN, NO_KEY, hello, 'Chooses the protocol version', { switches: true }],
  ['AUTH [username] password', -2, CONNECTION | SECRET | BEFORE_LOGIN, NO_KEY, auth, 'Logs the connection in as a user'],
  ['SELECT database', 2, CONNECTION, NO_KEY, select, 'Selects a database, 0 to 15', { switches: true }],
  ['QUIT', -1, CONTROL | BEFORE_LOGIN | COMMAND.WHILE_SUBSCRIBED, NO_KEY, quit, 'Closes the connection'],
  ['RESET', 1, CONTROL | BEFORE_LOGIN | COMMAND.WHILE_SUBSCRIBED, NO_KEY, reset, 'Resets the connection to the state of a new one'],
  ['CLIENT|ID', 2, CONNECTION, NO_KEY, id, "Returns the connection's id, which is unique in the cluster"],
  ['CLIENT|GETNAME', 2, CONNECTION, NO_KEY, getname, "Returns the connection's name"],
  ['CLIENT|SETNAME name', 3, CONNECTION, NO_KEY, setname, 'Names the connection', OF_SENTINEL],
  ['CLIENT|SETINFO <LIB-NAME | LIB-VER> value', 4, CONNECTION, NO_KEY, setinfo,
    "Sets the library's name or version for CLIENT LIST", OF_SENTINEL],
  ['CLIENT|NO-EVICT <ON | OFF>', 3, CONNECTION, NO_KEY, noEvict,
    'Sets a flag that CLIENT LIST shows'],
]);
