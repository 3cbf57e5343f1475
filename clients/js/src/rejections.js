/**
 * Decides when to stop asking nodes that reject the client's login or TLS. During a rotation one
 * node may reject what the others accept (clients/conformance/README.md).
 */

/** @import { Failure } from './errors.js' */

const BY_NODES = [
  'AUTH_REQUIRED',
  'AUTH_FAILED',
  'TLS_REQUIRED',
  'TLS_FAILED',
  'FEATURE_LEVEL_TOO_LOW',
  'WATCH_DISABLED',
  'PROTECTED_MODE',
];
const BY_FILES = ['BAD_CERTIFICATE', 'BAD_ARGUMENT'];
const CODES = [...BY_NODES, ...BY_FILES];
/** One address may stand for several nodes. */
const REJECTIONS_MIN = 3;

class Rejections {
  /** Until a connection opens, or its node fails otherwise. @type {Failure | null} */
  latest = null;
  #latestAddress = '';
  #addresses;
  /** For each address that failed: whether it was by a rejection. @type {Map<string, boolean>} */
  #failed = new Map();
  #count = 0;
  #wasOpen = false;
  /** A connection has opened since the last failure. */
  #isAccepted = false;

  /** @param {readonly string[]} addresses */
  constructor(addresses) {
    this.#addresses = addresses;
  }

  opened() {
    this.latest = null;
    this.#wasOpen = true;
    this.#isAccepted = true;
  }

  /** Starts a new round. */
  clear() {
    if (this.#failed.size > 0) this.#failed.clear();
    this.#count = 0;
  }

  /**
   * Notes why a node did not serve. Returns the rejection with which to give up, or null.
   * @param {string} address @param {Failure | null} cause
   */
  note(address, cause) {
    const isRejection = cause !== null && CODES.includes(cause.code);
    if (isRejection) [this.latest, this.#latestAddress] = [cause, address];
    else if (address === this.#latestAddress) this.latest = null;
    if (this.#isAccepted && !BY_NODES.includes(cause?.code ?? '')) this.clear();
    this.#isAccepted = false;
    // Files that worked before are probably being replaced.
    const counts = isRejection && !(this.#wasOpen && BY_FILES.includes(cause.code));
    this.#failed.set(address, counts);
    if (!counts || ++this.#count < REJECTIONS_MIN) return null;
    const verdicts = this.#addresses.map((one) => this.#failed.get(one));
    if (verdicts.includes(undefined)) return null;
    if (2 * verdicts.filter(Boolean).length <= verdicts.length) return null;
    this.clear();
    return cause;
  }
}

module.exports = { Rejections };
