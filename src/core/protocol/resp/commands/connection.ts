/** The commands about the connection itself. */
import type { Arguments } from '../arguments.ts';
import { commandGroup, NO_KEY, type Translate } from '../command.ts';
import {
  error,
  literal,
  NOT_AN_INTEGER,
  NULL,
  OK,
  type Reply,
  SYNTAX_ERROR,
  wrongArity,
} from '../replies.ts';
import type { RespState } from '../state.ts';

/** Programs choose commands by the version. This one promises none that are missing here. */
export const REDIS_VERSION = '7.2.0';
const NAME_BYTES_MAX = 1024;

const PONG = literal('+PONG\r\n');
const WRONG_USER = error('WRONGPASS invalid username-password pair or user is disabled.');

const echo: Translate = ({ args }) => {
  const text = new Uint8Array(args.view(1));
  return (out) => out.bulk(text, 0, text.length);
};

const ping: Translate = (call, state) => {
  if (call.args.count > 2) return wrongArity('ping');
  return call.args.count === 1 ? PONG : echo(call, state);
};

/** There are no users yet. Like a Redis without a password, we accept any for `default`. */
const isDefaultUser = (args: Arguments, word: number): boolean =>
  args.is(word, 'DEFAULT') && args.text(word) === 'default';

const auth: Translate = ({ args }) => {
  if (args.count > 3) return SYNTAX_ERROR;
  if (args.count === 3) return isDefaultUser(args, 1) ? OK : WRONG_USER;
  return error(
    'ERR AUTH <password> called without any password configured for the default user. ' +
      'Are you sure your configuration is correct?',
  );
};

const isPrintable = (args: Arguments, word: number): boolean =>
  args.view(word).every((byte) => byte > 0x20 && byte < 0x7f);

function setName(state: RespState, args: Arguments, word: number): Reply {
  if (!isPrintable(args, word)) {
    return error('ERR Client names cannot contain spaces, newlines or special characters.');
  }
  if (args.bytes[word]! > NAME_BYTES_MAX) {
    return error(`ERR Client names cannot be longer than ${NAME_BYTES_MAX} bytes.`);
  }
  state.name = args.text(word);
  return OK;
}

const hello: Translate = ({ args }, state) => {
  const version = args.count > 1 ? args.integer(1) : 2 + Number(state.isResp3);
  if (version === null) return error('ERR Protocol version is not an integer or out of range');
  if (version !== 2 && version !== 3) return error('NOPROTO unsupported protocol version');
  for (let word = 2; word < args.count; word++) {
    let reply: Reply;
    if (args.is(word, 'AUTH') && word + 2 < args.count) {
      reply = isDefaultUser(args, word + 1) ? OK : WRONG_USER;
      word += 2;
    } else if (args.is(word, 'SETNAME') && word + 1 < args.count)
      reply = setName(state, args, ++word);
    else reply = error(`ERR Syntax error in HELLO option '${args.quoted(word)}'`);
    if (reply !== OK) return reply;
  }
  state.isResp3 = version === 3;
  return welcome(version, state.connection);
};

const welcome =
  (version: number, id: number): Reply =>
  (out) => {
    // Inside EXEC, the version changes in the middle of a reply.
    out.isResp3 = version === 3;
    out.map(7);
    for (const text of ['server', 'redis', 'version', REDIS_VERSION, 'proto']) out.string(text);
    out.integer(version);
    out.string('id');
    out.integer(id);
    for (const text of ['mode', 'standalone', 'role', 'master', 'modules']) out.string(text);
    out.array(0);
  };

/** Null: the word names database 0, the only one. */
export function databaseError(args: Arguments, word: number): Reply | null {
  const index = args.integer(word);
  if (index === null) return NOT_AN_INTEGER;
  if (index !== (index | 0)) {
    return error('ERR value is out of range, value must between -2147483648 and 2147483647');
  }
  return index === 0 ? null : error('ERR DB index is out of range');
}

const select: Translate = ({ args }) => databaseError(args, 1) ?? OK;

const quit: Translate = (call) => {
  call.closes = true;
  return OK;
};

const reset: Translate = (_, state) => {
  state.isResp3 = false;
  state.name = '';
  state.queue = null;
  state.watch = null;
  return literal('+RESET\r\n');
};

const id: Translate = (_, { connection }) => literal(`:${connection}\r\n`);
const getname: Translate = (_, { name }) => (name === '' ? NULL : (out) => out.string(name));
const setname: Translate = ({ args }, state) => setName(state, args, 2);

const setinfo: Translate = ({ args }) => {
  if (args.oneOf(2, ['LIB-NAME', 'LIB-VER']) === null) {
    return error(`ERR Unrecognized option '${args.quoted(2)}'`);
  }
  if (isPrintable(args, 3)) return OK;
  return error(`ERR ${args.text(2)} cannot contain spaces, newlines or special characters.`);
};

const noEvict: Translate = ({ args }) =>
  args.oneOf(2, ['ON', 'OFF']) === null ? SYNTAX_ERROR : OK;

export const CONNECTION_COMMANDS = commandGroup('connection', [
  ['ping', -1, 'local', NO_KEY, ping, 'Returns PONG or its argument'],
  ['echo', 2, 'local', NO_KEY, echo, 'Returns its argument'],
  ['hello', -1, 'local', NO_KEY, hello, 'Chooses the protocol version'],
  ['auth', -2, 'local', NO_KEY, auth, 'Accepts any password of the user default'],
  ['select', 2, 'local', NO_KEY, select, 'Selects database 0'],
  ['quit', -1, 'control', NO_KEY, quit, 'Closes the connection'],
  ['reset', 1, 'control', NO_KEY, reset, 'Makes the connection like a new one'],
  ['client|id', 2, 'local', NO_KEY, id, "Returns the connection's number"],
  ['client|getname', 2, 'local', NO_KEY, getname, "Returns the connection's name"],
  ['client|setname', 3, 'local', NO_KEY, setname, 'Names the connection'],
  ['client|setinfo', 4, 'local', NO_KEY, setinfo, "Accepts the library's name or version"],
  ['client|no-evict', 3, 'local', NO_KEY, noEvict, 'Accepts ON or OFF'],
]);
