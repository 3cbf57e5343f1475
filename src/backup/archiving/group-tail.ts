/**
 * Turns one group's stream of entries into log files and marks. It does no I/O.
 *
 * 1. A file ends when a position of the leader is reached, when it is large, and where the offset to
 *    the clocks changes. So all of a file has one offset.
 * 2. A position without new entries makes no file. It only moves the mark, which the head stores.
 */
import { getU64 } from '../../base/bytes.ts';
import { newCommandView, readCommand } from '../../core/command.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND, entryKind, readEntryHeader } from '../../core/entry.ts';
import { OPERATION } from '../../core/types.ts';
import type { Gap, GroupLog, Mark } from '../manifest.ts';

const FILE_BYTES_MAX = 16 * 1024 * 1024;

/** The archive's next step for a group. */
export interface Piece {
  readonly mark: Mark;
  readonly file: { readonly log: GroupLog; readonly entries: readonly Uint8Array[] } | null;
  readonly gap: Gap | null;
  /** When the mark's position was asked for, by `performance.now()`. Null: it is no position. */
  readonly askedAt: number | null;
}

export class GroupTail {
  /** The last entry, and the latest log time. */
  received: Mark;
  /** The end of the last file, and the time up to which no entry followed it. */
  #filed: Mark;
  #quietUntil: number;
  #entries: Uint8Array[] = [];
  #bytes = 0;
  #awaited: { readonly mark: Mark; readonly askedAt: number } | null = null;
  readonly #emit: (piece: Piece) => void;
  readonly #command = newCommandView();

  /** `filedUntil`: the log time at which the last file ends. */
  constructor(mark: Mark, filedUntil: number, emit: (piece: Piece) => void) {
    this.received = mark;
    this.#filed = { ...mark, time: filedUntil };
    this.#quietUntil = mark.time;
    this.#emit = emit;
  }

  /** False: it is not the next entry. */
  add(entry: Uint8Array): boolean {
    const header = readEntryHeader(entry, 0, entry.length);
    const { group, index, time } = this.received;
    if (header?.group !== group || header.index !== index + 1) return false;
    const offset = this.#offsetSetBy(entry);
    this.received = { ...this.received, time: Math.max(time, header.stamp) };
    if (offset !== this.received.offset) this.#cut(null, true);
    const { term, stamp } = header;
    this.received = { ...this.received, index: header.index, term, stamp, offset };
    this.#entries.push(entry);
    this.#bytes += entry.length;
    if (this.#bytes >= FILE_BYTES_MAX) this.flush();
    return true;
  }

  /** Keeps an earlier position that is not reached yet, so that a slow stream still reaches some. */
  expect(mark: Mark, askedAt: number): void {
    this.#awaited ??= { mark, askedAt };
    this.settle();
  }

  get isBehind(): boolean {
    return this.#awaited !== null;
  }

  /** Call it after a chunk of entries. */
  settle(): void {
    const { received } = this;
    if (this.#awaited === null || received.index < this.#awaited.mark.index) return;
    const { mark, askedAt } = this.#awaited;
    this.#awaited = null;
    this.received = { ...received, time: Math.max(received.time, mark.time) };
    this.#cut(askedAt, false);
  }

  flush(): void {
    if (this.#entries.length > 0) this.#cut(null, false);
  }

  /** Records a gap, and goes on after `mark`. */
  skipTo(mark: Mark): void {
    const gap = { after: this.received.index, until: mark.index };
    this.#cut(null, true);
    this.received = mark;
    this.#filed = mark;
    this.#quietUntil = mark.time;
    this.#awaited = null;
    this.#emit({ mark, file: null, gap, askedAt: null });
  }

  /** `isEnd`: the head will no longer tell of the quiet time, so even an empty file is needed. */
  #cut(askedAt: number | null, isEnd: boolean): void {
    const [mark, entries] = [this.received, this.#entries];
    const { index: after, time: from } = this.#filed;
    const log = { ...mark, after, from, quietUntil: this.#quietUntil };
    const file = entries.length > 0 || isEnd ? { log, entries } : null;
    if (file !== null) this.#filed = mark;
    this.#quietUntil = mark.time;
    this.#entries = [];
    this.#bytes = 0;
    this.#emit({ mark, file, gap: null, askedAt });
  }

  /** A leader gives CLOCK an entry of its own. */
  #offsetSetBy(entry: Uint8Array): number {
    const command = this.#command;
    const isClock =
      entryKind(entry) === ENTRY_KIND.COMMANDS &&
      readCommand(entry, ENTRY_HEADER_BYTES, entry.length, command) &&
      command.operation === OPERATION.CLOCK &&
      command.valueBytes === 8;
    return isClock ? getU64(entry, command.valueAt) : this.received.offset;
  }
}
