/**
 * Opens sockets. Node tries the addresses of a name in turn, but stops at one that accepts. That
 * node may be silent or without a quorum, so each dial starts with another address.
 */
const dns = require('node:dns');
const net = require('node:net');

/** @import { Address } from './options.js' */

/** An idle connection that a firewall has dropped would put the next write in doubt. */
const KEEP_ALIVE = { keepAlive: true, keepAliveInitialDelay: 30_000 };
const FIRSTS_MAX = 256;
const SHARES = 4;
/** Node refuses less than 10 ms for one address. */
const ATTEMPT_MS_MIN = 10;
const ATTEMPT_MS_MAX = 500;

class Dialer {
  /** The addresses that dials started with, oldest first. @type {string[]} */
  #firsts = [];

  /** @param {Address} address @param {number} timeoutMs for all its addresses */
  connect({ host, port }, timeoutMs) {
    const shareMs = Math.min(ATTEMPT_MS_MAX, Math.ceil(timeoutMs / SHARES));
    return net.connect({
      host,
      port,
      noDelay: true,
      ...KEEP_ALIVE,
      autoSelectFamily: true,
      autoSelectFamilyAttemptTimeout: Math.max(ATTEMPT_MS_MIN, shareMs),
      lookup: (name, options, done) =>
        dns.lookup(name, { ...options, all: true }, (error, found) =>
          done(error, error ? [] : this.#order(found, port)),
        ),
    });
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

module.exports = { Dialer };
