/** Reads a group's log ahead, because nodes keep none for a reader that is busy with a snapshot. */
import { setTimeout as sleep } from 'node:timers/promises';
import { readEntryHeader } from '../../core/entry.ts';
import { chunksOf } from '../archiving/archiver.ts';
import { BackupError, expecting } from '../failure.ts';
import type { ReadEntry } from '../manifest.ts';
import { entriesIn, plain } from '../replica.ts';
import type { RestartCheck } from '../restart-check.ts';
import type { Source } from '../source.ts';

const RETRY_MS = 250;
/**
 * The most bytes queued for all groups together. Beyond that, reading pauses, and the nodes may
 * compact what was not read.
 */
const QUEUED_BYTES_MAX = 256 * 1024 * 1024;

export class LogQueue {
  /** The last entry that has arrived. */
  end: ReadEntry;
  readonly #source: Source;
  readonly #restarts: RestartCheck;
  readonly #signal: AbortSignal;
  /** The next entry is the last of `#older`, or else the first of `#newer`. */
  #older: Uint8Array[] = [];
  #newer: Uint8Array[] = [];
  #bytes = 0;
  #failure: unknown = null;
  #wake = (): void => {};

  /** The queue reads until `signal` fires, and outlasts outages. */
  constructor(source: Source, after: ReadEntry, restarts: RestartCheck, signal: AbortSignal) {
    this.#restarts = restarts;
    this.#source = source;
    this.#signal = signal;
    this.end = after;
    this.#run().catch((error) => {
      this.#failure = error;
      this.#wake();
    });
  }

  /** Removes and returns the next entry, or returns null if none has arrived yet. */
  take(): Uint8Array | null {
    if (this.#older.length === 0) [this.#older, this.#newer] = [this.#newer.reverse(), []];
    const entry = this.#older.pop() ?? null;
    this.#bytes -= entry?.length ?? 0;
    return entry;
  }

  /** Waits for an entry. Throws BACKUP_GAP if the nodes no longer have it, or BACKUP_DIVERGED. */
  async filled(): Promise<void> {
    while (this.#bytes === 0) {
      if (this.#failure !== null) throw this.#failure;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  async #run(): Promise<void> {
    for (; ; await this.#pause()) await this.#read().catch(expecting('UNAVAILABLE'));
  }

  async #read(): Promise<void> {
    const stream = await this.#source.log(this.end, this.#signal);
    for await (const chunk of chunksOf(this.#restarts.confirmed(stream))) {
      for (const entry of entriesIn(plain(chunk))) {
        const header = entry && readEntryHeader(entry, 0, entry.length);
        if (header?.index !== this.end.index + 1) {
          throw new BackupError('UNAVAILABLE', 'a node sent an invalid entry');
        }
        const { index, term, stamp } = header;
        this.end = { group: this.end.group, index, term, stamp };
        this.#newer.push(entry!);
        this.#bytes += entry!.length;
      }
      this.#wake();
      while (this.#bytes > QUEUED_BYTES_MAX / this.#source.groups) await this.#pause();
    }
  }

  #pause(): Promise<void> {
    return sleep(RETRY_MS, undefined, { signal: this.#signal });
  }
}
