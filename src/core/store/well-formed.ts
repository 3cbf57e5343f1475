/**
 * Validates a write command's operation, flags and operands.
 *
 * An unsupported flag or operand makes the command MALFORMED. Ignoring it would mislead the client.
 */
import { COMMAND_FLAG, type CommandView } from '../command.ts';
import { KEY_BYTES_MAX, OPERATION } from '../types.ts';

const { SESSION, DEADLINE, IF_ABSENT, IF_PRESENT, KEEP_DEADLINE, RETURN_OLD } = COMMAND_FLAG;
const UNKNOWN = -1;

/** The flags that each operation allows; UNKNOWN if the operation is not a write. */
const FLAGS_ALLOWED = flagsAllowed();

function flagsAllowed(): Int16Array {
  const table = new Int16Array(256).fill(UNKNOWN);
  table[OPERATION.PUT] = SESSION | DEADLINE | IF_ABSENT | IF_PRESENT | KEEP_DEADLINE | RETURN_OLD;
  table[OPERATION.DELETE] = SESSION | RETURN_OLD;
  table[OPERATION.COMPARE_AND_SWAP] = SESSION | DEADLINE | KEEP_DEADLINE;
  table[OPERATION.INCREMENT] = SESSION;
  table[OPERATION.APPEND] = SESSION;
  table[OPERATION.EXPIRE] = SESSION | DEADLINE;
  table[OPERATION.PERSIST] = SESSION;
  table[OPERATION.FLUSH_ALL] = SESSION;
  table[OPERATION.TRANSACTION] = SESSION;
  table[OPERATION.COMMANDS] = SESSION;
  table[OPERATION.CLOCK] = 0;
  table[OPERATION.OPEN_SESSION] = 0;
  table[OPERATION.CLOSE_SESSION] = SESSION;
  table[OPERATION.SETTINGS] = SESSION;
  return table;
}

/** Whether a write acts on the database in its head. */
export const usesDatabase = (operation: number): boolean => operation <= OPERATION.TRANSACTION;

/** Whether the command's flags and operands are valid for its operation. */
export function isWellFormed({ operation, flags, keyBytes, valueBytes }: CommandView): boolean {
  const allowed = FLAGS_ALLOWED[operation]!;
  if (allowed === UNKNOWN || (flags & ~allowed) !== 0 || keyBytes > KEY_BYTES_MAX) return false;
  if ((flags & (DEADLINE | KEEP_DEADLINE)) === (DEADLINE | KEEP_DEADLINE)) return false;
  if ((flags & (IF_ABSENT | IF_PRESENT)) === (IF_ABSENT | IF_PRESENT)) return false;
  switch (operation) {
    case OPERATION.DELETE:
    case OPERATION.PERSIST:
      return valueBytes === 0;
    case OPERATION.EXPIRE:
      return valueBytes === 0 && (flags & DEADLINE) !== 0;
    case OPERATION.FLUSH_ALL:
    case OPERATION.OPEN_SESSION:
    case OPERATION.CLOSE_SESSION:
      return keyBytes === 0 && valueBytes === 0;
    case OPERATION.CLOCK:
      return keyBytes === 0 && valueBytes === 8;
    case OPERATION.TRANSACTION:
    case OPERATION.COMMANDS:
    case OPERATION.SETTINGS:
      return keyBytes === 0;
    default:
      return true;
  }
}
