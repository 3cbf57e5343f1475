/** One append-only file: perhaps a snapshot in RDB's format, and then commands. */

import type { FileHandle } from 'node:fs/promises';
import { whyRounded } from '../../core/features/json/public.ts';
import { countText, sizeText } from '../../terminal/progress.ts';
import type { Account } from '../account.ts';
import { Content } from '../files/content.ts';
import { FileFault } from '../files/records.ts';
import { CommandStream } from '../follow/command-stream.ts';
import type { CommandSink } from '../follow/sink.ts';
import { loadSnapshot } from '../follow/snapshot.ts';
import { StreamFault, type Unit } from '../follow/units.ts';
import { RdbRecords } from '../rdb/from-rdb.ts';
import { RdbFile } from '../rdb/rdb-file.ts';
import { type Change, dependsOnJsonModule } from '../replayed/stream-words.ts';
import { demandKeys } from '../safety/second-check.ts';

const START_BYTES = 64;
const DOCUMENT_WORD = 3;
const UNKNOWN_WRITER =
  'The files do not tell which server has written them. If it was Redis, nothing is lost';

type Writer = 'redis' | 'valkey' | 'unknown';

/** Whether the replay of a command of Valkey may give another document than Valkey has. */
const mayDiffer = (change: Change): boolean =>
  dependsOnJsonModule(change) ||
  (change.command.name === 'json.set' && whyRounded(change.args.view(DOCUMENT_WORD)) !== null);

/** Whether the file starts with a command, perhaps after a timestamp. */
export async function startsWithCommand(handle: FileHandle): Promise<boolean> {
  const start = await (await Content.of(handle)).start(START_BYTES);
  return /^(#TS:\d+\r\n)?\*\d+\r\n\$\d+\r\n/.test(start.toString('latin1'));
}

/** An append-only file that is first checked and then replayed. Its methods throw FileFault. */
export class AofFile {
  readonly path: string;
  /** The numbers of keys and commands that the check has found. */
  keys = 0;
  commands = 0;
  /** Offsets in the file's content: of the first command, after the last whole command, and of the end. */
  #start = 0;
  end = 0;
  length = 0;
  readonly #content: Content;
  readonly #snapshot: RdbFile | null;
  readonly #account: Account;

  private constructor(path: string, content: Content, snapshot: RdbFile | null, account: Account) {
    this.path = path;
    this.#content = content;
    this.#snapshot = snapshot;
    this.#account = account;
  }

  /** The caller closes `handle`. */
  static async of(path: string, handle: FileHandle, account: Account): Promise<AofFile> {
    const snapshot = await RdbFile.of(handle, { isPreamble: true });
    return new AofFile(path, await Content.of(handle), snapshot, account);
  }

  /** Only a snapshot tells which server has written it. */
  async writer(): Promise<Writer> {
    if (this.#snapshot === null) return 'unknown';
    return (await this.#content.start(START_BYTES)).includes('valkey-ver') ? 'valkey' : 'redis';
  }

  async check(writer: Writer): Promise<void> {
    let doubtful = 0;
    if (this.#snapshot !== null) await this.#checkSnapshot(this.#snapshot);
    const count = (units: Iterable<Unit>): [] => {
      for (const { changes } of units) {
        this.commands += changes.length;
        if (writer !== 'redis') doubtful += changes.filter(mayDiffer).length;
      }
      return [];
    };
    const stream = new CommandStream(null, markAt(this.#start), count);
    this.length = await this.#feed(stream, 'checking', Number.POSITIVE_INFINITY).catch(placed(0));
    this.end = stream.mark.offset;
    const cause = `${this.path} has ${countText(doubtful, 'JSON command')} whose paths or numbers may mean something else here than in Valkey`;
    const doubt = writer === 'valkey' ? '' : `. ${UNKNOWN_WRITER}`;
    const text = `${cause}. Have the server SAVE, and import its dump.rdb${doubt}`;
    this.#account.miss({ part: 'keys', text, count: doubtful === 0 ? 0 : null });
  }

  /**
   * Replays only what was checked, although a server may append more. `base` is added to the
   * offsets, so that marks rise from file to file.
   */
  async replay(sink: CommandSink, base: number): Promise<void> {
    if (this.#snapshot !== null) {
      await loadSnapshot(sink, this.#snapshot, this.#account);
      await sink.drain();
      if (base === 0) await demandKeys(sink.fence, this.keys);
    }
    const stream = new CommandStream(sink, markAt(base + this.#start));
    await this.#feed(stream, 'replaying', this.end).catch(placed(base));
    if (stream.mark.offset !== base + this.end)
      throw new FileFault('it has changed since it was checked');
  }

  async #checkSnapshot(snapshot: RdbFile): Promise<void> {
    const records = new RdbRecords(snapshot, this.#account);
    const pass = { label: 'checking', note: () => {}, wants: null, isLast: true };
    for await (const { end } of records.records(pass)) {
      if (end === 'last') this.keys++;
    }
    this.#start = snapshot.end;
    if (records.skipped === 0) return;
    const cause = `a cluster cannot hold ${countText(records.skipped, 'item')} that later commands may need`;
    throw new FileFault(`${cause}. To leave such out, have Redis SAVE, and import its dump.rdb`);
  }

  /** Feeds the file's commands to the stream, up to `end`, and returns the offset reached. */
  async #feed(stream: CommandStream, label: string, end: number): Promise<number> {
    const place = { position: 0 };
    let offset = this.#start;
    for await (const chunk of this.#content.chunks(place, offset)) {
      const wanted = chunk.subarray(0, Math.min(chunk.length, end - offset));
      await stream.feed(wanted);
      offset += wanted.length;
      this.#account.progress.show(label, place.position, this.#content.size, sizeText);
      if (offset === end) break;
    }
    return offset;
  }
}

/** Each file starts in database 0. */
const markAt = (offset: number) => ({ source: 'aof', history: '', offset, database: 0 });

const placed =
  (base: number) =>
  (error: unknown): never => {
    throw error instanceof StreamFault ? new FileFault(error.message, error.offset - base) : error;
  };
