/** Decides where a lane connects, how long it pauses, and whether it asks for redirects. */

/** @import { Members } from './members.js' */
/** @import { Options } from './options.js' */

const REDIRECTS_MAX = 3;
const FORWARD_MS_MIN = 1000;
const FORWARD_MS_MAX = 600_000;

class Route {
  #members;
  #options;
  /** The position in the round that was last taken. The one after the main addresses is a spare's. */
  #position = 0;
  #sparesTaken = 0;
  #isRedirected = false;
  /** Failures and redirects since a node last ended a call. */
  #streak = 0;
  #redirects = 0;
  #forwardUntil = 0;
  #forwardMs = FORWARD_MS_MIN;

  /** @param {Members} members @param {Options} options */
  constructor(members, options) {
    this.#members = members;
    this.#options = options;
    /** The address to dial. */
    this.target = /** @type {string} */ (members.main[0]);
  }

  get asksForRedirects() {
    if (this.#forwardUntil !== 0 && performance.now() >= this.#forwardUntil) this.#forwardUntil = 0;
    return this.#options.redirects && this.#forwardUntil === 0;
  }

  /** A node has ended a call. @param {boolean} isLeader */
  served(isLeader) {
    this.#streak = 0;
    this.#redirects = 0;
    this.#sparesTaken = 0;
    if (isLeader) this.#forwardMs = FORWARD_MS_MIN;
  }

  /** @param {string} address */
  redirect(address) {
    this.target = address;
    this.#isRedirected = true;
    if (++this.#redirects >= REDIRECTS_MAX) this.#forward();
  }

  connected() {
    this.#isRedirected = false;
  }

  moveOn() {
    // Only a redirect's address that never answered is still marked.
    if (this.#isRedirected) this.#forward();
    this.#isRedirected = false;
    const next = this.#take();
    this.target = next === this.target ? this.#take() : next;
  }

  #take() {
    const { main, spares } = this.#members;
    this.#position = (this.#position + 1) % (main.length + Math.min(1, spares.length));
    const address = main[this.#position] ?? spares[this.#sparesTaken++ % spares.length];
    return /** @type {string} */ (address);
  }

  /** Counts one more failure or redirect, and returns the pause after it. */
  nextPauseMs() {
    if (++this.#streak === 1) return 0;
    const { backoffMinMs, backoffMaxMs } = this.#options;
    const ceilingMs = Math.min(backoffMaxMs, backoffMinMs * 2 ** (this.#streak - 2));
    return (ceilingMs * (1 + Math.random())) / 2;
  }

  #forward() {
    this.#redirects = 0;
    this.#forwardUntil = performance.now() + this.#forwardMs;
    this.#forwardMs = Math.min(FORWARD_MS_MAX, 2 * this.#forwardMs);
  }
}

module.exports = { Route };
