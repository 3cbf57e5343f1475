/**
 * Stores an archive's log files in order, and keeps its head current.
 *
 * 1. The head is written after the files that it names. So a crash never leaves a head that promises
 *    a missing file.
 * 2. It is written once in an interval: when all groups have a new position, or one is late.
 * 3. It is read before each write, and what a second archiver has put there is kept.
 */
import { buffer } from 'node:stream/consumers';
import { entryStamp } from '../../core/entry.ts';
import { type Archive, type Full, readFulls, readHead } from '../archive.ts';
import { areSameKeys } from '../encryption/keys.ts';
import { manifestFile, payloadsOf } from '../file.ts';
import { logBytes } from '../log-file.ts';
import {
  type GroupHead,
  type HeadManifest,
  headName,
  isBaseName,
  logName,
  type Manifest,
} from '../manifest.ts';
import { stateIn } from '../timeline.ts';
import type { Piece } from './group-tail.ts';
import type { Start } from './start.ts';

export interface ArchiveOptions {
  readonly intervalMs: number;
  readonly snapshotEveryMs: number;
  /** Undefined: the archive keeps its retention. */
  readonly keepMs: number | undefined;
}

interface Queued extends Omit<Piece, 'file'> {
  readonly file: { readonly name: string; readonly packed: Promise<Buffer> } | null;
}

/**
 * The backups from before the archive's last change of keys. One of them may have the current keys,
 * as after a change that was undone, but the log that follows it needs other keys.
 */
function beforeKeyChange({ place, head, fulls }: Archive): Full[] {
  const hasOtherKeys = (it: Manifest) => !areSameKeys(it.recipients, place.recipients?.labels);
  if (head !== null && hasOtherKeys(head)) return fulls;
  // An archiver may have rewritten the head, and then stopped before its first snapshot.
  const last = fulls.findLastIndex((it) => isBaseName(it.name) && hasOtherKeys(it.manifest));
  return fulls.slice(0, last + 1);
}

export class ArchiveWriter {
  readonly archive: Archive;
  /** Bytes of the log files that are not stored yet. */
  bufferedBytes = 0;
  /** When the oldest position in the stored head was asked for. Null: a group has none yet. */
  storedAt: number | null = null;
  /** The retention: that of --keep, or else the archive's own. Undefined: it is unknown, so nothing is pruned. */
  keepMs: number | undefined;
  readonly #isKeepAsked: boolean;
  readonly #cluster: string;
  readonly #intervalMs: number;
  readonly #queue: Queued[] = [];
  readonly #groups: GroupHead[];
  readonly #askedAt: (number | null)[];
  /** Snapshots that the next head adds (true) or drops. */
  readonly #bases = new Map<string, boolean>();
  /** The names from `beforeKeyChange` as of the start, and those from `disown`. */
  readonly #outdated: Set<string>;
  #hasDiverged = false;
  #isChanged = true;
  /** When `hasWork` first saw the change. */
  #changedAt: number | null = null;

  constructor({ archive, groups, keepMs }: Start, cluster: string, options: ArchiveOptions) {
    this.keepMs = options.keepMs ?? keepMs;
    this.archive = archive;
    this.#cluster = cluster;
    this.#intervalMs = options.intervalMs;
    this.#isKeepAsked = options.keepMs !== undefined;
    this.#groups = [...groups];
    this.#askedAt = groups.map(() => null);
    this.#outdated = new Set(beforeKeyChange(archive).map(({ name }) => name));
  }

  /** `now` is by the clock of `askedAt`. */
  hasWork(now: number): boolean {
    return this.#isHeadDue(now) || this.#queue.length > 0;
  }

