/** Checks the addresses and options of a client, and fills in the defaults. */
const { badArgument } = require('./errors.js');

/** @import { ClientOptions } from '../apex_kv.js' */
/** @typedef {{ host: string, port: number }} Address */
/** @typedef {{ [Name in keyof ClientOptions]-?: NonNullable<ClientOptions[Name]> }} Options */

const ADDRESS = /^(?:\[([0-9a-fA-F:.%]+)\]|([^\s:,/[\]]+)):(\d{1,5})$/;
/** The longest delay of `setTimeout`. */
const DURATION_MS_MAX = 2 ** 31 - 1;
const DATABASE_MAX = 15;

/** @type {Options} */
const DEFAULTS = {
  db: 0,
  timeoutMs: 15_000,
  connectTimeoutMs: 2000,
  stallTimeoutMs: 3000,
  attempts: 0,
  backoffMinMs: 10,
  backoffMaxMs: 500,
  sessions: true,
  redirects: true,
  ordered: false,
  poolSize: 1,
  pendingMax: 100_000,
  onEvent: () => {},
};

/** @type {Record<string, [low: number, high: number]>} */
const COUNTS = {
  db: [0, DATABASE_MAX],
  attempts: [0, Number.MAX_SAFE_INTEGER],
  poolSize: [1, 64],
  pendingMax: [1, Number.MAX_SAFE_INTEGER],
};

/** @param {string} text @returns {Address | null} */
function parseAddress(text) {
  const match = ADDRESS.exec(text);
  const port = Number(match?.[3]);
  const host = match?.[1] ?? match?.[2];
  return host !== undefined && port >= 1 && port <= 65_535 ? { host, port } : null;
}

/** @param {Address} address */
function addressText({ host, port }) {
  return host.includes(':') && !host.startsWith('[') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** @param {unknown} given @returns {string[]} `HOST:PORT` texts without duplicates */
function checkAddresses(given) {
  const list = typeof given === 'string' ? given.split(',') : given;
  if (!Array.isArray(list) || list.length === 0) {
    throw badArgument('give at least one address, such as "127.0.0.1:7001"');
  }
  const texts = list.map((item) => {
    const text = typeof item?.host === 'string' ? addressText(item) : String(item).trim();
    if (parseAddress(text) === null) throw badArgument(`"${text}" is not HOST:PORT`);
    return text;
  });
  return [...new Set(texts)];
}

/** @param {ClientOptions} [given] @returns {Options} */
function checkOptions(given = {}) {
  checkNames(given, Object.keys(DEFAULTS));
  const entries = Object.entries(given).filter(([, value]) => value !== undefined);
  for (const [name, value] of entries) {
    const type = typeof DEFAULTS[/** @type {keyof Options} */ (name)];
    if (typeof value !== type) throw badArgument(`${name} must be a ${type}`);
    const bounds = COUNTS[name];
    if (bounds !== undefined) checkInteger(name, value, ...bounds);
    else if (type === 'number') checkDuration(name, value);
  }
  return { ...DEFAULTS, ...Object.fromEntries(entries) };
}

/**
 * A misspelt `ttlMs` would otherwise store a key that never expires.
 * @param {object} given @param {readonly string[]} known
 */
function checkNames(given, known) {
  if (typeof given !== 'object' || given === null) {
    throw badArgument(`expected an object with any of ${known.join(', ')}, not ${given}`);
  }
  for (const name in given) {
    if (!known.includes(name)) throw badArgument(`"${name}" is unknown; use ${known.join(', ')}`);
  }
}

/** @param {string} name @param {unknown} value @returns {number} */
function checkDuration(name, value) {
  if (typeof value === 'number' && value > 0 && value <= DURATION_MS_MAX) return value;
  throw badArgument(`${name} must be above 0 and at most ${DURATION_MS_MAX} ms, not ${value}`);
}

/** @param {string} name @param {unknown} value @returns {number} */
function checkInteger(name, value, low = 0, high = Number.MAX_SAFE_INTEGER) {
  if (typeof value === 'number' && Number.isInteger(value) && value >= low && value <= high) {
    return value;
  }
  throw badArgument(`${name} must be an integer from ${low} to ${high}, not ${value}`);
}

/** @param {unknown} db */
function checkDatabase(db) {
  return checkInteger('db', db, 0, DATABASE_MAX);
}

module.exports = {
  checkDatabase,
  parseAddress,
  checkAddresses,
  checkOptions,
  checkNames,
  checkDuration,
  checkInteger,
};
