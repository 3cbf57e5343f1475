/**
 * Turns a native client's CALL into a row of the outbox. See docs/internals/protocol/commands.md.
 */

import type { ErrorCode } from '../../base/errors.ts';
import { shownName } from '../access/check.ts';
import { ACCESS } from '../access/rights.ts';
import { Arguments } from '../commands/arguments.ts';
import { withCondition } from '../commands/payload.ts';
import { error, REPLIES, type Reply } from '../commands/replies.ts';
import { CARRIES_AUTHOR, CARRIES_RIGHTS, COMMAND, hasFlag } from '../commands/row.ts';
import { TX_BYTES_MAX } from '../transaction.ts';
import type { Login, Refusal } from './logins.ts';
import { waitWithFrame } from './native-rights.ts';
import { type ProtocolOut, signLast } from './requests.ts';
import { withReceivers } from './resp/receivers.ts';
import { newRespState } from './resp/state.ts';
import { findCommand } from './resp/table.ts';
import type { Upload } from './upload.ts';
import { FLAG, REQUEST, SESSION_PREFIX_BYTES } from './wire.ts';

/** `out.frame` is complete. `upload` has its staged words. */
export function pushCall(login: Login, out: ProtocolOut, upload: Upload | null): void {
  const { frame, requests } = out;
  const list = out.call.listReader;
  const rows = requests.count;
  const end = frame.valueAt + frame.valueBytes;
  const fault = list.validate(frame.source, frame.valueAt, end, out.call.server.offeredLevel());
  const isWrite = (list.flags & COMMAND.WRITES) !== 0;
  const isReadOnly = frame.command === REQUEST.READ_CALL || (frame.flags & FLAG.STALE) !== 0;
  // Only a node may say what the caller's rights are, set a bit of `asks`, count subscribers or stage words.
  const isOfNode =
    list.rightsBytes > 0 || list.asksForReadKeys || list.isNoTouch || list.hasNodeCondition;
  if (fault === 'UNKNOWN_COMMAND') {
    const answer = answerLocally(login, out);
    if (typeof answer === 'string') requests.pushError(login.connection, frame, answer);
    else requests.pushLocal(login.connection, frame, answer);
  } else if (fault !== null || (isWrite && isReadOnly) || isOfNode) {
    requests.pushError(login.connection, frame, fault ?? 'MALFORMED');
  } else {
    if (!isWrite) frame.command = REQUEST.READ_CALL;
    if (!isWrite) frame.flags &= ~FLAG.SESSION;
    const refusal = login.rights.isAll ? null : checkList(login, out);
    if (refusal !== null) requests.pushError(login.connection, frame, refusal.code);
    else if ((list.flags & COMMAND.CATALOG) !== 0) pushChange(login, out);
    else {
      if (upload !== null) addStaged(upload, out);
      if ((list.flags & CARRIES_RIGHTS) !== 0 && !login.rights.isAll) addRights(login, out);
      if (frame.valueBytes <= TX_BYTES_MAX) pushList(login, out);
      else requests.pushError(login.connection, frame, 'TRANSACTION_TOO_LARGE');
    }
    if (isWrite && (list.flags & CARRIES_AUTHOR) !== 0 && requests.count > rows)
      signLast(out, login);
  }
  list.end();
}

function pushList({ connection }: Login, out: ProtocolOut): void {
  const { frame, requests, call } = out;
  requests.push(connection, frame);
  if ((call.listReader.flags & COMMAND.PUBLISHES) === 0) return;
  const reply = withReceivers(out, REPLIES);
  if (reply !== REPLIES) requests.setReply(reply);
}

function checkList(login: Login, { frame, call }: ProtocolOut): Refusal | null {
  const { listReader: list, accessControl } = call;
  list.begin(frame.source, frame.valueAt, frame.valueAt + frame.valueBytes);
  for (let left = list.conditions; left > 0; left--) {
    list.nextCondition();
    const { database, bytes, keyAt, keyBytes } = list;
    if (!login.rights.allowsKey(ACCESS.READ, database, bytes, keyAt, keyBytes)) {
      const name = shownName(bytes, keyAt, keyBytes);
      return accessControl.judge(login, { denial: 'key', command: 'watch', name }, 'watch');
    }
  }
  for (let left = list.commands; left > 0; left--) {
    const command = list.next();
    const refusal = accessControl.check(login, command, list.args, list.database);
    if (refusal !== null) return refusal;
  }
  return null;
}

function addStaged({ condition }: Upload, out: ProtocolOut): void {
  const { source, valueAt, valueBytes } = out.frame;
  const payload = withCondition(source.subarray(valueAt, valueAt + valueBytes), condition);
  out.call.list.adopt(payload, 0, payload.length);
  out.call.list.finish();
  replacePayload(out);
}

function addRights({ user }: Login, out: ProtocolOut): void {
  const { frame, call } = out;
  // The list must not overwrite the payload that it adopts.
  if (frame.source === call.list.bytes) frame.source = frame.source.slice();
  call.list.adopt(frame.source, frame.valueAt, frame.valueBytes);
  call.list.finish(user!.encodedRights);
  replacePayload(out);
}

/** Points the frame at `call.list`. A session's prefix has to be in the same bytes. */
function replacePayload({ frame, call: { list } }: ProtocolOut): void {
  frame.valueAt = 0;
  frame.valueBytes = list.used;
  if ((frame.flags & FLAG.SESSION) !== 0) {
    frame.sessionAt = list.keep(frame.source, frame.sessionAt, SESSION_PREFIX_BYTES);
  }
  frame.source = list.bytes;
}

const notAlone = (name: string): Reply => error(`ERR '${name}' must be sent alone`);

const CHANGE_NOT_ALONE = error("ERR 'acl' and 'member' must be sent alone");

function pushChange(login: Login, out: ProtocolOut): void {
  const { frame, requests, call } = out;
  const { listReader: reader, list } = call;
  if (reader.commands + reader.conditions > 1) {
    requests.pushLocal(login.connection, frame, CHANGE_NOT_ALONE);
    return;
  }
  reader.begin(frame.source, frame.valueAt, frame.valueAt + frame.valueBytes);
  const command = reader.next();
  const words = call.accessControl.prepareChange(login, command, reader.args);
  if (words === 'wait') waitWithFrame(login, out);
  else if (words instanceof Arguments) {
    list.clear();
    list.add(words, command.flags, 0, reader.isResp3);
    list.finish();
    replacePayload(out);
    requests.push(login.connection, frame);
  } else if (words.text === null) requests.pushError(login.connection, frame, words.code);
  else requests.pushLocal(login.connection, frame, error(words.text));
}

/** The reader stands at the first command that the store does not know. */
function answerLocally(login: Login, { call }: ProtocolOut): Reply | ErrorCode {
  const { args, commands, conditions, database } = call.listReader;
  const command = findCommand(args, call.server.offeredLevel());
  if (typeof command === 'function') return command;
  if (hasFlag(command, COMMAND.CONNECTION)) {
    return error(`ERR '${command.name}' needs a connection of a Redis client`);
  }
  if (commands + conditions > 1) return notAlone(command.name);
  const refusal = call.accessControl.check(login, command, args, database);
  if (refusal !== null) return refusal.code;
  const state = newRespState(login, 0);
  state.database = database;
  return command.translate!(call.answering(args, state), state);
}
