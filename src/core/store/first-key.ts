/** Chooses what to prefetch for a command (look-ahead.ts). */
import { getU32BE } from '../../base/bytes.ts';
import type { CommandView } from '../command.ts';
import { TX_COMMAND_BYTES, TX_HEAD_BYTES } from '../transaction.ts';
import { isTransaction, KEY_BYTES_MAX } from '../types.ts';
import type { LookAhead } from './look-ahead.ts';

/** The offset of the key in a transaction's first step. Its length stands before it. */
const FIRST_KEY_AT = TX_HEAD_BYTES + 24;

/** Adds the command's key and value, or the first key of a transaction, which may be malformed. */
export function addFirstKey(ahead: LookAhead, bytes: Uint8Array, view: CommandView): void {
  const { keyAt, keyBytes, valueAt, valueBytes } = view;
  const spare = valueBytes - TX_HEAD_BYTES - TX_COMMAND_BYTES;
  if (spare < 0 || !isTransaction(view.operation)) {
    ahead.add(keyAt, keyAt + keyBytes, valueAt, valueAt + valueBytes);
    return;
  }
  const at = valueAt + FIRST_KEY_AT;
  ahead.add(at, at + Math.min(getU32BE(bytes, at - 4), spare, KEY_BYTES_MAX));
}
