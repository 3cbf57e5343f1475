/**
 * Validates flags, operands, integers and settings, following docs/formats/entry.md. It does not
 * call the real store's validation, because a shared bug would go unnoticed.
 */
import { COMMAND_FLAG } from '../../../src/core/command.ts';
import { OPERATION, type Settings } from '../../../src/core/types.ts';
import { bytesOf, type TextCommand } from './commands.ts';

const { SESSION, DEADLINE, IF_ABSENT, IF_PRESENT, KEEP_DEADLINE, RETURN_OLD } = COMMAND_FLAG;
const KEY_BYTES_MAX = 65_536;

interface Rule {
  readonly flags: readonly number[];
  readonly hasKey: boolean;
  readonly hasValue: boolean;
}

const both = { hasKey: true, hasValue: true };
const key = { hasKey: true, hasValue: false };
const none = { hasKey: false, hasValue: false };

const RULES = new Map<number, Rule>([
  [
    OPERATION.PUT,
    { flags: [SESSION, DEADLINE, IF_ABSENT, IF_PRESENT, KEEP_DEADLINE, RETURN_OLD], ...both },
  ],
  [OPERATION.DELETE, { flags: [SESSION, RETURN_OLD], ...key }],
  [OPERATION.COMPARE_AND_SWAP, { flags: [SESSION, DEADLINE, KEEP_DEADLINE], ...both }],
  [OPERATION.INCREMENT, { flags: [SESSION], ...both }],
  [OPERATION.APPEND, { flags: [SESSION], ...both }],
  [OPERATION.EXPIRE, { flags: [SESSION, DEADLINE], ...key }],
  [OPERATION.PERSIST, { flags: [SESSION], ...key }],
  [OPERATION.FLUSH_ALL, { flags: [SESSION], ...none }],
  [OPERATION.OPEN_SESSION, { flags: [], ...none }],
  [OPERATION.CLOSE_SESSION, { flags: [SESSION], ...none }],
  [OPERATION.TRANSACTION, { flags: [SESSION], hasKey: false, hasValue: true }],
  [OPERATION.SETTINGS, { flags: [SESSION], hasKey: false, hasValue: true }],
]);

/** A command may set at most one flag of each pair. */
const EXCLUSIVE_FLAGS = [DEADLINE | KEEP_DEADLINE, IF_ABSENT | IF_PRESENT];

export function isValidCommand(command: TextCommand): boolean {
  const { operation, flags } = command;
  const keyBytes = command.key.length;
  const valueBytes = command.value.length;
  const rule = RULES.get(operation);
  if (rule === undefined || keyBytes > KEY_BYTES_MAX) return false;
  if ((!rule.hasKey && keyBytes > 0) || (!rule.hasValue && valueBytes > 0)) return false;
  if (EXCLUSIVE_FLAGS.some((pair) => (flags & pair) === pair)) return false;
  if (operation === OPERATION.EXPIRE && (flags & DEADLINE) === 0) return false;
  return flags === rule.flags.reduce((known, flag) => known | (flags & flag), 0);
}

/** Parses a canonical decimal i64. Returns null for any other text. */
export function integerOf(text: string): bigint | null {
  if (text.length > 20 || !/^(0|-?[1-9][0-9]*)$/.test(text)) return null;
  const value = BigInt(text);
  return BigInt.asIntN(64, value) === value ? value : null;
}

const DURABILITIES = ['unsafe', 'durable', 'strict'] as const;
const LARGEST = Number.MAX_SAFE_INTEGER;

/** Indexed by field number. Ranges are inclusive. */
const FIELDS = [
  null,
  { name: 'durability', low: 0, high: 2 },
  { name: 'quotaBytes', low: 1, high: LARGEST },
  { name: 'sessionsMax', low: 1, high: 1_048_576 },
  { name: 'sessionIdleMs', low: 1, high: LARGEST },
  { name: 'sessionResultBytesMax', low: 4_096, high: LARGEST },
  { name: 'featureLevel', low: 0, high: 65_535 },
] as const;
const ROW_BYTES = 16;

/** The settings after a SETTINGS command with this value, or null if it is invalid. */
export function settingsAfter(before: Settings, value: string): Settings | null {
  const { buffer, byteLength } = bytesOf(value);
  const view = new DataView(buffer);
  if (byteLength === 0 || byteLength % ROW_BYTES !== 0) return null;
  let after = before;
  let last = 0;
  for (let at = 0; at < byteLength; at += ROW_BYTES) {
    // Read the field number and its six zero padding bytes as one number.
    const number = Number(view.getBigUint64(at, true));
    const field = FIELDS[number] ?? null;
    const amount = Number(view.getBigUint64(at + 8, true));
    if (field === null || number <= last || amount < field.low || amount > field.high) return null;
    if (field.name === 'featureLevel' && amount < before.featureLevel) return null;
    const setting = field.name === 'durability' ? DURABILITIES[amount] : amount;
    after = { ...after, [field.name]: setting };
    last = number;
  }
  return after;
}
