/** A client's TLS settings and login. Its files are read for each new connection. */
const { badArgument } = require('./errors.js');
const { readTextFile } = require('./text-file.js');

/** @import { ClientOptions } from '../apex_kv.js' */
/**
 * Empty text means "not set".
 * @typedef {{ caFile: string, certFile: string, keyFile: string, serverName: string }} Tls
 * @typedef {{ user: string, password: Buffer }} Login
 * @typedef {'USER' | 'PASSWORD' | 'PASSWORD_FILE' | 'TLS' | `TLS_${TlsVariable}`} Variable
 * @typedef {'CA' | 'CERT' | 'KEY' | 'SERVER_NAME'} TlsVariable
 * @typedef {{ [Name in `APEX_${Variable}`]?: string }} Environment
 */

const OFF = ['', '0', 'off', 'false'];

/** The password is a private field, so that `inspect` and JSON do not show it. */
class Access {
  #user;
  #password;
  #passwordFile;

  /** @param {ClientOptions} given */
  constructor(given) {
    const env = /** @type {Environment} */ (given.environment === false ? {} : process.env);
    this.tls = tlsOf(given.tls, env);
    this.openStream = given.openStream ?? null;
    if (given.password && given.passwordFile) {
      throw badArgument('give password or passwordFile, not both');
    }
    this.#user = given.user || env.APEX_USER || '';
    this.#passwordFile = given.password ? '' : given.passwordFile || env.APEX_PASSWORD_FILE || '';
    this.#password = given.password || env.APEX_PASSWORD || '';
    if (this.#user !== '' && this.#password === '' && this.#passwordFile === '') {
      const how = 'give a password file, or set APEX_PASSWORD_FILE or APEX_PASSWORD';
      throw badArgument(`the user ${this.#user} has no password; ${how}`);
    }
  }

  /** Null if the client has no password. @returns {Login | null} */
  login() {
    const user = this.#user || 'default';
    if (this.#passwordFile !== '') return { user, password: readPassword(this.#passwordFile) };
    return this.#password === '' ? null : { user, password: Buffer.from(this.#password) };
  }
}

/** @param {ClientOptions['tls']} given @param {Environment} env @returns {Tls | null} */
function tlsOf(given, env) {
  if (given === false) return null;
  const own = typeof given === 'object' ? given : {};
  const hasPair = Boolean(own.certFile || own.keyFile);
  const tls = {
    caFile: own.caFile || env.APEX_TLS_CA || '',
    certFile: (hasPair ? own.certFile : env.APEX_TLS_CERT) ?? '',
    keyFile: (hasPair ? own.keyFile : env.APEX_TLS_KEY) ?? '',
    serverName: own.serverName || env.APEX_TLS_SERVER_NAME || '',
  };
  if ((tls.certFile === '') !== (tls.keyFile === '')) {
    throw badArgument('a client certificate and its key go together; give both files');
  }
  const isAsked = given !== undefined || !OFF.includes((env.APEX_TLS ?? '').toLowerCase());
  return isAsked || Object.values(tls).some((text) => text !== '') ? tls : null;
}

/** @param {string} path */
function readPassword(path) {
  let text;
  try {
    text = readTextFile(path).toString('latin1');
  } catch (error) {
    const { code } = /** @type {NodeJS.ErrnoException} */ (error);
    throw badArgument(`the password file ${path} cannot be read (${code})`);
  }
  const password = text.replace(/[\r\n]+$/, '');
  if (password === '') throw badArgument(`the password file ${path} is empty`);
  const zeros = password.split('\0').length - 1;
  if (4 * zeros > password.length) {
    throw badArgument(
      `the password file ${path} looks like UTF-32, or like UTF-16 without a BOM; save it as UTF-8`,
    );
  }
  return Buffer.from(password, 'latin1');
}

exports.Access = Access;
