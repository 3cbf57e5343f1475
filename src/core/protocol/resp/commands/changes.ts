/** CHANGES, which watches keys. See docs/internals/protocol/watch.md. */
import type { Arguments } from '../../../commands/arguments.ts';
import { error, OK, type Reply, refusal, SYNTAX_ERROR } from '../../../commands/replies.ts';
import { CONNECTION, NO_KEY, READS } from '../../../commands/row.ts';
import { KEY_BYTES_MAX } from '../../../types.ts';
import { type Answer, localCommands, refuse } from '../local.ts';
import {
  allowsScope,
  CURSOR_BYTES_MAX,
  type Cursor,
  PREFIX_BYTES_MAX,
  readCursor,
  WATCH_ID_BYTES_MAX,
  type WatchRequest,
} from '../watching.ts';

export const LONG_PREFIX = error(`ERR a prefix cannot be longer than ${PREFIX_BYTES_MAX} bytes`);
const LONG_ID = error(`ERR a watch's id cannot be longer than ${WATCH_ID_BYTES_MAX} bytes`);
const ID_IN_USE = error('ERR this connection already has a watch with that id');
const NEEDS_RESP3 = error('ERR a watch sends pushes, so it needs RESP3. Send HELLO 3 first.');
const NOT_IN_MULTI = error('ERR Command not allowed inside a transaction');

function readRequest(args: Arguments, database: number): WatchRequest | Reply {
  const kind = args.oneOf(3, ['KEY', 'PREFIX']);
  if (kind === null) return SYNTAX_ERROR;
  if (args.bytes[2]! > WATCH_ID_BYTES_MAX) return LONG_ID;
  const isPrefix = kind === 'PREFIX';
  if (isPrefix && args.bytes[4]! > PREFIX_BYTES_MAX) return LONG_PREFIX;
  if (args.bytes[4]! > KEY_BYTES_MAX) return refusal('KEY_TOO_LARGE');
  let after: Cursor | null = null;
  let hasValues = true;
  for (let word = 5; word < args.count; word++) {
    if (args.is(word, 'NOVALUES')) hasValues = false;
    else if (after === null && args.is(word, 'AFTER') && ++word < args.count) {
      after = args.bytes[word]! > CURSOR_BYTES_MAX ? null : readCursor(args.text(word));
      if (after === null) return refusal('BAD_CURSOR');
    } else return SYNTAX_ERROR;
  }
  return { id: args.text(2), database, name: args.text(4), isPrefix, after, hasValues };
}

const watch: Answer = (call, state) => {
  if (!call.mayAskStore) return NOT_IN_MULTI;
  if (!state.isResp3) return NEEDS_RESP3;
  const request = readRequest(call.args, state.database);
  if (typeof request === 'function') return request;
  const { accessControl, server } = call;
  if (!allowsScope(state.login.rights, request)) {
    const denial = request.isPrefix ? 'listing' : 'key';
    const command = 'changes|watch';
    return refuse(
      call,
      accessControl.judge(state.login, { denial, command, name: null }, command)!,
    );
  }
  // It begins once the earlier replies are written.
  return (out, rows) => (server.watching.watch(state, request) ? OK : ID_IN_USE)(out, rows);
};

const byId =
  (action: 'sync' | 'unwatch'): Answer =>
  ({ args, server, mayAskStore }, state) => {
    if (!mayAskStore) return NOT_IN_MULTI;
    if (args.bytes[2]! > WATCH_ID_BYTES_MAX) return LONG_ID;
    const id = args.text(2);
    return (out) => out.integer(Number(server.watching[action](state, id)));
  };

// biome-ignore format: a table
export const CHANGES_COMMANDS = localCommands('generic', [
  ['CHANGES|WATCH id <KEY | PREFIX> name [AFTER cursor] [NOVALUES]', -5, CONNECTION | READS, NO_KEY,
    watch, 'Pushes every change of a key or a prefix'],
  ['CHANGES|SYNC id', 3, CONNECTION, NO_KEY, byId('sync'),
    'Asks for a push message once a watch has delivered every write made so far'],
  ['CHANGES|UNWATCH id', 3, CONNECTION, NO_KEY, byId('unwatch'), 'Ends a watch'],
]);
