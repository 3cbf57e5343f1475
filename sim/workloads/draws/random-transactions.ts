/** Draws valid transactions with every operation, condition, expiry and flag, over a few keys. */
import { asciiBytes } from '../../../src/base/text.ts';
import { LARGE_VALUE_BYTES } from '../../../src/core/engine/table/record.ts';
import { CONDITION, EXPIRY, TX, TX_FLAG } from '../../../src/core/transaction.ts';
import type { TxCommand } from '../../../src/core/transaction-objects.ts';
import type { Stream } from '../../world/streams.ts';
import { ALL_DATABASES } from '../entries/raw-commands.ts';

/** What a client knows when it draws a transaction. */
export interface TransactionSetting {
  /** Every key starts with this. */
  readonly prefix: string;
  /** Roughly the cluster's time. */
  readonly wall: number;
  /** The revisions that it has last seen, by key. */
  readonly revisions: ReadonlyMap<string, number>;
  /** Where its last scan ended. */
  readonly cursor: bigint;
  /** What a FLUSH may empty. It also removes the keys of other clients. */
  readonly mayFlush: 'database' | 'all' | null;
  /** Some transactions get the flag REQUIRED, which is malformed below its feature level. */
  readonly mayRequire?: boolean;
}

export interface DrawnTransaction {
  readonly conditions: TxCommand[];
  readonly commands: TxCommand[];
}

const KEYS = 5;
/** A bulk write has enough keys to resize shards, which shrink again when the keys expire. */
const BULK_KEYS = 400;
const BULK_SIZE = 40;
const LARGE_PERMILLE = 400;
const VALUES = ['0', '7', '-3', '', 'b', 'bb', '0.1', '2.5e3', '9223372036854775807', 'inf'];
const TIMES_MS = [-5, 0, 1, 20, 100, 400, 1_000, 1_400, 3_000];
const PATTERNS = ['*', '*', '*1', '*[0-2]', '{*}?', '*[^3]'];
const { IF_NO_EXPIRY, IF_EXPIRY, IF_LATER, IF_EARLIER, IN_SECONDS, IF_NEW } = TX_FLAG;
const EXPIRE_FLAGS = [0, 0, IF_NO_EXPIRY, IF_EXPIRY, IF_LATER, IF_EARLIER, IF_EXPIRY | IF_EARLIER];
/** Without TTL: between entries it counts from a time that no checker knows. */
const READS = [
  ...[TX.GET, TX.GET, TX.LENGTH, TX.GET_RANGE, TX.EXPIRE_TIME],
  ...[TX.COUNT, TX.SCAN, TX.SCAN, TX.RANDOM_KEY, TX.CHECK],
];
const WRITES = [
  ...[TX.SET, TX.SET, TX.SET, TX.SET, TX.SET, TX.DELETE, TX.DELETE, TX.INCREMENT, TX.APPEND],
  ...[TX.INCREMENT_FLOAT, TX.SET_RANGE, TX.EXPIRE, TX.EXPIRE, TX.PERSIST, TX.RENAME, TX.COPY],
  ...[TX.TTL, TX.TTL],
];

export function drawTransaction(
  stream: Stream,
  setting: TransactionSetting,
  isWrite: boolean,
): DrawnTransaction {
  const conditions = Array.from({ length: stream.pick([0, 0, 0, 1, 2]) }, () =>
    conditional(stream, setting, { operation: TX.CHECK }),
  );
  const count = stream.pick([1, 1, 2, 3, 6]);
  const commands = Array.from({ length: count }, (_, position) => {
    if (isWrite && setting.mayFlush !== null && stream.permille(10)) {
      const isOfAll = setting.mayFlush === 'all' && stream.permille(500);
      return { operation: TX.FLUSH, ...(isOfAll ? { key: ALL_DATABASES } : {}) };
    }
    const operation = stream.pick(isWrite && stream.permille(750) ? WRITES : READS);
    return drawCommand(stream, setting, operation, count - position - 1);
  });
  if (isWrite && stream.permille(25)) commands.unshift(...drawBulk(stream, setting));
  if (isWrite && stream.permille(LARGE_PERMILLE)) commands.unshift(...drawLarge(stream, setting));
  const isAllOrNothing = setting.mayRequire === true && commands.length % 3 === 0;
  return { conditions, commands: isAllOrNothing ? commands.map(required) : commands };
}

const required = (command: TxCommand): TxCommand =>
  command.operation >= TX.INCREMENT && command.operation <= TX.SET_RANGE
    ? { ...command, flags: TX_FLAG.REQUIRED }
    : command;

