/**
 * Decodes and validates a transaction's payload, following docs/internals/protocol/transactions.md.
 * It does not use the real reader, because a shared bug would go unnoticed.
 */
import { CONDITION, EXPIRY, TX } from '../../../src/core/transaction.ts';
import { bytesOf } from './commands.ts';

export interface TextTxCommand {
  readonly operation: number;
  readonly condition: number;
  readonly expiry: number;
  readonly flags: number;
  readonly number: bigint;
  readonly second: bigint;
  readonly key: string;
  readonly value: string;
  readonly expected: string;
}

export interface TextTransaction {
  readonly conditions: readonly TextTxCommand[];
  readonly commands: readonly TextTxCommand[];
}

type Field = 'number' | 'second' | 'value' | 'expected';

interface Rule {
  readonly fields?: readonly Field[];
  readonly expiries?: readonly number[];
  readonly flags?: number;
}

const KEY_BYTES_MAX = 65_536;
const VALUE_BYTES_MAX = 8 * 1024 * 1024;
const PATTERN_BYTES_MAX = 1024;
const REQUIRED = 64;
const WITH_VALUE: Rule = { fields: ['value'], flags: REQUIRED };
const WITH_TARGET: Rule = { fields: ['value'], flags: 32 };

const RULES = new Map<number, Rule>([
  [TX.CHECK, { fields: ['number'] }],
  [TX.GET, {}],
  [TX.LENGTH, {}],
  [TX.GET_RANGE, { fields: ['number', 'second'] }],
  [TX.TTL, {}],
  [TX.EXPIRE_TIME, {}],
  [TX.COUNT, {}],
  [TX.SCAN, { fields: ['number', 'second', 'value', 'expected'] }],
  [TX.RANDOM_KEY, { fields: ['number'] }],
  [TX.SET, { fields: ['value'], expiries: [0, 1, 2, 3] }],
  [TX.DELETE, {}],
  [TX.INCREMENT, WITH_VALUE],
  [TX.INCREMENT_FLOAT, WITH_VALUE],
  [TX.APPEND, WITH_VALUE],
  [TX.SET_RANGE, { fields: ['value', 'number'], flags: REQUIRED }],
  [TX.EXPIRE, { expiries: [1, 2], flags: 31 }],
  [TX.PERSIST, {}],
  [TX.RENAME, WITH_TARGET],
  [TX.COPY, WITH_TARGET],
  [TX.FLUSH, {}],
]);

export const isRequired = ({ flags }: TextTxCommand): boolean => flags === REQUIRED;

/** Null: the payload is malformed. */
export function transactionOf(payload: string): TextTransaction | null {
  const view = new DataView(bytesOf(payload).buffer);
  if (payload.length < 8) return null;
  const all: TextTxCommand[] = [];
  let at = 8;
  const text = (): string => {
    const from = at + 4;
    at = from + (from > payload.length ? 0 : view.getUint32(at));
    return payload.slice(from, at);
  };
  while (at + 20 <= payload.length) {
    const [operation, condition, expiry, flags] = [0, 1, 2, 3].map((n) => view.getUint8(at + n));
    const options = {
      operation: operation!,
      condition: condition!,
      expiry: expiry!,
      flags: flags!,
    };
    const numbers = { number: view.getBigInt64(at + 4), second: view.getBigInt64(at + 12) };
    at += 20;
    all.push({ ...options, ...numbers, key: text(), value: text(), expected: text() });
  }
  const conditions = all.slice(0, view.getUint32(0));
  const isValid =
    at === payload.length &&
    all.length > 0 &&
    all.length === view.getUint32(0) + view.getUint32(4) &&
    conditions.every(({ operation, number }) => operation === TX.CHECK && number === 0n) &&
    all.every((command, position) => isValidCommand(command, all.length - position - 1));
  return isValid ? { conditions, commands: all.slice(conditions.length) } : null;
}

function isValidCommand(command: TextTxCommand, following: number): boolean {
  const { operation, condition, expiry, flags, number, second } = command;
  const rule = RULES.get(operation);
  if (rule === undefined || !(rule.expiries ?? [0]).includes(expiry)) return false;
  if ((flags & (rule.flags ?? 0)) !== flags || condition > CONDITION.DIFFERS) return false;
  const mayHaveCondition = operation === TX.CHECK || (operation >= 16 && operation <= 25);
  if (condition !== 0 && !mayHaveCondition) return false;
  if (operation === TX.CHECK && (condition === 0 || number < 0n || number > following))
    return false;
  if (operation === TX.SET_RANGE && number < 0n) return false;
  if (operation === TX.SCAN && second < 1n) return false;
  if (condition === CONDITION.REVISION && second < 0n) return false;
  return hasOnlyUsedFields(command, rule) && hasValidSizes(command);
}

function hasOnlyUsedFields(command: TextTxCommand, rule: Rule): boolean {
  const { condition, expiry } = command;
  const used = new Set(rule.fields);
  if (condition === CONDITION.EQUALS || condition === CONDITION.DIFFERS) used.add('expected');
  if (condition === CONDITION.REVISION) used.add('second');
  if (expiry === EXPIRY.AFTER || expiry === EXPIRY.AT) used.add('number');
  const fields: readonly Field[] = ['number', 'second', 'value', 'expected'];
  return fields.every((field) => used.has(field) || command[field] === 0n || command[field] === '');
}

function hasValidSizes({ operation, key, value, expected }: TextTxCommand): boolean {
  const isMove = operation === TX.RENAME || operation === TX.COPY;
  const isScan = operation === TX.SCAN;
  return (
    key.length <= KEY_BYTES_MAX &&
    value.length <= (isScan ? PATTERN_BYTES_MAX : isMove ? KEY_BYTES_MAX : VALUE_BYTES_MAX) &&
    expected.length <= (isScan ? KEY_BYTES_MAX : VALUE_BYTES_MAX)
  );
}
