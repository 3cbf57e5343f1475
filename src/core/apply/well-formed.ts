/**
 * Validates a write command's operation, flags and operands.
 *
 * An unsupported flag or operand makes the command MALFORMED. Ignoring it would mislead the client.
 */

import { AUTHOR_BYTES_MAX } from '../access/audit-record.ts';
import {
  COMMAND_FLAG,
  type CommandView,
  LABEL_BYTES,
  LABELLED_TICKET_BYTES,
  TICKET_KEY_BYTES,
} from '../command.ts';
import { KEY_BYTES_MAX, OPERATION } from '../types.ts';

const { SESSION, NO_GROWTH, FOR_MEMORY, AUTHOR, AFTER_POP, TICKET, RECORDS_JOB } = COMMAND_FLAG;
const UNKNOWN = -1;

/** The flags that each operation allows; UNKNOWN if the operation is not a write. */
const FLAGS_ALLOWED = flagsAllowed();

function flagsAllowed(): Int16Array {
  const table = new Int16Array(256).fill(UNKNOWN);
  table[OPERATION.PUT] = SESSION;
  table[OPERATION.DELETE] = SESSION;
  table[OPERATION.COMPARE_AND_SWAP] = SESSION;
  table[OPERATION.INCREMENT] = SESSION;
  table[OPERATION.APPEND] = SESSION;
  table[OPERATION.TRANSACTION] = SESSION | AUTHOR;
  table[OPERATION.COMMANDS] = SESSION | NO_GROWTH | AUTHOR | AFTER_POP | TICKET | RECORDS_JOB;
  table[OPERATION.CLOCK] = 0;
  table[OPERATION.EVICT] = 0;
  table[OPERATION.LOSE] = 0;
  table[OPERATION.ETCD] = 0;
  table[OPERATION.OPEN_SESSION] = 0;
  table[OPERATION.CLOSE_SESSION] = SESSION;
  table[OPERATION.SETTINGS] = SESSION | AUTHOR;
  return table;
}

/** Whether a write acts on the database in its head. */
export const usesDatabase = (operation: number): boolean => operation <= OPERATION.TRANSACTION;

/** Whether the command's flags and operands are valid for its operation. */
export function isWellFormed({ operation, flags, keyBytes, valueBytes }: CommandView): boolean {
  const allowed = FLAGS_ALLOWED[operation]!;
  if (allowed === UNKNOWN || (flags & ~(allowed | FOR_MEMORY)) !== 0 || keyBytes > KEY_BYTES_MAX)
    return false;
  if ((flags & (AUTHOR | TICKET)) !== 0) {
    const authorBytes = (flags & TICKET) === 0 ? keyBytes : keyBytes - TICKET_KEY_BYTES;
    return (flags & AUTHOR) !== 0 && authorBytes > 0 && authorBytes <= AUTHOR_BYTES_MAX;
  }
  switch (operation) {
    case OPERATION.DELETE:
      return valueBytes === 0;
    case OPERATION.OPEN_SESSION:
      return keyBytes === 0 && (valueBytes === 0 || valueBytes === 8);
    case OPERATION.CLOSE_SESSION:
      return keyBytes === 0 && valueBytes === 0;
    case OPERATION.COMMANDS:
      if (keyBytes === TICKET_KEY_BYTES || keyBytes === LABELLED_TICKET_BYTES) return true;
      return keyBytes === 0 || keyBytes === LABEL_BYTES;
    case OPERATION.ETCD:
      return keyBytes === 0 || keyBytes === LABEL_BYTES;
    case OPERATION.CLOCK:
    case OPERATION.EVICT:
    case OPERATION.LOSE:
    case OPERATION.TRANSACTION:
    case OPERATION.SETTINGS:
      return keyBytes === 0;
    default:
      return true;
  }
}
