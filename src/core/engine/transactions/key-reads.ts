/** The commands of a transaction that read one key. Each pushes one row. */
import { asciiBytes } from '../../../base/text.ts';
import { SINCE } from '../../capabilities.ts';
import { TYPE } from '../../commands/collection.ts';
import { byteRange } from '../../commands/key-space.ts';
import { nameOfType } from '../../commands/value-types.ts';
import { TX } from '../../transaction.ts';
import { STATUS } from '../../types.ts';
import { NO_DEADLINE } from '../table/record.ts';
import type { TxContext } from './context.ts';
import type { DraftKey } from './draft-key.ts';
import { isLong, lengthOf, rangeOf } from './draft-values.ts';
import type { TxRows } from './rows.ts';

/** A command that can reply in pieces does so if its rows would be longer. */
const ROWS_BYTES_MAX = 1024 * 1024;
/** The bytes of each type's name, by its code. */
const TYPE_NAMES = new Map<number, Uint8Array>();
const encodeName = (type: number): Uint8Array => asciiBytes(nameOfType(type));

export function readKey(context: TxContext, key: DraftKey): void {
  const { command, draft, progress, rows, now } = context;
  draft.countLookup(key);
  if (!key.exists) {
    rows.push(STATUS.NOT_FOUND, 0);
    return;
  }
  const { revision, deadline } = key;
  const isAboutExpiry = command.operation === TX.TTL || command.operation === TX.EXPIRE_TIME;
  if (!isAboutExpiry && refusesCollection(rows, key)) return;
  switch (command.operation) {
    case TX.GET:
      rows.push(STATUS.VALUE, revision);
      // Every GET in a script comes here, so the usual case makes no further call.
      if (key.type !== TYPE.STRING || key.edits !== null || progress.isInPieces) get(context, key);
      else if (rows.used + key.valueBytes > ROWS_BYTES_MAX) get(context, key);
      else rows.append(key.value, key.valueAt, key.valueBytes);
      break;
    case TX.LENGTH:
      rows.pushNumber(revision, lengthOf(key));
      break;
    case TX.GET_RANGE:
      getRange(context, key);
      break;
    case TX.TTL:
      rows.pushNumber(revision, deadline === NO_DEADLINE ? -1 : Math.max(1, deadline - now));
      break;
    default:
      rows.pushNumber(
        revision,
        deadline === NO_DEADLINE ? -1 : Math.max(0, deadline - draft.clockOffset),
      );
  }
}

/** If the key holds a collection, pushes WRONG_TYPE with the name of its type. */
export function refusesCollection(rows: TxRows, { type, revision }: DraftKey): boolean {
  if (type === TYPE.STRING || type === TYPE.LONG_STRING) return false;
  const name = TYPE_NAMES.getOrInsertComputed(type, encodeName);
  rows.push(STATUS.WRONG_TYPE, revision);
  rows.append(name, 0, name.length);
  return true;
}

function get(context: TxContext, key: DraftKey): void {
  if (!needsPieces(context, key, lengthOf(key))) appendRange(context, key, 0, lengthOf(key));
}

function getRange(context: TxContext, key: DraftKey): void {
  const { command, rows } = context;
  const { from, to } = byteRange(lengthOf(key), command.number, command.second);
  rows.push(STATUS.VALUE, key.revision);
  if (from < to && !needsPieces(context, key, to - from)) appendRange(context, key, from, to);
}

function appendRange({ draft, rows }: TxContext, key: DraftKey, from: number, to: number): void {
  if (isLong(key) && !rows.admits(to - from)) return;
  const part = rangeOf(draft, key, from, to);
  rows.append(part, 0, part.length);
}

/** Whether the command's `inPieces` is to reply, so that its step need not read these bytes of the key. */
function needsPieces({ call, progress, rows }: TxContext, key: DraftKey, bytes: number): boolean {
  if (isLong(key) || rows.used + bytes > ROWS_BYTES_MAX) {
    const isOffered = progress.command?.inPieces != null && !call.isInScript;
    progress.isInPieces = isOffered && call.level >= SINCE.largeValues;
  }
  return progress.isInPieces;
}
