/** Encodes transactions and decodes their results (docs/internals/protocol/transactions.md). */
const { randomBytes } = require('node:crypto');
const { badArgument } = require('./errors.js');
const { checkInteger, checkNames } = require('./options.js');
const { Reader } = require('./replies.js');
const { COMMAND, checkPayload, keyLength, putString, valueLength } = require('./requests.js');

/** @import * as Api from '../apex_kv.js' */
/** @import { Request } from './requests.js' */

/**
 * A condition or command as the wire has it.
 * @typedef {object} Step
 * @property {number} operation
 * @property {number} condition
 * @property {number} expiry
 * @property {number} flags
 * @property {bigint} number
 * @property {bigint} second
 * @property {Api.Bytes} key
 * @property {Api.Bytes} value
 * @property {Api.Bytes} expected
 */

const STEP_BYTES = 32;
const FIRST_WRITE = 16;
const SCAN_COUNT = 1000;
/** A check of this revision always fails, and reports a key's revision or since when it is missing. */
const NO_SUCH_REVISION = Number.MAX_SAFE_INTEGER;
/** The writes that can fail, and the flag with which such a failure undoes their transaction. */
const FALLIBLE = ['increment', 'incrementFloat', 'append', 'setRange'];
const REQUIRED = 64;

const PUT_EXPIRY = ['ttlMs', 'expiresAtMs', 'keepTtl'];
const EXPIRE_FLAGS = ['ifNoExpiry', 'ifExpiry', 'ifLater', 'ifEarlier', 'inSeconds'];
const SCAN_FILTER = ['prefix', 'pattern', 'count'];
/** In the order of their bits. */
const FLAGS = [...EXPIRE_FLAGS, 'ifNew'];

/** The number and the fields of each operation. @type {Map<string, [number, ...string[]]>} */
const OPERATIONS = new Map([
  ['check', [1, 'key', 'if', 'skip']],
  ['get', [2, 'key']],
  ['length', [3, 'key']],
  ['getRange', [4, 'key', 'start', 'end']],
  ['ttl', [5, 'key']],
  ['expireTime', [6, 'key']],
  ['count', [7]],
  ['scan', [8, 'cursor', ...SCAN_FILTER]],
  ['randomKey', [9]],
  ['put', [16, 'key', 'if', 'value', ...PUT_EXPIRY]],
  ['delete', [17, 'key', 'if']],
  ['increment', [18, 'key', 'if', 'by']],
  ['incrementFloat', [19, 'key', 'if', 'by']],
  ['append', [20, 'key', 'if', 'value']],
  ['setRange', [21, 'key', 'if', 'offset', 'value']],
  ['expire', [22, 'key', 'if', 'ttlMs', 'expiresAtMs', ...EXPIRE_FLAGS]],
  ['persist', [23, 'key', 'if']],
  ['rename', [24, 'key', 'if', 'to', 'ifNew']],
  ['copy', [25, 'key', 'if', 'to', 'ifNew']],
  ['flush', [26]],
  ['flushAll', [26]],
]);
/** A flush with this key empties every database. */
const ALL_DATABASES = '\0all';
/** In the order of their numbers, from 1. */
const CONDITIONS = ['absent', 'present', 'value', 'revision', 'notValue'];

/** @type {Record<number, Api.CommandResult['status']>} */
const ROW_STATUS = {
  0: 'OK',
  1: 'VALUE',
  2: 'NOT_FOUND',
  3: 'CONDITION_FAILED',
  4: 'SKIPPED',
  16: 'NOT_AN_INTEGER',
  17: 'OUT_OF_RANGE',
  24: 'VALUE_TOO_LARGE',
  27: 'NOT_A_FLOAT',
  30: 'WRONG_TYPE',
};

/** @param {string} name @param {unknown} value @returns {bigint} */
function int64(name, value) {
  if (typeof value === 'bigint' && BigInt.asIntN(64, value) === value) return value;
  if (typeof value === 'number' && Number.isSafeInteger(value)) return BigInt(value);
  throw badArgument(`${name} must be a safe integer or a 64-bit bigint, not ${value}`);
}

