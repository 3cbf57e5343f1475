import { expect, test } from 'vitest';
import { concatBytes } from '../../base/bytes.ts';
import { encodeCommand } from '../../core/command.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { CONDITION_KIND, encodeCommandList } from '../../core/commands/payload.ts';
import { COMMAND } from '../../core/commands/row.ts';
import { ENTRY_HEADER_BYTES } from '../../core/entry.ts';
import { keyRing } from '../../core/router/ring.ts';
import { TX } from '../../core/transaction.ts';
import { encodeTransaction } from '../../core/transaction-objects.ts';
import { OPERATION, VALUE_BYTES_MAX } from '../../core/types.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import { NO_OWNER, SEVERAL_OWNERS, Summary } from './summary.ts';

const ring = keyRing(9);
const ownerOf = (key: string): number => ring.ownerOf(latin1Bytes(key), 0, key.length);
/** All tests share it, as all requests of a node do. */
const summary = new Summary();

const listOf = (lines: readonly string[]) => lines.map((line) => ({ words: line.split(' ') }));
const words = (...lines: string[]): Uint8Array =>
  encodeCommand({ operation: OPERATION.COMMANDS, value: encodeCommandList(listOf(lines)) });

function steps(...rows: (readonly [operation: number, key: string, value?: string])[]): Uint8Array {
  const commands = rows.map(([operation, key, value = '']) => ({
    operation,
    key: latin1Bytes(key),
    value: latin1Bytes(value),
  }));
  return encodeCommand({ operation: OPERATION.TRANSACTION, value: encodeTransaction(commands) });
}

const read = (source: Uint8Array): Summary =>
  summary.read({ source, at: 0, bytes: source.length } as RoutedRequest, ring);

function keysOf(source: Uint8Array): string[] {
  const { count, at, bytes } = read(source).keys;
  return Array.from({ length: count }, (_, n) =>
    latin1(source.subarray(at[n], at[n]! + bytes[n]!)),
  );
}

test.each([
  ['plain', encodeCommand({ operation: OPERATION.PUT, key: latin1Bytes('a') }), 0],
  ['steps', steps([TX.SET, 'a', 'v']), 3],
  ['words', words('SET a v'), 4],
])('a write as %s has its key, its group and the level of its encoding', (_, source, level) => {
  expect(keysOf(source)).toEqual(['a']);
  expect(read(source)).toMatchObject({ owner: ownerOf('a'), level, isFreeing: false });
});

test.each([
  ['steps', steps([TX.RENAME, 'a', 'b'])],
  ['words', words('RENAME a b')],
])('the target of a rename in %s is a key', (_, source) => {
  expect(ownerOf('a')).not.toBe(ownerOf('b'));
  expect(keysOf(source)).toEqual(['a', 'b']);
  expect(read(source).owner).toBe(SEVERAL_OWNERS);
});

test('a watched key belongs to the request, and one that is only observed does not', () => {
  const conditions = [CONDITION_KIND.OBSERVED, CONDITION_KIND.REVISION].map((kind) => ({
    database: 0,
    kind,
    revision: 0,
    key: latin1Bytes(`k${kind}`),
  }));
  const value = encodeCommandList(listOf(['SET a v']), conditions);
  const source = encodeCommand({ operation: OPERATION.COMMANDS, value });
  expect(keysOf(source)).toEqual(['k0', 'a']);
  expect(read(source).watched).toBe(1);
});

test('a request frees space only if all its writes do', () => {
  expect(read(words('GET a', 'DEL a')).isFreeing).toBe(true);
  expect(read(words('SET b v', 'DEL a')).isFreeing).toBe(false);
  expect(read(steps([TX.GET, 'a'], [TX.DELETE, 'a'])).isFreeing).toBe(true);
  expect(read(steps([TX.SET, 'b', 'v'], [TX.DELETE, 'a'])).isFreeing).toBe(false);
});

test('a request on all keys spans the groups, unless it names one', () => {
  const spanning = { owner: NO_OWNER, spanning: 1 };
  expect(read(steps([TX.COUNT, '']))).toMatchObject({ ...spanning, flags: COMMAND.SPANS_KEYS });
  expect(read(steps([TX.COUNT, 'a']))).toMatchObject({ owner: ownerOf('a'), spanning: 0 });
  expect(read(words('RANGE a'))).toMatchObject(spanning);
  expect(read(words('RANGE {a}'))).toMatchObject({ owner: ownerOf('a'), spanning: 0 });
});

test('the scripts of one request are not left for the next', () => {
  const { scripts, isPinned } = read(words('EVAL one 0', 'SCRIPT LOAD three'));
  expect([...scripts.bytes.subarray(0, scripts.count), ...isPinned]).toEqual([3, 5, false, true]);
  expect(summary).toMatchObject({ hasScripts: true, caching: 1 });
  expect(read(words('GET a'))).toMatchObject({ hasScripts: false, caching: 0, fallback: 0 });
  expect(summary.scripts.count).toBe(0);
});

test('invalid words from a peer count as no commands', () => {
  const source = words('DEL a', 'NO-SUCH-COMMAND');
  expect(read(source)).toMatchObject({ commands: 0, flags: 0, isFreeing: false, level: 4 });
});

test("an entry's growth counts a whole value for each copy", () => {
  const commands = [words('COPY a b'), steps([TX.COPY, 'a', 'b']), words('SET a v')];
  const growth = summary.growthOf(concatBytes([new Uint8Array(ENTRY_HEADER_BYTES), ...commands]));
  expect(Math.floor(growth / VALUE_BYTES_MAX)).toBe(2);
});