  /** The newest backup that the current log continues and that has the current keys, or null. */
  get base(): Full | null {
    const isContinued = (full: Full): boolean =>
      this.#groups.every(({ group, first, gaps }) => {
        return stateIn(full, group).index >= (gaps.at(-1)?.until ?? first);
      });
    const { fulls, place } = this.archive;
    const usable = fulls.filter(
      ({ name, manifest }) =>
        manifest.origin !== 'recover' &&
        !this.#outdated.has(name) &&
        areSameKeys(manifest.recipients, place.recipients?.labels),
    );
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

  async addBase(name: string): Promise<void> {
    this.#bases.set(name, true);
    this.#isChanged = true;
    await readFulls(this.archive, 'base');
  }

  /** The log does not continue this backup, because it is of another history. */
  disown(name: string): void {
    this.#outdated.add(name);
  }

  /** The next head says that the cluster no longer has this log's history. */
  noteDivergence(): void {
    this.#hasDiverged = true;
    this.#isChanged = true;
  }

  dropBases(names: readonly string[]): void {
    for (const name of names) this.#bases.set(name, false);
    this.#isChanged ||= names.length > 0;
  }

  /** The next head promises the log only after `first`. */
  dropLog(group: number, first: number): void {
    const own = this.#groups[group]!;
    if (first > own.first) this.#change({ ...own, first });
  }

  /** Stores what is queued now, and the head if it is due. After a failure, call it again. */
  async store(now: number): Promise<void> {
    if (this.archive.head === null) await this.#storeHead();
    for (let left = this.#queue.length; left > 0 && this.#queue.length > 0; left--) {
      const { mark, file, gap, askedAt } = this.#queue[0]!;
      if (file !== null) {
        const packed = await file.packed;
        await this.archive.place.write(file.name, [packed]);
      }
      this.#change({ ...mark, first: 0, gaps: gap ? [gap] : [] });
      // Otherwise a crash would leave later files behind a hole that no head explains.
      if (gap !== null) await this.#storeHead();
      this.bufferedBytes -= (await file?.packed)?.length ?? 0;
      this.#queue.shift();
      this.#askedAt[mark.group] = askedAt ?? this.#askedAt[mark.group]!;
    }
    if (this.#isHeadDue(now)) await this.#storeHead();
  }

  /** Stores everything. */
  async finish(): Promise<void> {
    while (this.#queue.length > 0) await this.store(0);
    if (this.#isChanged) await this.#storeHead();
  }

  #change(head: GroupHead): void {
    this.#groups[head.group] = joined(this.#groups[head.group]!, head);
    this.#isChanged = true;
  }

  get #oldestAskedAt(): number | null {
    return this.#askedAt.includes(null) ? null : Math.min(...(this.#askedAt as number[]));
  }

  #isHeadDue(now: number): boolean {
    if (!this.#isChanged) return false;
    this.#changedAt ??= now;
    if (now - this.#changedAt >= this.#intervalMs) return true;
    const [asked, stored] = [this.#oldestAskedAt, this.storedAt];
    // All groups are asked at about the same time, and again an interval later.
    return asked !== null && (stored === null || asked - stored >= this.#intervalMs / 2);
  }

  async #pack({ log, entries }: NonNullable<Piece['file']>): Promise<Buffer> {
    const rawBytes = entries.reduce((sum, { length }) => sum + length, 0);
    this.bufferedBytes += rawBytes;
    const { recipients } = this.archive.place;
    const common = { cluster: this.#cluster, recipients: recipients?.labels };
    // A merge sees no encrypted stamps, so it must keep each `quietUntil`. Few have any effect.
    const isNeeded = !recipients || entries.some((entry) => entryStamp(entry) < log.quietUntil);
    const stored = isNeeded ? log : { ...log, quietUntil: 0 };
    const packed = await buffer(logBytes(common, payloadsOf(entries, recipients), () => stored));
    this.bufferedBytes += packed.length - rawBytes;
    return packed;
  }

  async #storeHead(): Promise<void> {
    const { archive } = this;
    const stored = await readHead(archive);
    for (const group of stored?.groups ?? []) this.#change(group);
    if (!this.#isKeepAsked) this.keepMs = stored?.keepMs ?? this.keepMs;
    const known = [...archive.unreadable, ...archive.fulls].map(({ name }) => name);
    const bases = new Set(stored?.bases ?? known.filter(isBaseName));
    const changes = [...this.#bases];
    for (const [name, isKept] of changes) isKept ? bases.add(name) : bases.delete(name);
    const [cluster, groups, askedAt] = [this.#cluster, [...this.#groups], this.#oldestAskedAt];
    const recipients = archive.place.recipients?.labels ?? stored?.recipients;
    const ending = this.#hasDiverged && { hasDiverged: true as const };
    const head: HeadManifest = {
      kind: 'head',
      cluster,
      recipients,
      groups,
      bases: [...bases],
      keepMs: this.keepMs,
      ...ending,
    };
    this.#isChanged = false;
    await archive.place.write(headName(cluster), manifestFile(head)).catch((error) => {
      this.#isChanged = true;
      throw error;
    });
    for (const [name, isKept] of changes)
      if (this.#bases.get(name) === isKept) this.#bases.delete(name);
    archive.head = head;
    this.storedAt = askedAt;
    this.#changedAt = null;
  }
}

/** What two heads of a group say together. Both are true, so the later mark is. */
function joined(left: GroupHead, right: GroupHead): GroupHead {
  const later = (right.index - left.index || right.time - left.time) > 0 ? right : left;
  const first = Math.max(left.first, right.first);
  const all = [...left.gaps, ...right.gaps].filter(({ until }) => until > first);
  const gaps = [...new Map(all.map((gap) => [`${gap.after}-${gap.until}`, gap])).values()];
  return { ...later, first, gaps: gaps.sort((a, b) => a.until - b.until) };
}