/**
 * Many caches read an expiry of 0 as "never". The store would delete the key and report success.
 * @param {string} name @param {unknown} time
 */
function checkPositive(name, time) {
  if (time === undefined || int64(name, time) > 0n) return;
  throw badArgument(`${name} must be above 0, not ${time}; a key without it never expires`);
}

/** The store checks text, and refuses what is not a number. @param {Api.Amount} by */
function amountText(by) {
  return typeof by === 'number' || typeof by === 'bigint' ? String(by) : by;
}

/** @param {Api.Command} command @returns {Step} */
function stepOf(command) {
  const [operation, ...fields] = OPERATIONS.get(command?.op) ?? [];
  if (operation === undefined) {
    throw badArgument(`"${command?.op}" is not an op; use ${[...OPERATIONS.keys()].join(', ')}`);
  }
  checkNames(command, ['op', ...fields]);
  const key = fields[0] === 'key' ? /** @type {{ key: Api.Bytes }} */ (command).key : '';
  const numbers = { condition: 0, expiry: 0, flags: 0, number: 0n, second: 0n };
  const step = { operation, ...numbers, key, value: '', expected: '' };
  for (const [name, isSet] of Object.entries(command)) {
    if (isSet && FLAGS.includes(name)) step.flags |= 1 << FLAGS.indexOf(name);
  }
  const condition = 'if' in command ? command.if : undefined;
  const isChecked = condition !== undefined || command.op === 'check';
  return { ...step, ...argumentsOf(command), ...(isChecked ? conditionOf(condition) : {}) };
}

/** @param {Api.Command} command @returns {Partial<Step>} */
function argumentsOf(command) {
  switch (command.op) {
    case 'check':
      return { number: int64('skip', command.skip ?? 0) };
    case 'getRange':
      return { number: int64('start', command.start), second: int64('end', command.end) };
    case 'scan':
      return {
        number: cursorOf(command.cursor ?? 0n),
        second: BigInt(checkInteger('count', command.count ?? SCAN_COUNT, 1)),
        value: command.pattern ?? '*',
        expected: command.prefix ?? '',
      };
    case 'flushAll':
      return { key: ALL_DATABASES };
    case 'randomKey':
      return { number: randomBytes(8).readBigInt64BE() };
    case 'put':
      checkPositive('ttlMs', command.ttlMs);
      checkPositive('expiresAtMs', command.expiresAtMs);
      return { value: command.value, ...expiryOf(command) };
    case 'increment':
    case 'incrementFloat':
      return { value: amountText(command.by) };
    case 'append':
      return { value: command.value };
    case 'setRange':
      return { value: command.value, number: int64('offset', command.offset) };
    case 'expire':
      if (expiryOf(command).expiry === 0) throw badArgument('expire needs ttlMs or expiresAtMs');
      return expiryOf(command);
    case 'rename':
    case 'copy':
      keyLength(command.to);
      return { value: command.to };
    default:
      return {};
  }
}

/** @param {unknown} cursor */
function cursorOf(cursor) {
  if (typeof cursor === 'bigint' && BigInt.asUintN(64, cursor) === cursor) {
    return BigInt.asIntN(64, cursor);
  }
  throw badArgument(`the cursor must be 0n or that of the last page, not ${cursor}`);
}

/** @param {Api.PutExpiry} expiry @returns {Partial<Step>} */
function expiryOf({ ttlMs, expiresAtMs, keepTtl }) {
  if ([ttlMs !== undefined, expiresAtMs !== undefined, keepTtl].filter(Boolean).length > 1) {
    throw badArgument('give only one of ttlMs, expiresAtMs and keepTtl');
  }
  if (ttlMs !== undefined) return { expiry: 1, number: int64('ttlMs', ttlMs) };
  if (expiresAtMs !== undefined) return { expiry: 2, number: int64('expiresAtMs', expiresAtMs) };
  return { expiry: keepTtl ? 3 : 0 };
}

