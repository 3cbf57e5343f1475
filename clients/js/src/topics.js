/** The feed of a subscription: messages of channels and patterns, with a gap between connections. */
const { badArgument, failure } = require('./errors.js');
const { checkNames } = require('./options.js');
const { copyKey } = require('./requests.js');

/** @import * as Api from '../apex_kv.js' */
/** @import { Queue } from './queue.js' */
/** @import { Feed } from './subscriber.js' */

/** @implements {Feed<Api.Message | Api.Gap>} */
class TopicFeed {
  /** @type {Api.Operation} */
  operation = 'subscribe';
  noun = 'subscription';
  hasProgress = false;
  #commands;
  #count;
  #unconfirmed = 0;
  /** Why messages may have been missed, until the program is told. */
  #gap = '';

  /** @param {Api.Topics} given */
  constructor(given) {
    checkNames(given, ['channels', 'patterns']);
    const { channels = [], patterns = [] } = given;
    const isLists = Array.isArray(channels) && Array.isArray(patterns);
    this.#count = isLists ? channels.length + patterns.length : 0;
    if (this.#count === 0) {
      throw badArgument('subscribe takes lists of channels and patterns, with at least one item');
    }
    this.#commands = [
      ['SUBSCRIBE', ...channels.map(copyKey)],
      ['PSUBSCRIBE', ...patterns.map(copyKey)],
    ].filter((words) => words.length > 1);
  }

  get isLive() {
    return this.#unconfirmed === 0;
  }

  begin() {
    this.#unconfirmed = this.#count;
    return this.#commands;
  }

  /** @param {Buffer[]} strings @param {Queue<Api.Message | Api.Gap>} items */
  pushed(strings, items) {
    const kind = String(strings[0]);
    if (kind === 'subscribe' || kind === 'psubscribe') {
      if (!this.isLive && --this.#unconfirmed === 0 && this.#gap !== '') {
        items.push({ kind: 'gap', reason: this.#gap });
      }
    } else if (kind !== 'message' && kind !== 'pmessage') {
      return failure('UNAVAILABLE', `the node sent ${kind}`);
    } else if (this.isLive) {
      const pattern = kind === 'pmessage' ? String(strings[1]) : null;
      // A view would keep the whole chunk in memory.
      const data = Buffer.from(/** @type {Buffer} */ (strings.at(-1)));
      items.push({ kind: 'message', channel: String(strings.at(-2)), pattern, data });
    }
    return null;
  }

  /** @param {string} reason */
  lost(reason) {
    this.#gap = reason;
  }
}

module.exports = { TopicFeed };
