/** Runs JSON commands on a real store, for tests. */
import { decodeUtf8, encodeUtf8 } from '../../../base/text.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { encodeCommandList } from '../../commands/payload.ts';
import { RESULT_HEAD_BYTES } from '../../commands/result-reader.ts';
import { OPERATION } from '../../types.ts';
import { Replica } from './fixture.ts';

/** Its memory has room for the largest document. */
export const newReplica = (): Replica => Replica.formed({}, { regionBytes: 32 * 1024 * 1024 });

/** A string stands for its words. The reply is UTF-8, with blanks for its line ends. */
export function send(replica: Replica, command: string | readonly string[], protocol: 2 | 3 = 2) {
  const given = typeof command === 'string' ? command.split(' ') : command;
  const words = given.map((word) => latin1(encodeUtf8(word)));
  const value = encodeCommandList([{ words, protocol }]);
  const reply = replica
    .one({ operation: OPERATION.COMMANDS, value })
    .value.slice(RESULT_HEAD_BYTES);
  return decodeUtf8(latin1Bytes(reply)).replaceAll('\r\n', ' ').trimEnd();
}

/** The reply of JSON.GET without its length, or its error. */
export const get = (replica: Replica, ...words: string[]): string =>
  send(replica, ['JSON.GET', ...words]).replace(/^\$\d+ /, '');
