/**
 * Prunes an archive and merges its log files, in rounds (ADR 0035).
 *
 * 1. A round starts from the stored head and from listings, one group at a time. So it also finishes
 *    the work of a run that crashed, of an older version, or of a second archiver.
 * 2. It removes a file only if the stored head has dropped it, or if a listed file has all of it.
 *    That is a round after the drop or the merge, so a reader's listing does not miss both.
 * 3. A store may list a merged file of which it has kept only the start. So that file must open first.
 */

import { countText, type Progress } from '../../terminal/progress.ts';
import {
  type Archive,
  type Full,
  inOrder,
  isCold,
  type LogFile,
  readFulls,
  readHead,
} from '../archive.ts';
import { BackupError, unreadable } from '../failure.ts';
import { isWithin, listLogs, openLog, outermost, reachOf } from '../log-file.ts';
import {
  clockOf,
  type GroupHead,
  type HeadManifest,
  isBaseName,
  type LogRange,
  outlineName,
  timeInName,
} from '../manifest.ts';
import { isSuperseded, stateIn } from '../timeline.ts';
import type { ArchiveOptions, ArchiveWriter } from './archive-writer.ts';
import { KeyChange, merge, mergesOf, rangeOf } from './merge.ts';

const ROUND_EVERY_MS_MAX = 60_000;

/** The oldest snapshot to keep. */
interface Oldest {
  /** When it was begun, by its name. */
  readonly begun: number;
  /** Null: it is in cold storage. */
  readonly full: Full | null;
}

export class Upkeep {
  readonly everyMs: number;
  readonly #writer: ArchiveWriter;
  readonly #archive: Archive;
  readonly #options: ArchiveOptions;
  readonly #progress: Progress;
  /** With this length a window has as many files as there are windows between two snapshots. */
  readonly #windowMs: number;
  /** By group: merges that have met an unreadable file. They are not tried again. */
  readonly #failed = new Map<number, LogRange[]>();
  /** By group: the indexes at which merges have met other keys. The next round merges each side. */
  readonly #keyChanges = new Map<number, number[]>();

