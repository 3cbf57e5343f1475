/** An RDB file, plain or gzipped, that can be read several times and by several readers at once. */

import type { FileHandle } from 'node:fs/promises';
import { TYPES_IN_REDIS } from '../../core/apply/data-types.ts';
import { refusalIn } from '../../core/budget/refusal.ts';
import {
  COMMANDS_FOLLOW,
  type FileEvent,
  HEADER_BYTES,
  readFile,
  SLOT_WAS_MOVING,
  versionIn,
} from '../../core/rdb/file.ts';
import { RdbInput } from '../../core/rdb/input.ts';
import { printable } from '../../terminal/quoting.ts';
import { Content } from '../files/content.ts';
import { FileFault } from '../files/records.ts';
import { WIDEST } from '../limits.ts';
import { Pauses } from './pauses.ts';

const NAME_BYTES_SHOWN = 60;
const MODULE_READERS = new Map(TYPES_IN_REDIS.flatMap(({ readers }) => [...readers]));

export interface Batch {
  readonly events: readonly FileEvent[];
  /** How far the reading has come in the content, and in the file. The two differ for a gzipped file. */
  readonly offset: number;
  readonly position: number;
}

export class RdbFile {
  /** The offset in the content at which the RDB data ends. It is set once all of it has been read. */
  end = 0;
  readonly #content: Content;
  readonly #isPreamble: boolean;

  private constructor(content: Content, isPreamble: boolean) {
    this.#content = content;
    this.#isPreamble = isPreamble;
  }

  /** Returns null if the file is no RDB file. Commands may follow a preamble. The caller closes `handle`. */
  static async of(handle: FileHandle, { isPreamble = false } = {}): Promise<RdbFile | null> {
    const content = await Content.of(handle);
    const isRdb = versionIn(await content.start(HEADER_BYTES)) !== null;
    return isRdb ? new RdbFile(content, isPreamble) : null;
  }

  get size(): number {
    return this.#content.size;
  }

  /**
   * Returns the database that is selected when the commands begin. A replica passes on its master's
   * stream, which need not start with SELECT. Throws FileFault.
   */
  async selectedDatabase(): Promise<number> {
    for await (const { events } of this.batches()) {
      const [first] = events;
      if (first !== undefined) return first.kind === 'selected' ? first.database : 0;
    }
    return 0;
  }

  /** Yields the file's events from the start. Throws FileFault. */
  async *batches(): AsyncGenerator<Batch> {
    const place = { position: 0 };
    const content = this.#content.chunks(place);
    const pauses = new Pauses();
    const input = new RdbInput(pauses, WIDEST.string.bytes);
    let events: FileEvent[] = [];
    let key: Uint8Array | null = null;
    const job = refusalIn(
      readFile(
        input,
        (event) => {
          if (event.kind === 'key' || event.kind === 'end')
            key = 'name' in event ? event.name : null;
          events.push(event);
        },
        MODULE_READERS,
        this.#isPreamble,
      ),
    );
    try {
      for (let isDone = false; !isDone; events = []) {
        const step = pauses.advance(job);
        isDone = step.done === true;
        if (typeof step.value === 'string') throw faultAt(input.offset, key, step.value);
        if (isDone) this.end = input.offset;
        yield { events, offset: input.offset, position: place.position };
        if (!input.isStarved) continue;
        const chunk = await content.next();
        if (chunk.done === true) input.end();
        else input.feed(chunk.value);
      }
    } finally {
      await content.return(undefined);
    }
  }
}

/** The file is an append-only file that begins with a snapshot. */
export class CommandsFollow extends FileFault {}

/** The server was importing slots atomically. A later snapshot will do. */
export class SlotWasMoving extends FileFault {}

function faultAt(offset: number, key: Uint8Array | null, damage: string): FileFault {
  if (damage === COMMANDS_FOLLOW) return new CommandsFollow(damage, offset);
  if (damage === SLOT_WAS_MOVING) return new SlotWasMoving(damage, offset);
  const where = key === null ? '' : `, in the key ${printable(key.subarray(0, NAME_BYTES_SHOWN))}`;
  return new FileFault(`${damage}${where}`, offset);
}
