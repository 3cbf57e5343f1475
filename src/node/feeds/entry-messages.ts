/**
 * Collects the messages of one entry until that entry ends.
 *
 * The store bounds what one request publishes, but an entry may hold many scripts. Beyond the limit no
 * journal and no subscriber could take the messages, so all of them are dropped at once.
 */
import { type MessageTarget, memoryOfMessage, type Published } from '../../core/engine/messages.ts';
import { VALUE_BYTES_MAX } from '../../core/types.ts';

/**
 * How many bytes of messages a queue or the journals of a node may hold. A message can be longer than the
 * usual limit, so the room grows by three times the longest one so far, which is what one request can publish.
 */
export class MessageRoom {
  /** The room that long messages have added. */
  addedBytes = 0;
  readonly #usualBytes: number;

  constructor(usualBytes: number) {
    this.#usualBytes = usualBytes;
  }

  get bytes(): number {
    return this.#usualBytes + this.addedBytes;
  }

  /** Call it for each message or result before it is counted. */
  note({ length }: Uint8Array): void {
    if (length > VALUE_BYTES_MAX) this.addedBytes = Math.max(this.addedBytes, 3 * length);
  }
}

export class EntryMessages implements MessageTarget {
  /** Null: the entry has published more than the limit. */
  all: Published[] | null = [];
  #bytes = 0;
  readonly #room: MessageRoom;

  constructor(room: MessageRoom) {
    this.#room = room;
  }

  push(message: Published): void {
    this.#room.note(message.payload);
    this.#bytes += memoryOfMessage(message);
    if (this.#bytes > 2 * this.#room.bytes) this.all = null;
    else this.all?.push(message);
  }
}
