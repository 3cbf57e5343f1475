/**
 * Remembers which clients have reset their connections after a job's reply, so that a node can stop
 * returning a job that would come back for ever (node/clients/resetting-clients.ts).
 *
 * A job has no id, so it is known by its text. If that text is taken more often than it has returned, the
 * returned job was delivered and this is a new one. The replica sees that, whichever node has sent the pops.
 * This is no part of the replicated state, and no result depends on it.
 */
import { signedCrc32c } from '../../../base/crc32c.ts';
import type { Span } from '../../commands/collection.ts';

const CHECKED_BYTES_MAX = 1024;
const JOBS_MAX = 4096;
const RESETS_MAX = 16;

export const checksumOf = ({ source, at, bytes }: Span): number =>
  signedCrc32c(source, at, at + Math.min(bytes, CHECKED_BYTES_MAX));

export interface ReturnedJob {
  /** The client of each reset that has returned the job. */
  readonly clients: readonly string[];
  /** How many jobs with this text have returned, and have not been taken again. */
  waiting: number;
  /** The revision of the pop that was reset. A follower may apply that pop only after the reset. */
  readonly resetAt: number;
  /** The revision of the pop that has taken the last of the waiting jobs, or 0. */
  takenAt: number;
}

/** The clients whose resets have returned the job of the pop with this revision. It has none if it is a new job. */
export const resettersOf = (job: ReturnedJob | null, revision: number): readonly string[] =>
  job === null || (job.takenAt > 0 && job.takenAt < revision) ? [] : job.clients;

export class ReturnedJobs {
  /** The keys are the checksums of the texts. The oldest entry makes room for a new one. */
  readonly byChecksum = new Map<number, ReturnedJob>();

  noteResets(checksum: number, resetAt: number, clients: readonly string[]): void {
    const jobs = this.byChecksum;
    const waiting = jobs.get(checksum)?.waiting ?? 0;
    jobs.set(checksum, { clients: clients.slice(-RESETS_MAX), waiting, resetAt, takenAt: 0 });
    if (jobs.size > JOBS_MAX) jobs.delete(jobs.keys().next().value!);
  }

  noteReturned(checksum: number): void {
    const job = this.byChecksum.get(checksum);
    if (job === undefined) return;
    job.waiting++;
    job.takenAt = 0;
  }

  noteTaken(checksum: number, revision: number): void {
    const job = this.byChecksum.get(checksum);
    if (job === undefined || revision <= job.resetAt) return;
    if (job.waiting === 0) this.byChecksum.delete(checksum);
    else if (--job.waiting === 0) job.takenAt = revision;
  }
}
