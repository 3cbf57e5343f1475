/**
 * Opens sockets. Node tries the addresses of a name in turn, but stops at one that accepts. That
 * node may be silent or without a quorum, so each dial starts with another address.
 */
const dns = require('node:dns');
const net = require('node:net');
const { ApexError, failure } = require('./errors.js');

/** @import { TLSSocket } from 'node:tls' */
/** @import { Access, Login } from './access.js' */
/** @import { Failure } from './errors.js' */
/** @import { Address } from './options.js' */

/** An idle connection that a firewall has dropped would put the next write in doubt. */
const KEEP_ALIVE_MS = 30_000;
const FIRSTS_MAX = 256;
const SHARES = 4;
/** Node refuses less than 10 ms for one address. */
const ATTEMPT_MS_MIN = 10;
const ATTEMPT_MS_MAX = 500;

class Dialer {
  /** The addresses that dials started with, oldest first. @type {string[]} */
  #firsts = [];

  /**
   * A file that cannot be used is an error of the socket.
   * @param {Address} address @param {{ access: Access, connectTimeoutMs: number }} options
   * @param {(login: Login | null) => void} ready called when the node is connected and verified
   * @returns {net.Socket}
   */
  connect(address, { access, connectTimeoutMs }, ready) {
    const target = this.#target(address, connectTimeoutMs);
    try {
      const login = access.login();
      if (access.openStream !== null) {
        const stream = /** @type {net.Socket} */ (access.openStream(address));
        process.nextTick(ready, login);
        stream.unref ??= () => stream;
        return stream;
      }
      const socket =
        access.tls === null
          ? net.connect(target)
          : require('./tls.js').connectTls(target, access.tls);
      return socket
        .setNoDelay(true)
        .setKeepAlive(true, KEEP_ALIVE_MS)
        .once(access.tls === null ? 'connect' : 'secureConnect', () => ready(login));
    } catch (error) {
      return new net.Socket().destroy(/** @type {Error} */ (error));
    }
  }

  /**
   * @param {Address} address @param {number} timeoutMs for all its addresses
   * @returns {net.TcpNetConnectOpts & Address}
   */
  #target({ host, port }, timeoutMs) {
    const shareMs = Math.min(ATTEMPT_MS_MAX, Math.ceil(timeoutMs / SHARES));
    return {
      host,
      port,
      autoSelectFamily: true,
      autoSelectFamilyAttemptTimeout: Math.max(ATTEMPT_MS_MIN, shareMs),
      lookup: (name, options, done) =>
        dns.lookup(name, { ...options, all: true }, (error, found) =>
          done(error, error ? [] : this.#order(found, port)),
        ),
    };
  }

  /** @param {dns.LookupAddress[]} found @param {number} port */
  #order(found, port) {
    /** @param {dns.LookupAddress} one */
    const rankOf = (one) => this.#firsts.lastIndexOf(`${one.address}:${port}`);
    const ordered = found.toSorted((a, b) => rankOf(a) - rankOf(b));
    if (ordered.length > 1) this.#firsts.push(`${ordered[0]?.address}:${port}`);
    if (this.#firsts.length > FIRSTS_MAX) this.#firsts.shift();
    return ordered;
  }
}

/** What an error of a dialled socket means. @param {Error} error @param {net.Socket} socket @returns {Failure} */
function failureOf(error, socket) {
  if (error instanceof ApexError) return failure(error.code, error.detail);
  const isTls = 'encrypted' in socket;
  const own =
    isTls && require('./tls.js').handshakeFailure(error, /** @type {TLSSocket} */ (socket));
  // A name with several addresses fails with a list, which has no message.
  const [first] = error instanceof AggregateError ? error.errors : [];
  return own || failure('UNAVAILABLE', first instanceof Error ? first.message : error.message);
}

/** @param {net.Socket} socket @param {number} limitMs */
function silenceOf(socket, limitMs) {
  const isShaking = 'authorized' in socket && !socket.authorized && !socket.connecting;
  const hint = isShaking ? ' to the TLS handshake; does the node run with --tls?' : '';
  return `no answer within ${limitMs} ms${hint}`;
}

exports.Dialer = Dialer;
exports.failureOf = failureOf;
exports.silenceOf = silenceOf;
