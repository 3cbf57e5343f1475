/** The commands of a transaction that read one key. Each pushes one row. */
import { asciiBytes } from '../../../base/text.ts';
import { TYPE } from '../../commands/collection.ts';
import { nameOfType } from '../../commands/value-types.ts';
import { TX } from '../../transaction.ts';
import { STATUS } from '../../types.ts';
import { NO_DEADLINE } from '../table/record.ts';
import type { TxContext } from './context.ts';
import type { DraftKey } from './draft-key.ts';
import { rangeOf } from './draft-values.ts';
import type { TxRows } from './rows.ts';

export function readKey(context: TxContext, key: DraftKey): void {
  const { command, draft, rows, now } = context;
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
      if (key.edits === null) rows.append(key.value, key.valueAt, key.valueBytes);
      else rows.append(key.edits.read(0, key.valueBytes), 0, key.valueBytes);
      break;
    case TX.LENGTH:
      rows.pushNumber(revision, key.valueBytes);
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
  if (type === TYPE.STRING) return false;
  const name = asciiBytes(nameOfType(type));
  rows.push(STATUS.WRONG_TYPE, revision);
  rows.append(name, 0, name.length);
  return true;
}

/** As in Redis 7, an end before the start of the value counts as its first byte. */
function getRange({ command, rows, draft }: TxContext, key: DraftKey): void {
  const { number: first, second: last } = command;
  const { valueBytes } = key;
  rows.push(STATUS.VALUE, key.revision);
  if (last < first && first < 0) return;
  const from = Math.max(0, first < 0 ? valueBytes + first : first);
  const through = Math.min(valueBytes - 1, Math.max(0, last < 0 ? valueBytes + last : last));
  if (from > through) return;
  const part = rangeOf(draft, key, from, through + 1);
  rows.append(part, 0, part.length);
}
