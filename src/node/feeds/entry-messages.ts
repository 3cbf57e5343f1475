/**
 * Collects the messages of one entry until that entry ends.
 *
 * The store bounds what one request publishes, but an entry may hold many scripts. Beyond the limit no
 * journal and no subscriber could take the messages, so all of them are dropped at once.
 */
import { type MessageTarget, memoryOfMessage, type Published } from '../../core/engine/messages.ts';

export class EntryMessages implements MessageTarget {
  /** Null: the entry has published more than the limit. */
  all: Published[] | null = [];
  #bytesLeft: number;

  constructor(bytesMax: number) {
    this.#bytesLeft = bytesMax;
  }

  push(message: Published): void {
    this.#bytesLeft -= memoryOfMessage(message);
    if (this.#bytesLeft < 0) this.all = null;
    else this.all!.push(message);
  }
}
