/** Puts the ticket of a held pop into the key of a request's command. */
import { concatBytes } from '../../base/bytes.ts';
import {
  authorEnd,
  COMMAND_FLAG,
  encodeCommand,
  newCommandView,
  readCommand,
} from '../../core/command.ts';
import type { RoutedRequest } from '../group-state/batch.ts';

const { AUTHOR, TICKET } = COMMAND_FLAG;

/** The command is COMMANDS without a session, and keeps its author. */
export function withTicketKey(request: RoutedRequest, ticket: Uint8Array): RoutedRequest {
  const { operation, source, at, bytes } = request;
  const view = newCommandView();
  readCommand(source, at, at + bytes, view);
  const isSigned = (view.flags & AUTHOR) !== 0;
  const author = source.subarray(view.keyAt, authorEnd(view));
  const command = encodeCommand({
    operation,
    flags: isSigned ? view.flags | TICKET : view.flags,
    key: isSigned ? concatBytes([author, ticket]) : ticket,
    value: source.subarray(view.valueAt, view.valueAt + view.valueBytes),
  });
  return { ...request, source: command, at: 0, bytes: command.length };
}
