import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { latin1 } from '../commands/arguments.ts';
import { checkRequest, everyRange, isSerializable, isWrite } from './checks.ts';
import { ETCD_ERROR } from './errors.ts';
import { KIND, type Request } from './requests.ts';
import { type Call, call, encode, put, range, remove, txn } from './testing/calls.ts';

const check = ({ kind, fields }: Call) => checkRequest(kind, encode(fields));
const parsed = (request: Call) => check(request) as Request;
const many = (count: number, each: (at: number) => Call) =>
  Array.from({ length: count }, (_, at) => each(at));
const nested = (depth: number): Call => txn(depth === 0 ? [] : [nested(depth - 1)]);

test.each([
  ['EMPTY_KEY', put('')],
  ['EMPTY_KEY', txn([], [remove('')])],
  ['EMPTY_KEY', txn([], [], [''])],
  ['KEY_TOO_LARGE', put('k'.repeat(65_001))],
  ['REQUEST_TOO_LARGE', put('k', 'v'.repeat(1.5 * 1024 * 1024))],
  ['VALUE_PROVIDED', put('k', 'v', [5, 1])],
  ['LEASE_PROVIDED', put('k', '', [3, 7], [6, 1])],
  ['INVALID_SORT_OPTION', range('k', '', [5, 3])],
  ['INVALID_SORT_OPTION', range('k', '', [6, -1])],
  ['LEASE_TTL_TOO_LARGE', call(KIND.LEASE_GRANT, [1, 9_000_000_001])],
  ['KEY_NOT_FOUND', call(KIND.TXN, [2, []])],
  ['TOO_MANY_OPS', txn(many(129, () => range('k')))],
  ['TOO_MANY_OPS', txn([txn(many(128, () => range('k')))])],
  ['TOO_MANY_OPS', txn(many(64, () => txn(many(64, () => range('k')))))],
  ['TOO_MANY_OPS', nested(1000)],
  ['DUPLICATE_KEY', txn([put('a'), put('b'), put('a')])],
  ['DUPLICATE_KEY', txn([], [put('b'), remove('a', 'c')])],
  ['DUPLICATE_KEY', txn([txn([put('a')], [put('a')]), put('a')])],
  ['DUPLICATE_KEY', txn([txn([put('a')]), txn([], [remove('a')])])],
] as const)('a request is refused with %s (%#)', (name, request) => {
  expect(check(request)).toBe(ETCD_ERROR[name]);
});

test.each([
  txn([put('a')], [put('a')]),
  txn([txn([put('a')], [put('a')])]),
  txn([txn([put('a')], [remove('a')])]),
  txn([put('c'), remove('a', 'c'), remove('b')]),
  txn(many(128, (at) => put(`${at}`))),
  nested(128),
])('writes that cannot meet are valid, up to the limits (%#)', (request) => {
  expect(check(request)).toMatchObject({ kind: KIND.TXN });
});

test('a Txn writes if any branch does, and may be stale if all its ranges may', () => {
  const stale = range('a', '', [7, 1]);
  expect(isWrite(parsed(txn([stale], [txn([], [remove('a')])])))).toBe(true);
  expect(isWrite(parsed(txn([stale], [txn([stale])])))).toBe(false);
  expect(isSerializable(parsed(txn([stale], [stale])))).toBe(true);
  expect(isSerializable(parsed(txn([stale], [range('a')])))).toBe(false);
  expect(isSerializable(parsed(txn([], [], ['a'])))).toBe(false);
});

test('rights are asked for conditions, both branches and previous values', () => {
  const asked: string[] = [];
  const request = txn([put('p', 'v', [4, 1])], [txn([remove('d', 'e')], [range('r')])], ['c']);
  everyRange(parsed(request), (key, end, isWritten) => {
    asked.push(`${isWritten ? 'write' : 'read'} ${latin1(key)}${latin1(end)}`);
    return true;
  });
  expect(asked).toEqual(['read c', 'write p', 'read p', 'write de', 'read r']);
});

test('a damaged request gives a request or an error, and never throws', async () => {
  const whole = encode(
    txn([put('a', 'v'), txn([range('b', 'c')], [remove('d')])], [], ['e']).fields,
  );
  const edit = fc.tuple(fc.nat(whole.length - 1), fc.nat(255));
  const property = fc.property(fc.nat(11), fc.array(edit, { maxLength: 4 }), (kind, edits) => {
    const bytes = whole.slice();
    for (const [at, byte] of edits) bytes[at] = byte;
    const result = checkRequest(kind, bytes);
    return 'code' in result || result.kind === kind;
  });
  await fc.assert(property, { seed: 1, numRuns: 3000 });
});
