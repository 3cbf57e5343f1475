/** The simulated reader's replies to reads of small hashes and sets. Bytes are strings here. */
import { getU16 } from '../../src/base/bytes.ts';
import { parseI64 } from '../../src/base/text.ts';
import { latin1, latin1Bytes } from '../../src/core/commands/arguments.ts';
import { TYPE } from '../../src/core/commands/collection.ts';
import { CELL_HEAD_BYTES } from '../../src/core/engine/collections/page.ts';
import { SMALL_HEAD_BYTES, TYPED } from '../../src/core/engine/collections/typed-value.ts';
import { isLease, type RecordView } from '../../src/core/engine/table/record.ts';
import type { ReadCommand, ReturnReason } from '../../src/ports/reader.ts';

/** The type that each command needs. EXISTS takes any. */
const TYPE_READ: Readonly<Record<ReadCommand, number | null>> = {
  get: TYPE.STRING,
  mget: TYPE.STRING,
  exists: null,
  hget: TYPE.HASH,
  hmget: TYPE.HASH,
  hgetall: TYPE.HASH,
  hexists: TYPE.HASH,
  sismember: TYPE.SET,
  smembers: TYPE.SET,
};

/** Why only the core can run the command on these records, apart from their deadlines. */
export function objectionTo(
  command: ReadCommand,
  records: readonly (RecordView | null)[],
): ReturnReason | null {
  const type = TYPE_READ[command];
  for (const record of records) {
    if (record !== null && type === null && isLease(record)) return 'collection';
    if (record === null || type === null) continue;
    const { isTyped, bytes, valueAt } = record;
    if ((isTyped ? bytes[valueAt + TYPED.TYPE] : TYPE.STRING) !== type) return 'unusual';
    if (isTyped && bytes[valueAt + TYPED.TREES] !== 0) return 'collection';
  }
  return null;
}

export function replyFromCells(
  { command, fields }: { readonly command: ReadCommand; readonly fields: readonly string[] },
  record: RecordView | null,
  isResp3: boolean,
): string {
  const cells = record === null ? [] : cellsOf(record);
  const values = fields.map((field) => cells.find(([key]) => key === field)?.[1]);
  const missing = isResp3 ? '_\r\n' : '$-1\r\n';
  const words = (texts: readonly (string | undefined)[]): string =>
    texts.map((text) => (text === undefined ? missing : `$${text.length}\r\n${text}\r\n`)).join('');
  if (command === 'hget') return words(values);
  if (command === 'hmget') return `*${values.length}\r\n${words(values)}`;
  if (command === 'hgetall') {
    return `${isResp3 ? `%${cells.length}` : `*${2 * cells.length}`}\r\n${words(cells.flat())}`;
  }
  if (command !== 'smembers') return `:${Number(values[0] !== undefined)}\r\n`;
  const members = cells.map(([key]) => key);
  if (members.every((member) => parseI64(latin1Bytes(member), 0, member.length) !== null)) {
    members.sort((left, right) => (BigInt(left) < BigInt(right) ? -1 : 1));
  }
  return `${isResp3 ? '~' : '*'}${members.length}\r\n${words(members)}`;
}

function cellsOf({ bytes, valueAt, valueBytes }: RecordView): [key: string, value: string][] {
  const cells: [string, string][] = [];
  for (let at = valueAt + TYPED.META + SMALL_HEAD_BYTES; at < valueAt + valueBytes;) {
    const parts = latin1(bytes.subarray(at + CELL_HEAD_BYTES, at + getU16(bytes, at)));
    const keyBytes = getU16(bytes, at + 2);
    cells.push([parts.slice(0, keyBytes), parts.slice(keyBytes)]);
    at += CELL_HEAD_BYTES + parts.length;
  }
  return cells;
}
