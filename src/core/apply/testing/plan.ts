/**
 * For the tests of this folder: turns rows of six numbers into a log of entries over few keys, with
 * every kind of command. A property draws the rows; leaving some out makes a shorter log.
 */
import { putU64 } from '../../../base/bytes.ts';
import { encodeSwap } from '../../command.ts';
import { encodeCommandList } from '../../commands/payload.ts';
import { EXPIRY, TX } from '../../transaction.ts';
import { OPERATION } from '../../types.ts';
import { bytesOf, type Command, digits, FLUSH, onKey, transaction } from './fixture.ts';

export type PlanRow = readonly [number, number, number, number, number, number];
/** Each number of a row is below this. */
export const PLAN_LIMIT = 1000;

export interface PlannedEntry {
  readonly advanceMs: number;
  readonly rows: readonly PlanRow[];
}

const KEYS = 12;
const TEXTS = [
  ...['0', '7', '-3', '12', '', 'a', 'bb', '9223372036854775807', '-9223372036854775808', '007'],
  ...['x'.repeat(300), 'y'.repeat(5000), 'z'.repeat(90), '1', '2', '3'],
];
const DATABASES = [0, 0, 0, 0, 1, 1, 15, 16];
const { PUT, DELETE, COMPARE_AND_SWAP, INCREMENT, APPEND, TRANSACTION, COMMANDS } = OPERATION;
const OPERATIONS = [
  ...[PUT, PUT, PUT, DELETE, DELETE, COMPARE_AND_SWAP, COMPARE_AND_SWAP, INCREMENT, INCREMENT],
  ...[APPEND, TRANSACTION, TRANSACTION, TRANSACTION, TRANSACTION, COMMANDS, OPERATION.OPEN_SESSION],
];

/** The value of a COMPARE_AND_SWAP command. */
export const swap = (expected: string | null, next: string): Uint8Array =>
  encodeSwap(expected === null ? null : bytesOf(expected), bytesOf(next));

const pick = <Item>(items: readonly Item[], n: number): Item => items[n % items.length]!;

/** Rows become entries of one to four commands; some entries come much later than the one before. */
export function planLog(rows: readonly PlanRow[]): PlannedEntry[] {
  const log: PlannedEntry[] = [];
  for (let at = 0; at < rows.length;) {
    const [first, second] = rows[at]!;
    const count = 1 + (first % 4);
    const advanceMs = second % 3 === 0 ? 0 : second % 50 === 1 ? 400 : second % 40;
    log.push({ advanceMs, rows: rows.slice(at, at + count) });
    at += count;
  }
  return log;
}

/** The commands to run at log time `stamp`, given the sessions opened so far, newest first. */
export function plannedCommands(
  { rows }: PlannedEntry,
  stamp: number,
  opened: readonly number[],
): Command[] {
  return rows.map((row) => commandOf(row, stamp, opened));
}

function commandOf(row: PlanRow, stamp: number, opened: readonly number[]): Command {
  const [kind, second, , , , inSession] = row;
  const database = pick(DATABASES, Math.floor(second / 10));
  if (kind % 97 === 0) return { ...FLUSH, database };
  if (kind % 97 === 1) return clock(second % 30);
  const command = { ...write(row, stamp), database };
  if (command.operation === OPERATION.OPEN_SESSION || inSession % 2 === 0) return command;
  const session = opened[Math.floor(inSession / 2) % 5] ?? 0;
  if (inSession % 41 === 0) return { operation: OPERATION.CLOSE_SESSION, session };
  // A narrow range of sequences, so that retries and floors meet; now and then one far off.
  const sequence = (second % 10) + (inSession % 37 === 0 ? 1020 : 0);
  return { ...command, session, sequence, lowestUnacknowledged: inSession % 3 ? 0 : row[4] % 8 };
}

function clock(offset: number): Command {
  const value = new Uint8Array(8);
  putU64(value, 0, offset);
  return { operation: OPERATION.CLOCK, value };
}

function write([kind, , n, text, time]: PlanRow, stamp: number): Command {
  const operation = pick(OPERATIONS, kind);
  const name = `key${n % KEYS}`;
  const key = bytesOf(name);
  const value = pick(TEXTS, text);
  switch (operation) {
    case PUT:
    case APPEND:
      return { operation, key, value: bytesOf(value) };
    case COMPARE_AND_SWAP:
      return { operation, key, value: swap(time % 4 === 0 ? null : pick(TEXTS, time), value) };
    case INCREMENT:
      return { operation, key, value: digits((text % 9) - 3) };
    case DELETE:
      return { operation, key };
    case TRANSACTION: {
      // Keys share their deadlines, so that several expire at once.
      const until = { expiry: EXPIRY.AT, number: stamp - (stamp % 50) + 50 * (time % 5) };
      const set = onKey(TX.SET, name, value, until);
      const changes = [set, set, onKey(TX.EXPIRE, name, '', until), onKey(TX.PERSIST, name)];
      return transaction([onKey(TX.GET, name), pick(changes, time)]);
    }
    case COMMANDS: {
      const move = { words: ['MOVE', name, `${time % 2}`], database: text % 2 };
      return { operation, value: encodeCommandList([{ words: ['GET', name] }, move]) };
    }
    default:
      return { operation };
  }
}
