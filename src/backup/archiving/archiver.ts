/**
 * `kv backup follow`: archives the log of every group, takes snapshots, merges and prunes.
 *
 * Five kinds of loop run side by side, so that none delays another: reading each group's log, asking
 * for its position, storing files, taking snapshots, and upkeep. A failure only repeats its own loop.
 *
 * An archive holds one history (ADR 0076). Each request names the last entry that was read, and the run
 * ends if the cluster no longer has it. The head records that, because the nodes may later be unable to tell.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { CommandError } from '../../client/access.ts';
import { type Verdict, verdictOn } from '../../core/lineage.ts';
import { CHUNK_HEAD_BYTES } from '../../operator/backup/types.ts';
import { sizeText } from '../../terminal/progress.ts';
import { timeText } from '../../terminal/time.ts';
import type { Account } from '../../transfer/account.ts';
import { ALLOW_FLAG, stateText } from '../../transfer/safety/complete-source.ts';
import { BackupError, expecting } from '../failure.ts';
import { takeFull } from '../full.ts';
import { sparedText } from '../incomplete.ts';
import { boundsOfMark, clockOf, fullName, type ReadEntry } from '../manifest.ts';
import type { Place } from '../places/place.ts';
import { entriesIn, plain, useHelper } from '../replica.ts';
import { RestartCheck } from '../restart-check.ts';
import type { Source } from '../source.ts';
import { stateIn } from '../timeline.ts';
import { type ArchiveOptions, ArchiveWriter } from './archive-writer.ts';
import { GroupTail } from './group-tail.ts';
import { type Start, startOf } from './start.ts';
import { Upkeep } from './upkeep.ts';

const LOOK_EVERY_MS = 20;
const RETRY_MS = { least: 100, most: 5000 };
/** After a request to stop. */
const LAST_POSITION_WITHIN_MS = 3000;
const SNAPSHOT_PATIENCE_MS = 10_000;
const COMPLETE = 'the cluster is complete now';

export interface FollowOptions extends ArchiveOptions {
  readonly bufferBytes: number;
}

export class Archiver {
  readonly counts = { gaps: 0, failures: 0 };
  readonly writer: ArchiveWriter;
  /** Whether the cluster is known to have lost the history of the archive. */
  hasDiverged: boolean;
  readonly #source: Source;
  readonly #options: FollowOptions;
  readonly #account: Account;
  readonly #upkeep: Upkeep;
  readonly #restarts: RestartCheck;
  readonly #tails: GroupTail[] = [];
  readonly #stopping = new AbortController();
  /** By `performance.now()`: the archive can restore everything from before then. */
  #safeAt: number;
  /** What the archiver has last said of the cluster. */
  #said = COMPLETE;
  #hasCheckedBase = false;
  /** Only storing clears it, because a file that is being compressed fills the buffer for a moment. */
  #hasSaidFull = false;

  private constructor(start: Start, source: Source, options: FollowOptions, account: Account) {
    const restorable = start.restorable ?? Date.now();
    this.#safeAt = performance.now() - Math.max(0, Date.now() - restorable);
    this.writer = new ArchiveWriter(start, source.cluster, options);
    this.hasDiverged = start.archive.head?.hasDiverged === true;
    this.#upkeep = new Upkeep(this.writer, options, account.progress);
    this.#source = source;
    this.#options = options;
    this.#account = account;
    const { signal } = this.#stopping;
    const lastEntries = () => this.#tails.map(({ received }) => received);
    this.#restarts = new RestartCheck({ source, progress: account.progress, signal, lastEntries });
    for (const { first: _, gaps: __, ...mark } of start.groups) {
      const emit = this.writer.add.bind(this.writer);
      this.#tails.push(new GroupTail(mark, start.filedUntil[mark.group]!, emit));
    }
  }

  static async open(place: Place, source: Source, options: FollowOptions, account: Account) {
    useHelper();
    return new Archiver(await startOf(place, source), source, options, account);
  }