  constructor(writer: ArchiveWriter, options: ArchiveOptions, progress: Progress) {
    const { intervalMs, snapshotEveryMs } = options;
    this.#writer = writer;
    this.#archive = writer.archive;
    this.#options = options;
    this.#progress = progress;
    this.#windowMs = Math.max(intervalMs, Math.round(Math.sqrt(intervalMs * snapshotEveryMs)));
    this.everyMs = Math.min(ROUND_EVERY_MS_MAX, this.#windowMs, writer.keepMs ?? Infinity);
  }

  async round(signal: AbortSignal): Promise<void> {
    const head = await readHead(this.#archive);
    if (head === null) return;
    await readFulls(this.#archive, 'base');
    const oldest = this.#oldest(head);
    let pruned = oldest === null ? 0 : await this.#pruneBases(head, oldest, signal);
    for (const stored of head.groups) {
      const logs = await listLogs(this.#archive, stored.group);
      const first = oldest === null ? 0 : firstOf(oldest, stored.group, logs);
      this.#writer.dropLog(stored.group, first);
      const old = logs.filter(({ index }) => index < Math.min(first, stored.first));
      await this.#remove(old, signal);
      pruned += old.length;
      const kept = logs.filter(({ index }) => index >= first);
      await this.#merge(await this.#removeParts(kept, signal), stored, head.cluster, signal);
    }
    if (pruned > 0) this.#progress.say(`pruning ${countText(pruned, 'file')}`);
  }

  get #bases(): Full[] {
    const isOwn = ({ name, manifest }: Full) => manifest.origin === 'follow' && isBaseName(name);
    return this.#archive.fulls.filter(isOwn);
  }

  #oldest({ groups, keepMs: stored }: HeadManifest): Oldest | null {
    const { keepMs = stored, snapshotEveryMs } = this.#options;
    if (keepMs === undefined) return null;
    const full = this.#bases.findLast((it) => stateIn(it, 0).time <= groups[0]!.time - keepMs);
    let oldest: Oldest | null = full ? { begun: timeInName(full.name)!, full } : null;
    // A name tells when a snapshot was begun. Its state is later.
    const latest = clockOf(groups[0]!) - keepMs - snapshotEveryMs;
    for (const file of this.#archive.unreadable.filter((it) => isCold(it) && isBaseName(it.name))) {
      const begun = file.time!;
      if (begun <= latest && begun > (oldest?.begun ?? 0)) oldest = { begun, full: null };
    }
    return oldest;
  }

  async #pruneBases(head: HeadManifest, { begun, full }: Oldest, signal: AbortSignal) {
    const names = this.#bases.map(({ name }) => name);
    const isOld = (name: string): boolean =>
      full !== null && names.includes(name)
        ? names.indexOf(name) < names.indexOf(full.name)
        : isBaseName(name) && timeInName(name)! < begun;
    this.#writer.dropBases(head.bases.filter(isOld));
    const files = [...this.#bases, ...this.#archive.unreadable];
    // A second archiver may be about to list a file, so the stored head must show that it is not needed.
    const mayGo = (name: string): boolean =>
      !head.bases.includes(name) && (full === null || isSuperseded(this.#archive, head, name));
    const dropped = files.filter(({ name }) => isOld(name) && mayGo(name));
    await this.#remove(dropped, signal);
    if (dropped.length > 0 && head.recipients !== undefined)
      await this.#pruneOutlines(isOld, signal);
    return dropped.length;
  }

  /** Removes the old outlines that have no snapshot, also those that a crash has left. */
  async #pruneOutlines(isOld: (name: string) => boolean, signal: AbortSignal): Promise<void> {
    const files = await this.#archive.place.list(`${this.#archive.id}-base-`);
    const needed = new Set(files.map(({ name }) => outlineName(name)));
    const outlines = files.filter(({ name }) => name.endsWith(outlineName('')));
    const orphans = outlines.filter(({ name }) => isOld(name) && !needed.has(name));
    await this.#remove(orphans, signal);
  }

  /** Removes the files that are within others (rule 3). Returns the files that may be merged further. */
  async #removeParts(logs: readonly LogFile[], signal: AbortSignal): Promise<LogFile[]> {
    const outer = new Set(outermost(logs));
    const inner = logs.filter((log) => !outer.has(log));
    for (const log of outer) {
      const parts = inner.filter((it) => isWithin(it, log));
      if (parts.length === 0) continue;
      const opened = await openLog(this.#archive, log).catch(unreadable);
      if (!(opened instanceof BackupError) || isCold({ error: opened })) {
        await this.#remove(parts, signal);
        continue;
      }
      outer.delete(log);
      if (opened.code !== 'BACKUP_DAMAGED' || reachOf(parts, log.after) < log.index) continue;
      // Readers prefer the merged file. The next round merges the parts again.
      await this.#remove([log], signal);
      this.#progress.say(
        `note: ${opened.detail}; it is removed, because its parts are still there`,
      );
    }
    return [...outer];
  }

  async #merge(logs: LogFile[], head: GroupHead, cluster: string, signal: AbortSignal) {
    const { group } = head;
    const failed = (this.#failed.get(group) ?? []).filter(({ index }) => index >= head.first);
    this.#failed.set(group, failed);
    const hasFailed = (log: LogFile): boolean =>
      failed.some(({ after, index }) => log.after >= after && log.index <= index);
    const snapshots = this.#bases.map((it) => stateIn(it, group).index).sort((a, b) => a - b);
    const readable = logs.filter((log) => !hasFailed(log));
    const keyChanges = (this.#keyChanges.get(group) ?? []).filter((index) => index >= head.first);
    this.#keyChanges.set(group, keyChanges);
    const borders = { head, snapshots, keyChanges, windowMs: this.#windowMs };
    for (const parts of mergesOf(readable, borders)) {
      const error = await merge(parts, { archive: this.#archive, cluster, signal }).catch(
        (thrown) => (thrown instanceof KeyChange ? thrown : unreadable(thrown)),
      );
      if (error instanceof KeyChange) {
        keyChanges.push(error.after);
        continue;
      }
      // If a part is gone, another archiver has merged or pruned it.
      if (error === undefined || error.code === 'BACKUP_NOT_FOUND') continue;
      failed.push(rangeOf(parts));
      const files = countText(parts.length, 'log file');
      this.#progress.say(`note: ${files} are not merged: ${error.message}`);
    }
  }

  async #remove(files: readonly { name: string }[], signal: AbortSignal): Promise<void> {
    const { place } = this.#archive;
    for await (const _ of inOrder(files, ({ name }) => place.remove(name))) signal.throwIfAborted();
    signal.throwIfAborted();
  }
}

/** The log is needed after this index. */
function firstOf({ begun, full }: Oldest, group: number, logs: readonly LogFile[]): number {
  if (full !== null) return stateIn(full, group).index;
  const later = logs.findIndex((log) => clockOf(log) >= begun);
  return logs[(later < 0 ? logs.length : later) - 1]?.index ?? 0;
}
