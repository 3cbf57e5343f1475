/**
 * Transactions and their results as objects, for tests, the simulator and long strings. The layout is in
 * transaction.ts. These functions allocate, so short requests do not use them.
 */
import { getU32BE, getU64BE, putU32BE } from '../base/bytes.ts';
import { TX_COMMAND_BYTES, TX_HEAD_BYTES, TX_ROW_BYTES } from './transaction.ts';

export interface TxCommand {
  readonly operation: number;
  readonly condition?: number;
  readonly expiry?: number;
  readonly flags?: number;
  readonly number?: number | bigint;
  readonly second?: number | bigint;
  readonly key?: Uint8Array;
  readonly value?: Uint8Array;
  readonly expected?: Uint8Array;
}

export interface TxRow {
  readonly status: number;
  readonly revision: number;
  readonly value: Uint8Array;
}

export interface ScanPage {
  readonly cursor: bigint;
  readonly keys: readonly Uint8Array[];
}

const NONE = new Uint8Array(0);

const stringsOf = ({ key, value, expected }: TxCommand): Uint8Array[] => [
  key ?? NONE,
  value ?? NONE,
  expected ?? NONE,
];

export function encodeTransaction(
  commands: readonly TxCommand[],
  conditions: readonly TxCommand[] = [],
): Uint8Array {
  const all = [...conditions, ...commands];
  let size = TX_HEAD_BYTES + all.length * TX_COMMAND_BYTES;
  for (const command of all) for (const text of stringsOf(command)) size += text.length;
  const bytes = new Uint8Array(size);
  const view = new DataView(bytes.buffer);
  putU32BE(bytes, 0, conditions.length);
  putU32BE(bytes, 4, commands.length);
  let at = TX_HEAD_BYTES;
  for (const command of all) {
    const { operation, condition = 0, expiry = 0, flags = 0, number = 0, second = 0 } = command;
    bytes.set([operation, condition, expiry, flags], at);
    view.setBigUint64(at + 4, BigInt(number));
    view.setBigUint64(at + 12, BigInt(second));
    at += 20;
    for (const text of stringsOf(command)) {
      putU32BE(bytes, at, text.length);
      bytes.set(text, at + 4);
      at += 4 + text.length;
    }
  }
  return bytes;
}

/** The rows in the value of a transaction's VALUE result. Their values are views. */
export function decodeRows(bytes: Uint8Array): TxRow[] {
  const rows: TxRow[] = [];
  for (let at = 0; at < bytes.length;) {
    const value = stringAt(bytes, at + 12);
    rows.push({ status: bytes[at]!, revision: getU64BE(bytes, at + 4), value });
    at += TX_ROW_BYTES + value.length;
  }
  return rows;
}

/** The page in the value of a SCAN's row. */
export function decodePage(bytes: Uint8Array): ScanPage {
  const keys: Uint8Array[] = [];
  for (let at = 12; at < bytes.length; at += 4 + keys.at(-1)!.length) {
    keys.push(stringAt(bytes, at));
  }
  return { cursor: (BigInt(getU32BE(bytes, 0)) << 32n) | BigInt(getU32BE(bytes, 4)), keys };
}

const stringAt = (bytes: Uint8Array, at: number): Uint8Array =>
  bytes.subarray(at + 4, at + 4 + getU32BE(bytes, at));
