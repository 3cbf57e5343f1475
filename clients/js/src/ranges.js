/** Ordered reads (docs/internals/protocol/commands.md). */
const { checkInteger, checkNames } = require('./options.js');
const { COMMAND, copyKey } = require('./requests.js');
const { fieldsOf } = require('./words.js');

/** @import * as Api from '../apex_kv.js' */
/** @import { Pool } from './pool.js' */

const BOUNDS = /** @type {const} */ (['from', 'after', 'to', 'before']);
const FLAGS = /** @type {const} */ ([
  ['reverse', 'REV'],
  ['keysOnly', 'KEYSONLY'],
  ['withCount', 'WITHCOUNT'],
]);
const NAMES = ['prefix', 'limit', ...BOUNDS, ...FLAGS.map(([name]) => name)];
const LIMIT_MAX = 10_000;

/**
 * @param {Pool} pool @param {Api.Range} range @param {Api.ReadOptions | undefined} options
 * @returns {Promise<Api.RangePage>}
 */
async function readRange(pool, range, options) {
  checkNames(range, NAMES);
  /** @type {Api.Word[]} */
  const words = ['RANGE', copyKey(range.prefix)];
  for (const name of BOUNDS) {
    if (range[name] !== undefined) words.push(name.toUpperCase(), copyKey(range[name]));
  }
  for (const [name, word] of FLAGS) if (range[name]) words.push(word);
  if (range.limit !== undefined)
    words.push('LIMIT', checkInteger('limit', range.limit, 0, LIMIT_MAX));
  const reply = await pool.ask('range', words, options, COMMAND.READ_CALL);
  const { keys, more, count, revisions } = fieldsOf(reply);
  const rows = /** @type {[Buffer, Buffer | null, bigint, Buffer][]} */ (keys);
  const last = more ? rows.at(-1)?.[0] : undefined;
  return {
    items: rows.map(([keyBytes, value, revision, type]) => ({
      key: String(keyBytes),
      keyBytes,
      value,
      revision: Number(revision),
      type: String(type),
    })),
    next: last === undefined ? null : { ...range, [range.reverse ? 'before' : 'after']: last },
    count: count === null ? null : Number(count),
    cursor: /** @type {bigint[]} */ (revisions).filter((_, at) => at % 2 === 1).join(','),
  };
}

module.exports = { readRange };
