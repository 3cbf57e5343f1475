/**
 * Splits a run's latencies into the seconds in which a server wrote a snapshot, and the others.
 *
 * The data directory shows a snapshot, so the server is not asked and does no extra work. A second
 * has one if a temporary file exists at its start or end, or if a finished file appeared in it. For
 * Redis a snapshot is a rewrite of its append-only file.
 */
import { readdirSync } from 'node:fs';
import { basename } from 'node:path';
import { BUCKETS, Histogram } from '../../src/cli/bench/histogram.ts';

const TEMPORARY = /^snapshot-.*\.tmp$|^temp-/;
const FINISHED = /\.snapshot$|\.base\.(rdb|aof)$/;

/** The paths of all files below a folder. */
export const filesIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' });

export const isSaving = (files: readonly string[]): boolean =>
  files.some((file) => TEMPORARY.test(basename(file)));

export class Seconds {
  readonly saving = new Histogram();
  readonly calm = new Histogram();
  savingSeconds = 0;
  /** Finished snapshots of all nodes. */
  snapshots = 0;
  #files: readonly string[];
  #counts: Float64Array = new Float64Array(BUCKETS);

  constructor(files: readonly string[]) {
    this.#files = files;
  }

  /** Ends a second. `counts` has the latency buckets of the whole run so far. */
  end(files: readonly string[], counts: Float64Array): void {
    const wasSaving = isSaving(this.#files);
    const hasSnapshot = this.noteFiles(files) > 0 || wasSaving || isSaving(files);
    const added = counts.map((count, bucket) => count - this.#counts[bucket]!);
    const total = added.reduce((sum, count) => sum + count, 0);
    const histogram = hasSnapshot ? this.saving : this.calm;
    histogram.add({ counts: added, total, maximum: Number.POSITIVE_INFINITY });
    if (hasSnapshot) this.savingSeconds++;
    this.#counts = counts;
  }

  /** Counts and returns the snapshots that were finished since the last call. */
  noteFiles(files: readonly string[]): number {
    const { length } = files.filter((file) => FINISHED.test(file) && !this.#files.includes(file));
    this.snapshots += length;
    this.#files = files;
    return length;
  }
}
