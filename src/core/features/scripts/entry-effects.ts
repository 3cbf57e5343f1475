/**
 * Decides how each script of a running entry is applied (ADR 0029). Every way has the same result.
 *
 * 1. A replay leaves out the script's reads, so the draft has opened fewer keys than after Lua. A later
 *    command of the request would count other work. So only a request's last command has effects.
 * 2. A script has no effects if it pauses or exceeds a limit, or if its request comes near the limit on
 *    work, where commands shorten their replies.
 * 3. A script runs in Lua if somebody needs to see all its reads: a client that tracks them, the list of
 *    hot keys, or the observer of commands.
 * 4. The sample follows from the entry alone, so all followers run the same scripts. Together they then
 *    outvote a leader whose run was wrong.
 */

import type { RespWriter } from '../../commands/writer.ts';
import type { StoreState } from '../../engine/state.ts';
import { RUN } from '../../engine/transactions/progress.ts';
import { TX_WORK_BYTES_MAX } from '../../transaction.ts';
import { cacheOf } from '../eviction/public.ts';
import { EffectsReader, EffectsWriter } from './effects.ts';
import { scriptingOf } from './services.ts';

export const WAY = {
  /** Lua runs the script. */
  RUN: 0,
  /** Lua runs it, and the writer takes its effects. */
  RECORD: 1,
  /** The same, and its effects are then compared with those of the reader. */
  COMPARE: 2,
  /** The commands of the reader run in its place. */
  REPLAY: 3,
} as const;

const WORK_BYTES_MAX = TX_WORK_BYTES_MAX / 8;

/** A node has one, because it applies one entry at a time. */
export class EntryEffects {
  readonly writer = new EffectsWriter();
  readonly reader = new EffectsReader();
  /** The scripts of all entries so far. */
  readonly counts = { all: 0, replayed: 0, compared: 0 };
  /** The owner sets it for each entry. False: the entry's scripts only run, at no further cost. */
  isOn = false;
  /** The entry has reached a script while `isOn`, so the owner must call `endEntry`. */
  isInUse = false;
  /** A script of this entry has had other effects here than the reader's. */
  hasMismatch = false;
  #isRecording = false;
  #sampleSeed = 0;
  #sampleEvery = 1;
  readonly #prepare: () => void;

  /** `prepare` runs before an entry's first script, and may call `record` or `replay`. */
  constructor(prepare: () => void) {
    this.#prepare = prepare;
  }

  /** Whether the writer has effects for the entry's record. */
  get hasRecorded(): boolean {
    return this.#isRecording && this.writer.used > 0;
  }

  /** The entry's scripts are recorded. */
  record(): void {
    this.#isRecording = true;
  }

  /** The entry's scripts are replayed from `effects`, except one in `sampleEvery`. */
  replay(effects: Uint8Array, sampleSeed: number, sampleEvery: number): void {
    this.reader.open(effects);
    this.#sampleSeed = sampleSeed | 0;
    this.#sampleEvery = sampleEvery;
  }

  endEntry(): void {
    this.isInUse = false;
    this.#isRecording = false;
    this.hasMismatch = false;
    this.writer.used = 0;
    this.reader.close();
  }

  /** Returns the WAY of the script that the store is about to run. */
  beginScript(state: StoreState): number {
    if (!this.isInUse) this.#prepare();
    this.isInUse = true;
    const way = this.#wayOf(state);
    if (way === WAY.REPLAY) this.counts.replayed++;
    else if (way === WAY.COMPARE) this.counts.compared++;
    if (way === WAY.COMPARE) this.writer.used = 0;
    if (way === WAY.COMPARE || way === WAY.RECORD) this.writer.begin();
    return way;
  }

  /** Call it after the first slice of a script that is recorded or compared. Its reply begins at `mark`. */
  endScript(state: StoreState, fuel: number, out: RespWriter, mark: number): void {
    const { draft, list, progress } = state.scratch.transaction;
    const hasEnded = !scriptingOf(state).runner!.isPaused && progress.stop === RUN.DONE;
    if (hasEnded && draft.workBytes <= WORK_BYTES_MAX) {
      this.writer.end(list.args.at[0]!, fuel, out, mark);
    }
    if (!this.#isRecording && !this.reader.equals(this.writer)) this.noteMismatch();
  }

  /** The entry's other scripts then run in Lua. */
  noteMismatch(): void {
    this.hasMismatch = true;
    this.reader.close();
  }

  #wayOf(state: StoreState): number {
    const { call, list, progress } = state.scratch.transaction;
    if (progress.commandsLeft > 1 || call.readKeys !== null) return WAY.RUN;
    if (this.#isRecording) return WAY.RECORD;
    const place = list.args.at[0]!;
    const countsHotKeys = state.hooks.uses !== null && cacheOf(state).uses!.hot !== null;
    if (
      countsHotKeys ||
      scriptingOf(state).services!.observer?.isOn === true ||
      !this.reader.seek(place)
    )
      return WAY.RUN;
    const hash = Math.imul(this.#sampleSeed ^ place, 0x9e37_79b1) >>> 12;
    return (hash + 1) % this.#sampleEvery === 0 ? WAY.COMPARE : WAY.REPLAY;
  }
}