/** Steps on two more keys. A far offset makes their values large, so they are changed in place. */
function drawLarge(stream: Stream, { prefix }: TransactionSetting): TxCommand[] {
  const key = asciiBytes(`${prefix}L`);
  const other = asciiBytes(`${prefix}L-with-a-longer-name`);
  const draw = (): TxCommand => {
    const value = asciiBytes(stream.pick(VALUES));
    const number = LARGE_VALUE_BYTES + stream.pick([-8_000, 0, 0, 5_000]);
    return stream.pick<TxCommand>([
      { operation: TX.SET_RANGE, key, value, number },
      { operation: TX.SET_RANGE, key: other, value, number },
      { operation: TX.APPEND, key, value },
      { operation: TX.EXPIRE, key, expiry: EXPIRY.AFTER, number: 10_000 },
      { operation: TX.RENAME, key, value: other },
      { operation: TX.RENAME, key: other, value: key },
      { operation: TX.GET_RANGE, key, number: -20, second: -1 },
    ]);
  };
  return Array.from({ length: stream.pick([2, 4]) }, draw);
}

function drawBulk(stream: Stream, { prefix }: TransactionSetting): TxCommand[] {
  const number = stream.pick([200, 1_000, 4_000]);
  return Array.from({ length: BULK_SIZE }, () => {
    const key = asciiBytes(`${prefix}${KEYS + stream.below(BULK_KEYS)}`);
    return { operation: TX.SET, key, expiry: EXPIRY.AFTER, number };
  });
}

const drawKey = (stream: Stream, { prefix }: TransactionSetting): string =>
  `${prefix}${stream.below(KEYS)}`;

/** `following`: the number of commands after this one. */
function drawCommand(
  stream: Stream,
  setting: TransactionSetting,
  operation: number,
  following: number,
): TxCommand {
  const key = asciiBytes(drawKey(stream, setting));
  switch (operation) {
    case TX.CHECK:
      return conditional(stream, setting, { operation, number: stream.between(0, following) });
    case TX.GET_RANGE:
      return {
        operation,
        key,
        number: stream.between(0, 12) - 6,
        second: stream.between(0, 12) - 6,
      };
    case TX.COUNT:
      return { operation };
    case TX.SCAN: {
      const value = asciiBytes(stream.pick(PATTERNS));
      const expected = asciiBytes(stream.pick(['', '', setting.prefix, `${setting.prefix}1`]));
      return {
        operation,
        number: setting.cursor,
        second: stream.pick([1, 3, 20]),
        value,
        expected,
      };
    }
    case TX.RANDOM_KEY:
      return { operation, number: BigInt(stream.word()) << 32n };
    default: {
      if (operation < TX.SET) return { operation, key };
      const write = { operation, key, ...drawOperands(stream, setting, operation) };
      return stream.permille(350) ? conditional(stream, setting, write) : write;
    }
  }
}

function drawOperands(
  stream: Stream,
  setting: TransactionSetting,
  operation: number,
): Partial<TxCommand> {
  const value = asciiBytes(stream.pick(VALUES));
  const ms = stream.pick(TIMES_MS);
  const time = stream.permille(700)
    ? { expiry: EXPIRY.AFTER, number: ms }
    : { expiry: EXPIRY.AT, number: stream.permille(950) ? setting.wall + ms : 2n ** 63n - 1n };
  switch (operation) {
    case TX.SET:
      return { value, ...stream.pick([{}, time, time, { expiry: EXPIRY.KEEP }]) };
    case TX.SET_RANGE:
      return { value, number: stream.pick([0, 1, 4, 512 * 1024 * 1024]) };
    case TX.EXPIRE:
      return { ...time, flags: stream.pick(EXPIRE_FLAGS) | stream.pick([0, IN_SECONDS]) };
    case TX.RENAME:
    case TX.COPY:
      return { value: asciiBytes(drawKey(stream, setting)), flags: stream.pick([0, IF_NEW]) };
    case TX.DELETE:
    case TX.PERSIST:
      return {};
    default:
      return { value };
  }
}

/** Gives the command a key and a condition on it. */
function conditional(stream: Stream, setting: TransactionSetting, command: TxCommand): TxCommand {
  const name = drawKey(stream, setting);
  const condition = stream.between(CONDITION.ABSENT, CONDITION.DIFFERS);
  const keyed = { ...command, key: asciiBytes(name), condition };
  if (condition === CONDITION.REVISION)
    return { ...keyed, second: setting.revisions.get(name) ?? 0 };
  const isOnValue = condition === CONDITION.EQUALS || condition === CONDITION.DIFFERS;
  return isOnValue ? { ...keyed, expected: asciiBytes(stream.pick(VALUES)) } : keyed;
}
