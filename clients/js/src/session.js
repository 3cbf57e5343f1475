/** A session numbers writes, so that the cluster applies each of them once. */
const { Queue } = require('./queue.js');

/** @import { Call } from './calls.js' */

/** The cluster refuses a sequence that is this far above the floor. */
const WINDOW = 1024;

class Session {
  next = 1;
  /** In the order of their sequences. @type {Queue<Call>} */
  #numbered = new Queue();

  /** @param {number} id */
  constructor(id) {
    this.id = id;
  }

  /** The lowest sequence of an unfinished call. */
  get floor() {
    while (this.#numbered.peek()?.isEnded) this.#numbered.shift();
    return this.#numbered.peek()?.sequence ?? this.next;
  }

  /** Gives the call a sequence if it has none. False if the window is full. @param {Call} call */
  admit(call) {
    if (call.sequence !== 0) return true;
    if (this.next - this.floor >= WINDOW) return false;
    call.sequence = this.next++;
    this.#numbered.push(call);
    return true;
  }
}

exports.Session = Session;
