/**
 * Stores an archive's log files in order, keeps its head current, and prunes it.
 *
 * The head is written after the files that it names, and before those that it drops are removed.
 * So a crash never leaves a head that promises a missing file.
 */
import { buffer } from 'node:stream/consumers';
import { type Archive, type Full, inOrder, isCold, type LogFile } from './archive.ts';
import { BackupFile, FileWriter } from './file.ts';
import type { Written } from './full.ts';
import type { Piece } from './group-tail.ts';
import {
  type GroupHead,
  type HeadManifest,
  headName,
  isBaseName,
  logName,
  type Mark,
  timeInName,
} from './manifest.ts';
import { stateIn } from './timeline.ts';

/** Removals must not delay the next log file for long. */
const REMOVALS_AT_A_TIME = 64;

interface Queued extends Omit<Piece, 'file'> {
  readonly file: { readonly name: string; readonly packed: Promise<Buffer> } | null;
}

export class ArchiveWriter {
  readonly archive: Archive;
  /** Bytes of the log files that are not stored yet. */
  bufferedBytes = 0;
  /** By group: when the position in the stored head was asked for. */
  readonly storedAt: (number | null)[];
  readonly #cluster: string;
  readonly #queue: Queued[] = [];
  readonly #groups: GroupHead[];
  readonly #askedAt: (number | null)[];
  #logs: Pick<LogFile, 'name' | 'group' | 'index'>[];
  #isChanged = true;
  #unwanted: string[] = [];

  constructor(archive: Archive, cluster: string, groups: readonly GroupHead[]) {
    this.archive = archive;
    this.#cluster = cluster;
    this.#groups = [...groups];
    this.#logs = archive.logs.splice(0);
    this.storedAt = groups.map(() => null);
    this.#askedAt = groups.map(() => null);
  }

  get hasWork(): boolean {
    return this.#queue.length > 0 || this.#isChanged || this.#unwanted.length > 0;
  }

  /** The newest backup that the current log continues, or null. */
  get base(): Full | null {
    const isContinued = (full: Full): boolean =>
      this.#groups.every(({ group, first, gaps }) => {
        return stateIn(full, group).index >= (gaps.at(-1)?.until ?? first);
      });
    const usable = this.archive.fulls.filter(({ manifest }) => manifest.origin !== 'recover');
    return usable.findLast(isContinued) ?? null;
  }

  /** Group 0's log time, which does not go back with the clocks. */
  get time(): number {
    return this.#groups[0]!.time;
  }

  add({ file, ...piece }: Piece): void {
    const last = this.#queue.findLastIndex(({ mark }) => mark.group === piece.mark.group);
    const { file: before, gap } = this.#queue[last] ?? {};
    // The first one may be being stored.
    if (last > 0 && before === null && gap === null) this.#queue.splice(last, 1);
    const name = file === null ? '' : logName(this.#cluster, file.log);
    this.#queue.push({ ...piece, file: file && { name, packed: this.#pack(file) } });
  }

  async addBase(name: string, { bytes }: Written): Promise<void> {
    this.archive.fulls.push(await BackupFile.open(this.archive.place, { name, bytes }, 'full'));
    this.#isChanged = true;
  }

  /** Stores what is queued now. After a failure, call it again. */
  async store(): Promise<void> {
    const { place } = this.archive;
    if (this.archive.head === null) await this.#storeHead();
    for (let left = this.#queue.length; left > 0 && this.#queue.length > 0; left--) {
      const { mark, file, gap, askedAt } = this.#queue[0]!;
      if (file !== null) {
        const packed = await file.packed;
        await place.write(file.name, [packed]);
        this.bufferedBytes -= packed.length;
        const { group, index } = mark;
        this.#logs.push({ name: file.name, group, index });
      }
      this.#queue.shift();
      const old = this.#groups[mark.group]!;
      this.#groups[mark.group] = { ...old, ...mark, gaps: gap ? [...old.gaps, gap] : old.gaps };
      this.#askedAt[mark.group] = askedAt ?? this.#askedAt[mark.group]!;
      this.#isChanged = true;
      // Otherwise a crash would leave later files behind a hole that no head explains.
      if (gap !== null) await this.#storeHead();
    }
    const unwanted = this.#unwanted.slice(0, REMOVALS_AT_A_TIME);
    if (this.#isChanged) await this.#storeHead();
    for await (const _ of inOrder(unwanted, (name) => place.remove(name)));
    this.#unwanted = this.#unwanted.slice(unwanted.length);
  }

  /** Drops what no restore to the last `keepMs` needs. Returns the number of files. */
  prune(keepMs: number): number {
    const { fulls, unreadable } = this.archive;
    const isOwn = ({ manifest }: Full): boolean => manifest.origin === 'follow';
    const oldest = fulls.findLast((it) => isOwn(it) && stateIn(it, 0).time <= this.time - keepMs);
    if (oldest === undefined) return 0;
    const bases = fulls.slice(0, fulls.indexOf(oldest)).filter(isOwn);
    const isOld = ({ group, index }: Pick<Mark, 'group' | 'index'>): boolean =>
      index < stateIn(oldest, group).index;
    const cold = this.#coldBases.filter(({ time }) => time! < timeInName(oldest.name)!);
    const names = [...bases, ...cold, ...this.#logs.filter(isOld)].map(({ name }) => name);
    if (names.length === 0) return 0;
    for (const base of bases) fulls.splice(fulls.indexOf(base), 1);
    for (const base of cold) unreadable.splice(unreadable.indexOf(base), 1);
    this.#logs = this.#logs.filter((log) => !isOld(log));
    for (const head of this.#groups) {
      const first = Math.max(head.first, stateIn(oldest, head.group).index);
      const gaps = head.gaps.filter(({ until }) => until > first);
      this.#groups[head.group] = { ...head, first, gaps };
    }
    this.#unwanted = this.#unwanted.concat(names);
    this.#isChanged = true;
    return names.length;
  }

  /** Our snapshots that were in cold storage at the start. Only their names are known. */
  get #coldBases() {
    return this.archive.unreadable.filter((it) => isCold(it) && isBaseName(it.name));
  }

  async #pack({ log, entries }: NonNullable<Piece['file']>): Promise<Buffer> {
    const rawBytes = entries.reduce((sum, { length }) => sum + length, 0);
    this.bufferedBytes += rawBytes;
    const writer = new FileWriter();
    const cluster = this.#cluster;
    async function* chunks() {
      yield writer.header;
      const section = yield* writer.section(entries);
      yield writer.end({ kind: 'log', cluster, groups: [{ ...log, ...section }] });
    }
    const packed = await buffer(chunks());
    this.bufferedBytes += packed.length - rawBytes;
    return packed;
  }

  async #storeHead(): Promise<void> {
    const { archive } = this;
    const own = archive.fulls.filter(({ manifest }) => manifest.origin === 'follow');
    const bases = [...this.#coldBases, ...own].map(({ name }) => name);
    const groups = [...this.#groups];
    const head: HeadManifest = { kind: 'head', cluster: this.#cluster, groups, bases };
    const writer = new FileWriter();
    this.#isChanged = false;
    await archive.place
      .write(headName(this.#cluster), [writer.header, writer.end(head)])
      .catch((error) => {
        this.#isChanged = true;
        throw error;
      });
    archive.head = head;
    this.storedAt.splice(0, groups.length, ...this.#askedAt);
  }
}