/** @param {Api.Condition | undefined} given @returns {Partial<Step>} */
function conditionOf(given) {
  const condition = CONDITIONS.indexOf(given?.is ?? '') + 1;
  switch (given?.is) {
    case 'absent':
    case 'present':
      return { condition };
    case 'value':
    case 'notValue':
      return { condition, expected: given.value };
    case 'revision':
      return { condition, second: int64('revision', given.revision) };
    default:
      throw badArgument(`a condition needs "is" with one of ${CONDITIONS.join(', ')}`);
  }
}

/** @param {Api.Command} command */
const canFail = (command) => FALLIBLE.includes(command.op);

/**
 * @param {readonly Api.KeyCondition[]} conditions
 * @param {readonly Api.Command[]} commands
 * @param {boolean} [isAllOrNothing]
 * @returns {Request}
 */
function encodeTransaction(conditions, commands, isAllOrNothing = false) {
  if (!Array.isArray(conditions) || !Array.isArray(commands)) {
    throw badArgument('a transaction takes a list of conditions and a list of commands');
  }
  const checks = conditions.map((given) => stepOf({ op: 'check', key: given?.key, if: given }));
  const steps = checks.concat(
    commands.map((command) => {
      const step = stepOf(command);
      return isAllOrNothing && canFail(command) ? { ...step, flags: REQUIRED } : step;
    }),
  );
  if (steps.length === 0) throw badArgument('a transaction needs a condition or a command');
  let length = 8;
  for (const { key, value, expected } of steps) {
    length += STEP_BYTES + keyLength(key) + valueLength(value) + valueLength(expected);
  }
  const payload = Buffer.allocUnsafe(checkPayload(length));
  let at = payload.writeUInt32BE(commands.length, payload.writeUInt32BE(conditions.length));
  for (const step of steps) {
    payload.set([step.operation, step.condition, step.expiry, step.flags], at);
    at = payload.writeBigInt64BE(step.second, payload.writeBigInt64BE(step.number, at + 4));
    for (const bytes of [step.key, step.value, step.expected]) at = putString(payload, at, bytes);
  }
  const isWrite = steps.some(({ operation }) => operation >= FIRST_WRITE);
  const command = isWrite ? COMMAND.TRANSACTION : COMMAND.READ;
  return { command, payload, isWrite, key: steps[0]?.key ?? null };
}

/**
 * Throws a RangeError if the result does not fit the commands.
 * @param {Api.Result} result @param {readonly string[]} ops @returns {Api.TransactionResult}
 */
function decodeTransaction({ status, revision, value }, ops) {
  const reader = new Reader(value);
  if (status === 'CONDITION_FAILED') {
    const failedCondition = value.length === 0 ? null : reader.u32();
    return { succeeded: false, failedCondition, revision, results: [] };
  }
  const results = ops.map((op) => decodeRow(reader, op));
  return { succeeded: true, failedCondition: null, revision, results };
}

/** @param {Reader} reader @param {string} op @returns {Api.CommandResult} */
function decodeRow(reader, op) {
  const status = ROW_STATUS[reader.u32() >>> 24];
  if (status === undefined) throw new RangeError('the server sent an unknown status');
  const revision = reader.u64();
  const value = reader.string();
  if (status === 'WRONG_TYPE') return { status, revision, value: null, type: value.toString() };
  if (status !== 'VALUE') return { status, revision, value: null };
  return { status, revision, value, ...(op === 'scan' ? { page: decodePage(value) } : {}) };
}

/** @param {Buffer} bytes @returns {Api.Page} */
function decodePage(bytes) {
  const reader = new Reader(bytes);
  const cursor = bytes.readBigUInt64BE(reader.skip(8));
  const keys = [];
  for (let left = reader.u32(); left > 0; left--) keys.push(reader.string());
  return { cursor, keys };
}

module.exports = {
  PUT_EXPIRY,
  EXPIRE_FLAGS,
  SCAN_FILTER,
  NO_SUCH_REVISION,
  int64,
  checkPositive,
  amountText,
  encodeTransaction,
  decodeTransaction,
};
