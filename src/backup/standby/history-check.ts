/**
 * Decides whether an importer may go on from its standby's position (ADR 0076).
 *
 * 1. Every attempt asks the source about the stored marks. A mismatch ends the importer.
 * 2. A running attempt may meet a mismatch beyond those marks, in entries that it has not sent. So it only
 *    ends, and the next attempt decides. That one goes on only if the source proves its history.
 * 3. The importer records a mismatch in the marks. The standby's nodes then report it, and a later importer
 *    knows of it even if the source can no longer tell.
 */
import type { Verdict } from '../../core/lineage.ts';
import { hasDiverged } from '../../core/switch-over/history.ts';
import type { Mark } from '../../core/switch-over/marks.ts';
import { type GroupStatus, isFollowing, marksOf } from '../../core/switch-over/status.ts';
import { isPassing, Overtaken } from '../../transfer/failure.ts';
import type { Fence } from '../../transfer/follow/fence.ts';
import { CommandSink } from '../../transfer/follow/sink.ts';
import { failureOf } from '../../transfer/switch-over/messages.ts';
import type { ClusterOrigin } from './origin.ts';

/** The verdict on each group of the source, by `Mark.source`. */
export type Verdicts = ReadonlyMap<string, Verdict>;

/** A replica has reached a stored position, and has another state than that position names. */
export class WrongState extends Error {
  readonly verdicts: Verdicts;

  constructor(source: string) {
    super(`group ${source} of the source has another state at the stored position`);
    this.verdicts = new Map([[source, 'other']]);
  }
}

export const areDiverged = (verdicts: Verdicts): boolean =>
  [...verdicts.values()].includes('other');

type Groups = readonly Pick<GroupStatus, 'marks'>[];

const recordedIn = (standby: Groups): Mark[] =>
  standby.flatMap(({ marks }) => [...marks.values()].filter(hasDiverged));

function withVerdict(mark: Mark, verdicts: Verdicts): Mark {
  const { hasDiverged: _, ...facts } = mark.facts!;
  const isOther = verdicts.get(mark.source) === 'other';
  return { ...mark, facts: isOther ? { ...facts, hasDiverged: true } : facts };
}

export class HistoryCheck {
  readonly #origin: ClusterOrigin;
  readonly #fence: Fence;
  /** Whether the latest attempt has ended with a mismatch (rule 2). */
  #isSuspect = false;

  constructor(origin: ClusterOrigin, fence: Fence) {
    this.#origin = origin;
    this.#fence = fence;
  }

  /** Call it when an attempt has ended with BACKUP_DIVERGED. */
  suspect(): void {
    this.#isSuspect = true;
  }

  /**
   * Throws if the source has another history, unless the operator allows to replace the standby's data.
   * `importer` is this importer's name, once it has begun. It then waits for no election, because it retries.
   */
  async verdictsOn(
    standby: Groups,
    importer: string | undefined,
    mayReplace: boolean,
  ): Promise<Verdicts> {
    const verdicts = await this.#origin.verdictsOn(standby, importer === undefined ? undefined : 0);
    for (const [source, verdict] of verdicts) {
      if (verdict === 'unknown' && this.#isSuspect) verdicts.set(source, 'other');
    }
    // Only a replica may have seen the recorded mismatch, and force must end that one too.
    for (const { source } of mayReplace ? recordedIn(standby) : []) verdicts.set(source, 'other');
    return areDiverged(verdicts) && !mayReplace ? await this.refuse(verdicts, importer) : verdicts;
  }

  /** Removes the record of a mismatch that is over. Call it before an attempt sends any change. */
  async accept(sink: CommandSink, verdicts: Verdicts): Promise<void> {
    this.#isSuspect = false;
    if (recordedIn(sink.stored).length > 0)
      await sink.editMarks((mark) => withVerdict(mark, verdicts));
  }

  /** Records the mismatch, and throws. */
  async refuse(verdicts: Verdicts, importer: string | undefined): Promise<never> {
    await this.#record(verdicts, importer).catch((error) => {
      if (!isPassing(error) && !(error instanceof Overtaken)) throw error;
    });
    throw failureOf({ reason: 'source-diverged' }, { source: this.#origin, target: this.#fence });
  }

  async #record(verdicts: Verdicts, importer: string | undefined): Promise<void> {
    const statuses = await this.#fence.statuses();
    const isMissing = (mark: Mark) => verdicts.get(mark.source) === 'other' && !hasDiverged(mark);
    if (!statuses.every(isFollowing) || !marksOf(statuses).some(isMissing)) return;
    const sink = await CommandSink.begin(this.#fence, importer);
    await sink.editMarks((mark) => withVerdict(mark, verdicts));
  }
}
