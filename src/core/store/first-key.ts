/** Chooses what to prefetch for a command (look-ahead.ts). */
import { getU32BE } from '../../base/bytes.ts';
import type { CommandView } from '../command.ts';
import { TX_COMMAND_BYTES, TX_HEAD_BYTES } from '../transaction.ts';
import { LIST_HEAD_BYTES } from '../commands/list.ts';
import { isCommandList, isTransaction, KEY_BYTES_MAX } from '../types.ts';
import type { LookAhead } from './look-ahead.ts';

/** The offset of the key in a transaction's first step. Its length stands before it. */
const FIRST_KEY_AT = TX_HEAD_BYTES + 24;

/** The offset of the first command's name in a list without conditions and rights. */
const FIRST_NAME_AT = LIST_HEAD_BYTES + 12;

/** Adds the command's key and value, or the first key of a payload, which may be malformed. */
export function addFirstKey(ahead: LookAhead, bytes: Uint8Array, view: CommandView): void {
  const { keyAt, keyBytes, valueAt, valueBytes } = view;
  if (isCommandList(view.operation)) {
    addSecondWord(ahead, bytes, valueAt, valueAt + valueBytes);
    return;
  }
  const spare = valueBytes - TX_HEAD_BYTES - TX_COMMAND_BYTES;
  if (spare < 0 || !isTransaction(view.operation)) {
    ahead.add(keyAt, keyAt + keyBytes, valueAt, valueAt + valueBytes);
    return;
  }
  const at = valueAt + FIRST_KEY_AT;
  ahead.add(at, at + Math.min(getU32BE(bytes, at - 4), spare, KEY_BYTES_MAX));
}

/** Most commands have their key there. A range that is no key only wastes its lookup. */
function addSecondWord(ahead: LookAhead, bytes: Uint8Array, from: number, end: number): void {
  const nameAt = from + FIRST_NAME_AT;
  const at = nameAt > end ? end + 1 : nameAt + getU32BE(bytes, nameAt - 4) + 4;
  const length = at > end ? 0 : getU32BE(bytes, at - 4);
  if (at + length > end || length > KEY_BYTES_MAX) ahead.add(from, from);
  else ahead.add(at, at + length);
}
