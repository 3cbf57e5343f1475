/** Checks the addresses and options of a client, and fills in the defaults. */
const { Access } = require('./access.js');
const { badArgument } = require('./errors.js');

/** @import { AccessOptions, ClientOptions } from '../apex_kv.js' */
/** @typedef {{ host: string, port: number }} Address */
/** @typedef {Exclude<keyof ClientOptions, keyof AccessOptions | 'openStream'>} Setting */
/** @typedef {{ [Name in Setting]-?: NonNullable<ClientOptions[Name]> }} Settings */
/** @typedef {Settings & { access: Access }} Options */

const ADDRESS = /^(?:\[([0-9a-fA-F:.%]+)\]|([^\s:,/[\]]+)):(\d{1,5})$/;
/** The longest delay of `setTimeout`. */
const DURATION_MS_MAX = 2 ** 31 - 1;
const DATABASE_MAX = 15;
/** A login waits for the node to hash passwords. It may take this many stall timeouts. */
const LOGIN_STALLS = 3;

const TLS_NAMES = ['caFile', 'certFile', 'keyFile', 'serverName'];
const ACCESS_NAMES = ['tls', 'user', 'password', 'passwordFile', 'environment', 'openStream'];

/** @type {Settings} */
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
    if (text.includes('@')) throw badArgument('an address takes no login; use user and password');
    if (parseAddress(text) === null) throw badArgument(`"${text}" is not HOST:PORT`);
    return text;
  });
  return [...new Set(texts)];
}

/** @param {ClientOptions} [given] @returns {Options} */
function checkOptions(given = {}) {
  checkNames(given, [...Object.keys(DEFAULTS), ...ACCESS_NAMES]);
  const { tls, user, password, passwordFile, environment, openStream, ...settings } = given;
  checkTypes({ openStream }, 'function');
  checkTypes({ user, password, passwordFile }, 'string');
  checkTypes({ environment }, 'boolean');
  if (tls !== undefined && typeof tls !== 'boolean') {
    checkNames(tls, TLS_NAMES);
    checkTypes(tls, 'string');
  }
  const entries = Object.entries(settings).filter(([, value]) => value !== undefined);
  for (const [name, value] of entries) {
    const type = typeof DEFAULTS[/** @type {Setting} */ (name)];
    if (typeof value !== type) throw badArgument(`${name} must be a ${type}`);
    const bounds = COUNTS[name];
    if (bounds !== undefined) checkInteger(name, value, ...bounds);
    else if (type === 'number') checkDuration(name, value);
  }
  return { ...DEFAULTS, ...Object.fromEntries(entries), access: new Access(given) };
}

/** @param {object} given @param {string} type of each value that is set */
function checkTypes(given, type) {
  for (const [name, value] of Object.entries(given)) {
    if (value !== undefined && typeof value !== type)
      throw badArgument(`${name} must be a ${type}`);
  }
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
  DURATION_MS_MAX,
  LOGIN_STALLS,
  checkDatabase,
  parseAddress,
  checkAddresses,
  checkOptions,
  checkNames,
  checkDuration,
  checkInteger,
};
