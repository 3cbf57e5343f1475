/**
 * What the prompt prints for the commands that the table translates into steps. Redis' reply would
 * not do: it has no revision, and does not tell a missing key from a failed condition.
 *
 * The list is closed. Any other row goes to the node as its words.
 */
import { decodeUtf8 } from '../../../base/text.ts';
import type { Row, Step } from '../connect.ts';
import { ABSENT_TEXT, type Reply, refused, replyOf, showing } from '../reply.ts';

/** Gets one row for each step. */
export type Answer = (rows: readonly Row[], steps: readonly Step[]) => Reply;

const first: Answer = ([row]) => replyOf(row!);

export const oneOrZero = (row: Row): Reply => showing(row, row.status === 'OK' ? 1 : 0);

const changed: Answer = ([row]) => oneOrZero(row!);

export function counted(rows: readonly Row[]): Reply {
  const found = rows.filter(({ status }) => status !== 'NOT_FOUND');
  return showing(found[0] ?? rows[0]!, found.length);
}

/** The status is the write's: a key that had no value is not a failure here. */
export function replaced([old, written]: readonly Row[]): Reply {
  const { status, revision } = written!;
  if (old!.status === 'NOT_FOUND') {
    return { kind: 'result', status, value: null, line: ABSENT_TEXT, revision };
  }
  const shown = status === 'OK' ? 'VALUE' : status;
  return { kind: 'result', status: shown, value: old!.value, line: null, revision };
}

/** The value that the first step read, with the revision of the last. */
export const readThenChanged = (rows: readonly Row[]): Reply =>
  replyOf({ ...rows[0]!, revision: rows.at(-1)!.revision });

/** For MGET, a collection is a missing string. */
const asString = (row: Row): Row =>
  row.status === 'WRONG_TYPE' ? { ...row, status: 'NOT_FOUND' } : row;

const values: Answer = (rows, steps) => {
  const items = steps.map((step, at) => ({
    label: { name: 'GET', key: 'key' in step ? Buffer.from(step.key) : null },
    reply: replyOf(asString(rows[at]!)),
  }));
  const isAnyFound = rows.some(({ status }) => status === 'VALUE');
  return { kind: 'list', status: isAnyFound ? 'VALUE' : 'NOT_FOUND', items, revision: 0 };
};

const allOrNone: Answer = (rows) => {
  const failed = rows.find(({ status }) => status === 'CONDITION_FAILED');
  return failed === undefined ? showing(rows.at(-1)!, 1) : showing(failed, 0);
};

/** As in Redis, renaming a missing key is an error. */
const renamed =
  (answer: Answer): Answer =>
  (rows, steps) =>
    rows[0]!.status === 'NOT_FOUND'
      ? refused('NOT_FOUND', 'the key does not exist')
      : answer(rows, steps);

const time =
  (unitMs: number): Answer =>
  ([row]) => {
    const ms = row!.status === 'NOT_FOUND' ? -2 : Number(decodeUtf8(row!.value!));
    return showing(row!, ms < 0 ? ms : Math.round(ms / unitMs));
  };

const ANSWERS_BY_NAMES: Readonly<Record<string, Answer>> = {
  'SETEX PSETEX MSET INCRBYFLOAT GETRANGE SUBSTR SETRANGE': first,
  'RANDOMKEY DBSIZE FLUSHDB FLUSHALL': first,
  'SETNX DELIFEQ EXPIRE PEXPIRE EXPIREAT PEXPIREAT PERSIST': changed,
  'UNLINK EXISTS TOUCH': counted,
  GETSET: replaced,
  GETDEL: readThenChanged,
  MGET: values,
  MSETNX: allOrNone,
  STRLEN: ([row]) => (row!.status === 'NOT_FOUND' ? showing(row!, 0) : replyOf(row!)),
  TYPE: ([row]) => showing(row!, row!.status === 'NOT_FOUND' ? 'none' : (row!.type ?? 'string')),
  RENAME: renamed(first),
  RENAMENX: renamed(changed),
  'TTL EXPIRETIME': time(1000),
  'PTTL PEXPIRETIME': time(1),
};

export const ANSWERS: ReadonlyMap<string, Answer> = new Map(
  Object.entries(ANSWERS_BY_NAMES).flatMap(([names, answer]) =>
    names.split(' ').map((name) => [name, answer]),
  ),
);
