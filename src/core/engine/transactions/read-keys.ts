/** The keys that a request's scripts have read, for a node that tracks them for its client. */
import type { Arguments } from '../../commands/arguments.ts';
import { COMMAND, type Command, hasFlag, someKey } from '../../commands/row.ts';
import { RespWriter } from '../../commands/writer.ts';

/** The node registers them in one turn. */
const LIST_BYTES_MAX = 256 * 1024;

export class ReadKeys {
  readonly #list = new RespWriter();
  #count = 0;
  /** A write to any key of an index, even to a new one, can change the result of a search. */
  #hasSearched = false;

  /** As in Redis, only a command that cannot write counts, even if it fails. */
  add(command: Command<unknown>, args: Arguments): void {
    if (hasFlag(command, COMMAND.WRITES)) return;
    this.#hasSearched ||= command.scope === 'index';
    someKey(command, args, this.#addKey);
  }

  /** True: the list is too long. */
  readonly #addKey = (args: Arguments, word: number): boolean => {
    if (this.#list.mark > LIST_BYTES_MAX) return true;
    this.#list.span(args.span(word));
    this.#count++;
    return false;
  };

  /** Writes an array, or -1 if there are too many, or if no list can name them. */
  write(out: RespWriter): void {
    const { bytes, start, pendingBytes } = this.#list.arena;
    if (pendingBytes > LIST_BYTES_MAX || this.#hasSearched) out.integer(-1);
    else {
      out.array(this.#count);
      out.copy(bytes, start, pendingBytes);
    }
  }
}
