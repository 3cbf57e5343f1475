/**
 * Holds back a running tool's new entries until every group has confirmed its history (ADR 0076).
 *
 * Each request for a log checks only its own group. After a cluster has gone back, a group that lost
 * nothing passes that check, and its later writes would join the lost writes of another group.
 *
 * 1. A cluster goes back only while its nodes are stopped, which ends all streams. So one check after the
 *    start of a stream covers all of that stream.
 * 2. If a node has run since the last check, the cluster has not gone back, and no group is asked. So
 *    the restart of some nodes never makes a tool wait for a group without a leader.
 * 3. Otherwise every group must confirm the last entry that the tool has read of it.
 * 4. A tool that has just started cannot tell whether the nodes have restarted.
 *    It waits only for a while, and says so when it goes on.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { verdictOn } from '../core/lineage.ts';
import type { Progress } from '../terminal/progress.ts';
import { BackupError, expecting } from './failure.ts';
import { boundsOfMark, type ReadEntry } from './manifest.ts';
import { divergedText, type Source } from './source.ts';

const RETRY_MS = 100;
/** A usual election is over before the tool says that it waits. */
const SAY_AFTER_MS = 2000;
/** How long rule 4 waits. */
const PATIENCE_MS = 10_000;
const WAITING = 'New writes of all groups wait for it';

export interface Reading {
  readonly source: Source;
  readonly progress: Progress;
  readonly signal: AbortSignal;
  /** Returns the last entry that the tool has read of each group. */
  readonly lastEntries: () => readonly ReadEntry[];
}

export class RestartCheck {
  readonly #reading: Reading;
  /** By node: the process that ran at the last check. */
  readonly #processes = new Map<number, string>();
  /** The round of questions that has not begun yet, and the end of the latest round. */
  #nextRound: Promise<number[]> | null = null;
  #lastRound: Promise<unknown> = Promise.resolve();
  #said = '';

  constructor(reading: Reading) {
    this.#reading = reading;
  }

  /** Passes on a stream of the source, once `confirm` has returned. */
  async *confirmed(stream: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    let isFirst = true;
    for await (const piece of stream) {
      if (isFirst) await this.confirm();
      isFirst = false;
      yield piece;
    }
  }

  /** Returns once the tool may store what the source has sent before this call. Throws BACKUP_DIVERGED. */
  async confirm(): Promise<void> {
    const { source, signal } = this.#reading;
    if (source.groups === 1) return;
    for (const since = performance.now(); ; await sleep(RETRY_MS, null, { signal })) {
      const processes = await source.processes();
      const hasSurvivor = () => processes.some(([node, id]) => this.#processes.get(node) === id);
      const unconfirmed = hasSurvivor() ? [] : await this.#joinNextRound();
      // Another stream may have finished its check meanwhile.
      if (!this.#mayGoOn(hasSurvivor() ? [] : unconfirmed, performance.now() - since)) continue;
      for (const [node, id] of processes) this.#processes.set(node, id);
      return;
    }
  }

  #mayGoOn(unconfirmed: readonly number[], waitedMs: number): boolean {
    if (unconfirmed.length === 0) {
      if (this.#said.endsWith(WAITING)) this.#reading.progress.say('new writes are read again');
      this.#said = '';
      return true;
    }
    const cause = `group ${unconfirmed[0]} cannot confirm that it has not gone back, because no leader of it answers`;
    const givesUp = this.#processes.size === 0 && waitedMs >= PATIENCE_MS;
    if (givesUp) this.#note(`${cause}. The other groups are read without that check`);
    else if (waitedMs >= SAY_AFTER_MS) this.#note(`${cause}. ${WAITING}`);
    return givesUp;
  }

  #note(text: string): void {
    if (text !== this.#said) this.#reading.progress.say(`note: ${text}`);
    this.#said = text;
  }

  /** The streams of all groups share a round, because a node serves only a few readers at once. */
  #joinNextRound(): Promise<number[]> {
    this.#nextRound ??= this.#lastRound.then(() => {
      this.#nextRound = null;
      return this.#unconfirmedGroups();
    });
    this.#lastRound = Promise.allSettled([this.#nextRound]);
    return this.#nextRound;
  }

  async #unconfirmedGroups(): Promise<number[]> {
    const { source, signal, lastEntries } = this.#reading;
    const ask = async (entry: ReadEntry): Promise<number[]> => {
      const answer = await source.historyAt(entry, signal).catch(expecting('UNAVAILABLE'));
      if (answer instanceof BackupError) return [entry.group];
      if (verdictOn(boundsOfMark(entry), answer.evidence) !== 'other') return [];
      throw new BackupError('BACKUP_DIVERGED', divergedText(entry));
    };
    return (await Promise.all(lastEntries().map(ask))).flat();
  }
}