  /** How much a restore from the archive would lose now. */
  get ageMs(): number {
    const { base, storedAt } = this.writer;
    if (base !== null && storedAt !== null && this.#isWorthRestoring) this.#safeAt = storedAt;
    return performance.now() - this.#safeAt;
  }

  /** Ends when `stop` fires and the rest is stored, or with a failure that no retry can remove. */
  async run(stop: AbortSignal): Promise<void> {
    const { place } = this.writer.archive;
    if (this.hasDiverged && !(await this.#hasSameHistory())) throw divergence(place);
    this.hasDiverged = false;
    const archiving = this.#archive(stop);
    if (!(await archiving.catch(expecting('BACKUP_DIVERGED')))) return await this.writer.finish();
    this.hasDiverged = true;
    // The entries that wait here may be the only copy of what the cluster has lost.
    this.writer.noteDivergence();
    await this.writer.finish().catch((error) => {
      if (!(error instanceof CommandError)) throw error;
      this.#account.progress.say(`the last entries could not be stored: ${error.message}`);
    });
    throw divergence(place);
  }

  /**
   * Call it after `run` has ended with BACKUP_DIVERGED. It returns true once the cluster has the archive's
   * history again, so that a new archiver can go on, and false if `stop` fires first.
   */
  async untilSameHistory(stop: AbortSignal): Promise<boolean> {
    for (;;) {
      await sleep(this.#options.intervalMs, null, { signal: stop }).catch(() => null);
      try {
        if (stop.aborted || (await this.#hasSameHistory(stop))) return !stop.aborted;
      } catch (error) {
        if (!stop.aborted && !isRetried(error)) throw error;
      }
    }
  }

  async #hasSameHistory(signal?: AbortSignal): Promise<boolean> {
    const received = this.#tails.map((tail) => tail.received);
    return (await verdictsOn(received, this.#source, signal)).every((it) => it === 'same');
  }

  async #archive(stop: AbortSignal): Promise<void> {
    const loops = [
      ...this.#tails.map((tail) => this.#repeat('reading the log', () => this.#read(tail))),
      ...this.#tails.map((tail) => this.#repeat('asking the leader', () => this.#tick(tail))),
      this.#repeat('storing the log', () => this.#store()),
      this.#repeat('taking a snapshot', () => this.#snapshot()),
      this.#repeat('merging and pruning', () => this.#keepUp()),
    ];
    try {
      await Promise.race([...loops, this.#finish(stop)]);
    } finally {
      this.#stopping.abort();
      await Promise.allSettled(loops);
      for (const tail of this.#tails) tail.flush();
    }
  }

  async #finish(stop: AbortSignal): Promise<void> {
    while (!stop.aborted && !this.#stopping.signal.aborted) await this.#pause(LOOK_EVERY_MS);
    if (!stop.aborted) return;
    const late = AbortSignal.timeout(LAST_POSITION_WITHIN_MS);
    const catchUp = async (tail: GroupTail): Promise<void> => {
      while (tail.isBehind && !late.aborted) await sleep(LOOK_EVERY_MS);
      await this.#ask(tail, late);
      while (tail.isBehind && !late.aborted) await sleep(LOOK_EVERY_MS);
    };
    await throwDivergence(this.#tails.map(catchUp));
  }

  /** Reports a failure when it begins, changes or ends. */
  async #repeat(what: string, step: () => Promise<void>): Promise<void> {
    const { signal } = this.#stopping;
    for (let said = '', pauseMs = 0; !signal.aborted;) {
      try {
        await step();
        if (said !== '' && !signal.aborted) this.#account.progress.say(`${what} works again`);
        [said, pauseMs] = ['', 0];
      } catch (error) {
        if (signal.aborted) return;
        if (!isRetried(error)) throw error;
        this.counts.failures++;
        if (said !== error.code)
          this.#account.progress.say(`${what} fails, and is retried: ${error.message}`);
        said = error.code;
        pauseMs = Math.min(Math.max(RETRY_MS.least, 2 * pauseMs), RETRY_MS.most);
        await this.#pause(pauseMs);
      }
    }
  }

  async #pause(ms: number): Promise<void> {
    await sleep(ms, null, { signal: this.#stopping.signal }).catch(() => null);
  }

  get #isComplete(): boolean {
    return !this.#source.incomplete.some(Boolean);
  }

  /** The clients of one API rely on the archive while a move fills the other. */
  get #isWorthRestoring(): boolean {
    return this.#isComplete || this.#source.sparedApi !== null;
  }

  get #isFull(): boolean {
    return this.writer.bufferedBytes >= this.#options.bufferBytes;
  }

  /** Returns whether the buffer is full, and says so unless it has already. */
  #noteFullBuffer(): boolean {
    if (!this.#isFull) return false;
    if (!this.#hasSaidFull)
      this.#account.progress.say(`the buffer is full with ${sizeText(this.writer.bufferedBytes)}`);
    this.#hasSaidFull = true;
    return true;
  }

  /** With a full buffer it hangs up. The nodes keep their log for a while, but not for us. */
  async #read(tail: GroupTail): Promise<void> {
    const { signal } = this.#stopping;
    await this.#pause(LOOK_EVERY_MS);
    if (this.#noteFullBuffer()) return;
    const stream = await this.#source.log(tail.received, signal).catch(expecting('BACKUP_GAP'));
    if (stream instanceof BackupError) return await this.#skip(tail);
    for await (const chunk of chunksOf(this.#restarts.confirmed(stream))) {
      for (const entry of entriesIn(plain(chunk))) {
        if (entry !== null && tail.add(entry)) continue;
        throw new BackupError(
          'UNAVAILABLE',
          `a node sent no valid entry ${tail.received.index + 1}`,
        );
      }
      tail.settle();
      if (this.#noteFullBuffer()) return;
    }
  }

  async #skip(tail: GroupTail): Promise<void> {
    const before = tail.received;
    const mark = await this.#source.position(before.group, this.#stopping.signal, before);
    await this.#restarts.confirm();
    tail.skipTo(mark);
    this.counts.gaps++;
    const entries = `entries ${before.index + 1} to ${mark.index} of group ${mark.group}`;
    const times = [before, mark].map((it) => timeText(clockOf(it))).join(' to ');
    this.#account.progress.say(`BACKUP_GAP the nodes no longer have ${entries} (${times})`);
  }

  async #tick(tail: GroupTail): Promise<void> {
    try {
      await this.#ask(tail, this.#stopping.signal);
    } catch (error) {
      // Without a leader, the last entries matter most.
      tail.flush();
      throw error;
    }
    // All groups are asked at the same moments, so that one head has all their positions.
    const { intervalMs } = this.#options;
    await this.#pause(
      intervalMs * Math.ceil(performance.now() / intervalMs + 0.25) - performance.now(),
    );
    if (tail.isBehind) tail.flush();
  }

  async #ask(tail: GroupTail, signal: AbortSignal): Promise<void> {
    const [askedAt, { received }] = [performance.now(), tail];
    const mark = await this.#source.position(received.group, signal, received);
    this.#noteCompleteness();
    tail.expect(mark, askedAt);
  }

  #noteCompleteness(): void {
    if (!this.#source.hasHeardAll) return;
    const text = completenessText(this.#source);
    if (text !== this.#said) this.#account.progress.say(text);
    this.#said = text;
  }

  async #store(): Promise<void> {
    const { writer } = this;
    while (!writer.hasWork(performance.now()) && !this.#stopping.signal.aborted) {
      await this.#pause(LOOK_EVERY_MS);
    }
    await writer.store(performance.now());
    void this.ageMs;
    if (!this.#hasSaidFull || this.#isFull) return;
    this.#hasSaidFull = false;
    this.#account.progress.say('the buffer has space again');
  }

  async #keepUp(): Promise<void> {
    await this.#upkeep.round(this.#stopping.signal);
    await this.#pause(this.#upkeep.everyMs);
  }

  async #snapshot(): Promise<void> {
    const { writer } = this;
    const { signal } = this.#stopping;
    const isDue = (): boolean => {
      const { base, time } = writer;
      if (!this.#source.hasHeardAll || !this.#isWorthRestoring) return false;
      if (this.#isComplete && base?.manifest.incomplete !== undefined) return true;
      return base === null || time - stateIn(base, 0).time >= this.#options.snapshotEveryMs;
    };
    await this.#disownOtherHistories();
    while (!isDue() && !signal.aborted) await this.#pause(5 * LOOK_EVERY_MS);
    if (signal.aborted) return;
    const { place } = writer.archive;
    const [source, account] = [this.#source, this.#account];
    const name = fullName(source.cluster, 'follow', Date.now());
    const earlier = this.#tails.map(({ received }) => received);
    const taking = { source, account, patienceMs: SNAPSHOT_PATIENCE_MS, signal, earlier };
    const allowsIncomplete = source.sparedApi !== null || undefined;
    const job = { place, name, origin: 'follow', check: () => this.#restarts.confirm() } as const;
    const written = await takeFull(job, { ...taking, allowsIncomplete });
    await writer.addBase(name);
    account.progress.say(`took the snapshot ${place.pathOf(name)}, ${sizeText(written.bytes)}`);
  }

  /** The place may have a backup from before the cluster went back, with a higher index than the log. */
  async #disownOtherHistories(): Promise<void> {
    const { writer } = this;
    for (let base = writer.base; base !== null && !this.#hasCheckedBase; base = writer.base) {
      const verdicts = await verdictsOn(base.manifest.groups, this.#source, this.#stopping.signal);
      if (!verdicts.includes('other')) break;
      this.#account.progress.say(`note: ${base.path} has writes that the cluster has lost since`);
      writer.disown(base.name);
    }
    this.#hasCheckedBase = true;
  }
}

function completenessText({ incomplete, sparedApi }: Source): string {
  const state = incomplete.find(Boolean) ?? null;
  if (state === null) return COMPLETE;
  if (sparedApi !== null) {
    const effect = `The archive goes on. A restore of all keys to these moments needs ${ALLOW_FLAG}`;
    return `note: ${sparedText(sparedApi)}. ${effect}`;
  }
  const effect = 'The archive gets no snapshot, and no moment to restore, until that has ended';
  return `SOURCE_INCOMPLETE the cluster is ${stateText(state)}. ${effect}`;
}

function verdictsOn(entries: readonly ReadEntry[], source: Source, signal?: AbortSignal) {
  const verdictOf = async (entry: ReadEntry): Promise<Verdict> =>
    verdictOn(boundsOfMark(entry), (await source.historyAt(entry, signal)).evidence);
  return Promise.all(entries.map(verdictOf));
}

/** Waits for all of them, and ignores every failure but BACKUP_DIVERGED. */
async function throwDivergence(questions: readonly Promise<unknown>[]): Promise<void> {
  for (const result of await Promise.allSettled(questions)) {
    if (result.status === 'rejected' && result.reason?.code === 'BACKUP_DIVERGED')
      throw result.reason;
  }
}

const divergence = (place: Place): BackupError =>
  new BackupError(
    'BACKUP_DIVERGED',
    `the cluster has gone back to an earlier state. The archive in ${place.pathOf('')} has writes that the cluster has lost, and lacks its later ones`,
  );

/** A new cluster or new credentials need a new start. A cluster that lost entries needs a new place. */
const FINAL: readonly string[] = ['WRONG_CLUSTER', 'BACKUP_DIVERGED', 'CREDENTIALS_EXPIRED'];

const isRetried = (error: unknown): error is CommandError =>
  error instanceof CommandError && !FINAL.includes(error.code);

/** The stream's chunks, without their lengths. */
export async function* chunksOf(stream: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let held: Buffer[] = [];
  let [bytes, wanted] = [0, CHUNK_HEAD_BYTES];
  for await (const piece of stream) {
    held.push(piece);
    bytes += piece.length;
    while (bytes >= wanted) {
      const all = held.length === 1 ? held[0]! : Buffer.concat(held);
      wanted = CHUNK_HEAD_BYTES + all.readUInt32LE(0);
      held = [all];
      if (bytes < wanted) break;
      yield all.subarray(CHUNK_HEAD_BYTES, wanted);
      held = [all.subarray(wanted)];
      [bytes, wanted] = [bytes - wanted, CHUNK_HEAD_BYTES];
    }
  }
}
