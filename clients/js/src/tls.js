/** Opens TLS sockets, and says what is wrong with a file or a handshake. */
const { createPrivateKey, X509Certificate } = require('node:crypto');
const { isIP } = require('node:net');
const tls = require('node:tls');
const { errorOf, failure } = require('./errors.js');
const { readTextFile } = require('./text-file.js');

/** @import { TcpNetConnectOpts } from 'node:net' */
/** @import { Tls } from './access.js' */

/** @param {TcpNetConnectOpts & { host: string }} target @param {Tls} settings */
function connectTls(target, settings) {
  const name = settings.serverName || target.host.replace(/%.*/, '');
  return tls.connect({
    ...target,
    secureContext: contextOf(settings),
    servername: isIP(name) ? '' : name,
    // NODE_TLS_REJECT_UNAUTHORIZED must not turn the check off.
    rejectUnauthorized: true,
    checkServerIdentity: (_, { raw }) => checkName(name, new X509Certificate(raw)),
  });
}

/** @param {string} name @param {X509Certificate} certificate */
function checkName(name, certificate) {
  const match = isIP(name)
    ? certificate.checkIP(name)
    : certificate.checkHost(name.replace(/\.$/, ''), { subject: 'never', partialWildcards: false });
  if (match !== undefined) return undefined;
  return new Error(`it is not for ${name}, but for ${certificate.subjectAltName ?? 'no name'}`);
}

/** @param {Tls} settings */
function contextOf({ caFile, certFile, keyFile }) {
  /** @type {tls.SecureContextOptions} */
  const options = { minVersion: 'TLSv1.2', allowPartialTrustChain: true };
  if (caFile !== '') options.ca = readCertificates(caFile).pem;
  if (certFile !== '') {
    const { pem, first } = readCertificates(certFile);
    if (Date.parse(first.validTo) < Date.now()) throw bad(certFile, `expired on ${first.validTo}`);
    const key = read(keyFile);
    if (!first.checkPrivateKey(parseKey(keyFile, key))) {
      throw bad(keyFile, `is not the key of ${certFile}`);
    }
    Object.assign(options, { cert: pem, key });
  }
  try {
    return tls.createSecureContext(options);
  } catch (error) {
    throw bad(certFile || caFile, `cannot be used (${reasonOf(error)})`);
  }
}

/** @param {string} path */
function readCertificates(path) {
  const pem = read(path);
  try {
    if (pem.includes('-----BEGIN CERTIFICATE-----'))
      return { pem, first: new X509Certificate(pem) };
  } catch (error) {
    throw bad(path, `has a damaged certificate (${reasonOf(error)})`);
  }
  throw bad(path, 'has no certificate in PEM form');
}

/** @param {string} path @param {string} pem */
function parseKey(path, pem) {
  if (/-----BEGIN ENCRYPTED|Proc-Type: 4,ENCRYPTED/.test(pem)) {
    throw bad(path, 'is encrypted; decrypt it with `openssl pkey`');
  }
  try {
    return createPrivateKey(pem);
  } catch {
    throw bad(path, 'has no private key in PEM form');
  }
}

/** @param {string} path */
function read(path) {
  try {
    return readTextFile(path).toString();
  } catch (error) {
    throw bad(path, `cannot be read (${/** @type {NodeJS.ErrnoException} */ (error).code})`);
  }
}

/** @param {string} path @param {string} cause */
function bad(path, cause) {
  return errorOf(failure('BAD_CERTIFICATE', `${path} ${cause}`));
}

/** OpenSSL's message has its source files; its reason does not. @param {unknown} error */
function reasonOf(error) {
  const { reason, message } = /** @type {Error & { reason?: string }} */ (error);
  return reason ?? /SSL routines:[^:]*:([^:]+)/.exec(message)?.[1] ?? message;
}

/**
 * Null for an error of the network, which a node that stops causes too.
 * @param {NodeJS.ErrnoException} error @param {tls.TLSSocket} socket
 */
function handshakeFailure(error, socket) {
  const reason = reasonOf(error);
  if (socket.authorizationError) {
    const [why] = reason.split('; ');
    const advice = 'check the authority and the server name';
    return failure('TLS_FAILED', `the node's certificate is not trusted (${why}); ${advice}`);
  }
  if (!/^(ERR_SSL_|EPROTO)/.test(error.code ?? '') || /unexpected eof/.test(reason)) return null;
  const advice = reason.includes('alert')
    ? "check the client's certificate"
    : 'does the node run with --tls?';
  return failure('TLS_FAILED', `the TLS handshake failed (${reason}); ${advice}`);
}

module.exports = { connectTls, handshakeFailure };
