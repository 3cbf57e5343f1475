/** RANGE and INDEX, written from docs/internals/protocol/commands.md. */
import type { Draft } from '../draft.ts';
import { COMPLETE, covering, declare, indexesIn } from '../indexes.ts';
import { typeOf } from '../key-space.ts';
import { integerOf } from '../values.ts';
import { ErrorReply, fail, OK, type Reply, type Rows, type Run, SYNTAX, upper } from './row.ts';

const BOUNDS: Readonly<Record<string, (key: string, bound: string) => boolean>> = {
  FROM: (key, bound) => key >= bound,
  AFTER: (key, bound) => key > bound,
  TO: (key, bound) => key <= bound,
  BEFORE: (key, bound) => key < bound,
};

function optionsIn(words: string[]) {
  const flags = new Set<string>();
  const tests: ((key: string) => boolean)[] = [];
  let limit = 100;
  while (words.length > 0) {
    const name = upper(words.shift());
    if (['REV', 'KEYSONLY', 'WITHCOUNT'].includes(name)) {
      flags.add(name);
      continue;
    }
    const operand = words.shift() ?? fail(SYNTAX);
    const holds = BOUNDS[name];
    if (holds !== undefined) tests.push((key) => holds(key, operand));
    else if (name === 'LIMIT') limit = Number(integerOf(operand) ?? -1);
    else fail(SYNTAX);
  }
  if (limit < 0 || limit > 10_000) fail('LIMIT is from 0 to 10000');
  return { flags, tests, limit };
}

function checkIndex(draft: Draft, prefix: string): void {
  const indexes = covering(draft, prefix);
  if (indexes.some(({ built }) => built === COMPLETE)) return;
  throw new ErrorReply(
    indexes.length === 0
      ? 'NOINDEX No index covers this prefix. Add one with INDEX ADD or kv index add.'
      : 'BUILDING The index is not complete yet. INDEX LIST shows its progress.',
  );
}

const range: Run = (draft, prefix, ...rest) => {
  const { flags, tests, limit } = optionsIn(rest);
  checkIndex(draft, prefix);
  const all = draft.keysWith(prefix).filter((key) => tests.every((holds) => holds(key)));
  if (flags.has('REV')) all.reverse();
  const keys: Reply[] = [];
  let bytes = 0;
  for (const key of all) {
    if (keys.length === limit || bytes >= 1024 * 1024) break;
    const { value, revision } = draft.find(key)!;
    const shown = typeof value === 'string' && !flags.has('KEYSONLY') ? value : null;
    keys.push([key, shown, revision, typeOf(value)]);
    bytes += key.length + (shown?.length ?? 0);
  }
  const count = flags.has('WITHCOUNT') ? all.length : null;
  const revisions = [draft.group, draft.revision - 1];
  return { pairs: Object.entries({ keys, more: keys.length < all.length, count, revisions }) };
};

/** No workload reaches the limit on indexes. */
const add: Run = (draft, prefix) => {
  if (prefix.length > 256) fail('The prefix of an index has at most 256 bytes');
  if (covering(draft, prefix).some((index) => index.prefix === prefix)) return OK;
  const indexes = indexesIn(draft);
  const ids = indexes.map(({ id }) => id);
  const id = [...ids.keys(), ids.length].find((free) => !ids.includes(free))!;
  declare(draft, [...indexes, { id, database: draft.database, built: 0, prefix }]);
  return OK;
};

const remove: Run = (draft, prefix) => {
  const indexes = indexesIn(draft);
  const kept = indexes.filter((it) => it.database !== draft.database || it.prefix !== prefix);
  if (kept.length < indexes.length) declare(draft, kept);
  return indexes.length - kept.length;
};

const list: Run = (draft) =>
  indexesIn(draft).map(({ prefix, database, built }) => {
    const percent = Math.floor((100 * built) / COMPLETE);
    const keys = built < COMPLETE ? null : draft.keysWith(prefix, database).length;
    return { pairs: Object.entries({ prefix, database, percent, keys }) };
  });

export const RANGE_ROWS: Rows = {
  RANGE: [-2, 'read', range],
  'INDEX ADD': [3, 'free', add],
  'INDEX REMOVE': [3, 'free', remove],
  'INDEX LIST': [2, 'read', list],
};
