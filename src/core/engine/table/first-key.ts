/** Chooses what to prefetch for a command (look-ahead.ts). */
import { getU32BE } from '../../../base/bytes.ts';
import type { CommandView } from '../../command.ts';
import { LIST_HEAD_BYTES } from '../../commands/payload.ts';
import { TX_COMMAND_BYTES, TX_HEAD_BYTES } from '../../transaction.ts';
import { isCommandList, isTransaction, KEY_BYTES_MAX } from '../../types.ts';
import type { LookAhead } from './look-ahead.ts';

/** The offset of the key in a transaction's first step. Its length stands before it. */
const FIRST_KEY_AT = TX_HEAD_BYTES + 24;

/** In a list without conditions or rights: the offset of the first command's first word. */
const FIRST_WORD_AT = LIST_HEAD_BYTES + 8;
/** `EVAL` in lower case. */
const EVAL = 0x6576_616c;

/** Adds the command's key and value, or the first key of a payload, which may be malformed. */
export function addFirstKey(ahead: LookAhead, bytes: Uint8Array, view: CommandView): void {
  const { keyAt, keyBytes, valueAt, valueBytes } = view;
  if (isCommandList(view.operation)) {
    addLikelyKey(ahead, bytes, valueAt, valueAt + valueBytes);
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

/** Most commands have a key as word 1, and scripts as word 3. A wrong guess only costs a lookup. */
function addLikelyKey(ahead: LookAhead, bytes: Uint8Array, from: number, end: number): void {
  let at = end - from < FIRST_WORD_AT ? end : from + FIRST_WORD_AT + getU32BE(bytes, from + 8);
  const isScript = end - at >= 8 && (getU32BE(bytes, at + 4) | 0x2020_2020) === EVAL;
  for (let left = isScript ? 3 : 1; left > 0 && end - at >= 4; left--)
    at += 4 + getU32BE(bytes, at);
  const length = end - at < 4 ? 0 : Math.min(getU32BE(bytes, at), end - at - 4, KEY_BYTES_MAX);
  if (length === 0) ahead.add(from, from);
  else ahead.add(at + 4, at + 4 + length);
}
