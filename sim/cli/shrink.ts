/**
 * Minimizes a failure: removes parts of the run as long as the same checker fails.
 *
 * 1. The order is: the tail of the chaos, all faults at once, workloads, features of nodes, fault kinds,
 *    single faults (delta debugging: Zeller and Hildebrandt, "Simplifying and isolating failure-inducing
 *    input", 2002), clients, keys. One reduction may enable another, so there are two rounds.
 * 2. Each attempt is a whole run. A failure of another checker does not count.
 * 3. No configuration runs twice, even if another schedule leads to it.
 */

import { NEMESIS_FAULT_KINDS, type Schedule, WHOLE_SCHEDULE } from '../run/schedule.ts';
import { NODE_FEATURES } from '../run/seed-config.ts';
import { FAULT_CLASSES } from '../world/config.ts';
import type { SeedReport } from './report.ts';

export interface Trials {
  run(schedule: Schedule): Promise<SeedReport>;
  /** Two schedules with the same text give the same run. */
  configurationOf(schedule: Schedule): string;
}

export interface Shrunk {
  readonly schedule: Schedule;
  readonly report: SeedReport;
  readonly runs: number;
}

const ROUNDS = 2;
const WORLD_FAULTS = [...FAULT_CLASSES, 'disk-trouble'];

export class Shrinker {
  readonly #trials: Trials;
  readonly #onProgress: (line: string) => void;
  readonly #checker: string;
  /** The report of each configuration that has run. */
  readonly #tried = new Map<string, SeedReport>();
  #schedule: Schedule = WHOLE_SCHEDULE;
  #report: SeedReport;

  /** `failed` is the run of the whole schedule. */
  constructor(failed: SeedReport, trials: Trials, onProgress: (line: string) => void) {
    this.#trials = trials;
    this.#onProgress = onProgress;
    this.#report = failed;
    this.#checker = failed.checker!;
    this.#tried.set(trials.configurationOf(WHOLE_SCHEDULE), failed);
  }

  async shrink(): Promise<Shrunk> {
    for (let round = 0; round < ROUNDS; round++) {
      const before = this.#report;
      await this.#shrinkTail();
      await this.#turnOff([...NEMESIS_FAULT_KINDS, ...WORLD_FAULTS], 'faults');
      await this.#shrinkWorkloads();
      for (const feature of Object.keys(NODE_FEATURES)) await this.#turnOff([feature]);
      await this.#shrinkKinds();
      await this.#shrinkStrikes();
      await this.#shrinkClients();
      if (this.#report === before) break;
    }
    return { schedule: this.#schedule, report: this.#report, runs: this.#tried.size - 1 };
  }

  /** Keeps `change` if the same checker still fails. */
  async #keeps(change: Partial<Schedule>): Promise<boolean> {
    const schedule = { ...this.#schedule, ...change };
    const configuration = this.#trials.configurationOf(schedule);
    const report = this.#tried.get(configuration) ?? (await this.#trials.run(schedule));
    this.#tried.set(configuration, report);
    if (report.verdict !== 'violation' || report.checker !== this.#checker) return false;
    this.#schedule = schedule;
    this.#report = report;
    return true;
  }

  async #turnOff(names: readonly string[], what = names.join(', ')): Promise<boolean> {
    const before = this.#report;
    const isKept = await this.#keeps({ off: [...new Set([...this.#schedule.off, ...names])] });
    if (this.#report !== before) this.#onProgress(`without ${what}`);
    return isKept;
  }

  /** Most failures need one or two of a wide seed's many workloads, so it first removes them by halves. */
  async #shrinkWorkloads(names = this.#report.shape!.workloads): Promise<void> {
    if (names.length === 0) return;
    const isAll = names.length === this.#report.shape!.workloads.length && names.length > 1;
    if ((!isAll && (await this.#turnOff(names))) || names.length === 1) return;
    const half = Math.ceil(names.length / 2);
    await this.#shrinkWorkloads(names.slice(half));
    await this.#shrinkWorkloads(names.slice(0, half));
  }

  /** A kind that has not struck before the failure cannot matter. */
  async #shrinkKinds(): Promise<void> {
    const struck = new Set(this.#report.strikes.map(({ kind }) => kind));
    await this.#turnOff(
      NEMESIS_FAULT_KINDS.filter((kind) => !struck.has(kind)),
      'the faults that never struck',
    );
    for (const kind of [...struck, ...WORLD_FAULTS]) await this.#turnOff([kind]);
  }

  /** ddmin over the faults that happened before the failure. */
  async #shrinkStrikes(): Promise<void> {
    let strikes = this.#report.strikes.map(({ name }) => name);
    if (strikes.length === 0 || !(await this.#keeps({ strikes }))) return;
    for (let parts = 2; strikes.length > 0;) {
      const size = Math.ceil(strikes.length / parts);
      const left = await this.#withoutOnePart(strikes, size);
      if (left !== null) {
        strikes = left;
        parts = Math.max(2, parts - 1);
        this.#onProgress(`${strikes.length} faults`);
      } else if (size === 1) return;
      else parts = Math.min(strikes.length, parts * 2);
    }
  }

  async #withoutOnePart(strikes: readonly string[], size: number): Promise<string[] | null> {
    for (let at = 0; at < strikes.length; at += size) {
      const left = [...strikes.slice(0, at), ...strikes.slice(at + size)];
      if (await this.#keeps({ strikes: left })) return left;
    }
    return null;
  }

  /** Only the workload `registers` has a number of clients and of keys. */
  async #shrinkClients(): Promise<void> {
    const shape = this.#report.shape!;
    if (!shape.workloads.includes('registers')) return;
    for (const clients of [1, 2, 3, 4]) {
      if (clients >= shape.clients || (await this.#keeps({ clients }))) break;
    }
    for (const keys of [1, 2, 3]) {
      if (keys >= shape.keys || (await this.#keeps({ keys }))) break;
    }
  }

  /**
   * Ends the chaos where the difference began. Otherwise it fixes that end at the failure, or at its
   * original end, even if fewer events remain.
   */
  async #shrinkTail(): Promise<void> {
    const { sinceMs, shape } = this.#report;
    if (sinceMs + 1 < shape!.safetyMs && (await this.#keeps({ safetyMs: sinceMs + 1 }))) return;
    await this.#keeps({ safetyMs: shape!.safetyMs });
  }
}
