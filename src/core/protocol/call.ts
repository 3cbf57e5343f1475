/** Turns a native client's CALL into a row of the outbox. See docs/protocol/commands.md. */
import { error, type Reply } from '../commands/replies.ts';
import { COMMAND, hasFlag } from '../commands/row.ts';
import type { ProtocolOut } from './requests.ts';
import { newRespState } from './resp/state.ts';
import { findCommand } from './resp/table.ts';
import { FLAG, REQUEST } from './wire.ts';

/** `out.frame` is complete. */
export function pushCall(connection: number, out: ProtocolOut): void {
  const { frame, requests } = out;
  const list = out.call.listReader;
  const fault = list.validate(frame.source, frame.valueAt, frame.valueAt + frame.valueBytes);
  const isWrite = (list.flags & COMMAND.WRITES) !== 0;
  const isReadOnly = frame.command === REQUEST.READ_CALL || (frame.flags & FLAG.STALE) !== 0;
  if (fault === 'UNKNOWN_COMMAND') {
    requests.pushLocal(connection, frame, answerLocally(connection, out));
  } else if (fault !== null || (isWrite && isReadOnly)) {
    requests.pushError(connection, frame, fault ?? 'MALFORMED');
  } else {
    if (!isWrite) frame.command = REQUEST.READ_CALL;
    if (!isWrite) frame.flags &= ~FLAG.SESSION;
    requests.push(connection, frame);
  }
  list.end();
}

/** The reader stands at the first command that the store does not know. */
function answerLocally(connection: number, { call }: ProtocolOut): Reply {
  const { args, commands, conditions, database } = call.listReader;
  const command = findCommand(args);
  if (typeof command === 'function') return command;
  if (hasFlag(command, COMMAND.CONNECTION)) {
    return error(`ERR '${command.name}' needs a connection of a Redis client`);
  }
  if (commands + conditions > 1) return error(`ERR '${command.name}' must be sent alone`);
  const state = newRespState(connection, 0);
  state.database = database;
  return command.translate!(call.answering(args, state), state);
}
