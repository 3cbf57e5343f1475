/**
 * Writes a source's changes to a cluster that is closed to other writers.
 *
 * A unit is atomic in each group, if it fits one request. A group skips a unit whose mark it has
 * reached, so a source may start again at the lowest mark of all groups.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { assert } from '../../base/assert.ts';
import type { Arguments } from '../../core/commands/arguments.ts';
import { forgetPops } from '../../core/features/redelivery/holding.ts';
import type { Words } from '../../core/features/talk.ts';
import type { RespReply, Word } from '../../core/protocol/resp/client.ts';
import {
  bytesBehind,
  type ComparisonState,
  type Mark,
  type Span,
  spanOf,
  type Tip,
} from '../../core/switch-over/marks.ts';
import type { GroupStatus } from '../../core/switch-over/status.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { argumentsOf } from '../batcher.ts';
import { Overtaken, unlessRefused } from '../failure.ts';
import { countsOf, totalOf } from '../safety/counts.ts';
import { guardDeletion, type Replacement } from '../safety/guard.ts';
import { randomName } from '../switch-over/drive.ts';
import { converse } from '../talk.ts';
import { type Fence, isRefusal } from './fence.ts';
import { GroupWriter, type PartialMark } from './group-writer.ts';

const POLL_MS = 10;
/** What may change in a mark while its offset stays. */
const remarksOf = ({ history, facts }: Mark): string => JSON.stringify([history, facts?.obstacles]);

export class CommandSink {
  readonly fence: Fence;
  readonly attempt: string;
  /** The id of the cluster that is written to. */
  readonly cluster: string;
  /** A writer has no room. Wait for `room` before the next unit. */
  isFull = false;
  readonly #writers: readonly GroupWriter[];
  /** For each source: every group has got all units up to this mark. */
  readonly #reached = new Map<string, Mark>();
  /** The writers that have a part of the open unit. */
  readonly #open: GroupWriter[] = [];
  #mark: Mark | null = null;
  #partial: PartialMark | null = null;

  /** The groups must have the attempt of `statuses`, and no change under it yet. */
  constructor(fence: Fence, statuses: readonly GroupStatus[]) {
    this.fence = fence;
    this.attempt = statuses[0]!.attempt;
    this.cluster = statuses[0]!.cluster;
    this.#writers = statuses.map((status) => new GroupWriter(fence, status));
  }

  /** Closes an empty cluster to other writers, or takes over from another importer. */
  static async begin(fence: Fence, importer = randomName()): Promise<CommandSink> {
    return new CommandSink(fence, await fence.begin(importer));
  }

  get importer(): string {
    return this.attempt.split('_')[0]!;
  }

  /** The marks that each group has stored. */
  get stored(): Pick<GroupStatus, 'marks'>[] {
    return this.#writers.map(({ stored }) => ({ marks: stored }));
  }

  /** Returns the lowest and the highest stored mark of a source, or null if a group lacks its snapshot. */
  spanOf(source: string): Span | null {
    return spanOf(this.stored, source);
  }

  /** The sources of which any group has a mark. */
  get sources(): Set<string> {
    return new Set(this.#writers.flatMap(({ stored }) => [...stored.keys()]));
  }

  /** Removes all keys, held pops, search indexes, libraries and marks, and the users that wait for the cut-over. */
  async reset(replacement: Replacement): Promise<void> {
    await this.drain();
    await guardDeletion(this.fence, replacement);
    // The audit trail records each flush, so none is sent where there is nothing to remove.
    const hasKeys = await this.#hasKeys();
    const hasLibraries = hasKeys || (await this.#hasLibraries());
    const needsFlush = hasKeys || (await this.fence.searchIndexes()).length > 0;
    const { api, groups, ask } = this.fence;
    const ofPops = api === 'etcd' ? [] : await converse(forgetPops(groups, ask));
    this.#reached.clear();
    this.beginUnit(null);
    for (const writer of this.#writers) {
      writer.forgetMarks();
      this.#open.push(writer);
      if (needsFlush) this.add(writer.group, argumentsOf(['FLUSHALL']), 0);
      if (hasLibraries) this.add(writer.group, argumentsOf(['FUNCTION', 'FLUSH']), 0);
    }
    for (const [group, , words] of ofPops) this.add(group, argumentsOf(words), 0);
    this.add(0, argumentsOf(['FOLLOW', 'USERS', '']), 0);
    this.endUnit();
    await this.drain();
  }

  async #hasKeys(): Promise<boolean> {
    if ((await this.fence.statuses()).every(({ isEmpty }) => isEmpty)) return false;
    // The group may hold only etcd's keys, which FLUSHALL leaves.
    return totalOf(await countsOf(this.fence)) > 0;
  }

  async #hasLibraries(): Promise<boolean> {
    const reply = await this.fence.demand(['FUNCTION', 'LIST']).catch(unlessRefused);
    return reply === null || reply.items.length > 0;
  }

  /** Stores each mark again as `edit` returns it, at the same offset. Call it before any unit. */
  async editMarks(edit: (mark: Mark) => Mark): Promise<void> {
    for (const writer of this.#writers) for (const mark of writer.marks) writer.endUnit(edit(mark));
    await this.drain();
  }

  /**
   * Whether every group still follows under this attempt, and has all that it has confirmed. A target
   * that has gone back to an earlier state has fewer units, and its importer must begin again.
   */
  async isIntact(): Promise<boolean> {
    const confirmed = this.#writers.map(({ storedUnits }) => storedUnits);
    return (await this.fence.statuses()).every(
      ({ group, phase, attempt, count }) =>
        phase === 'following' && attempt === this.attempt && count >= confirmed[group]!,
    );
  }

  /** Removes only the marks, so that no group counts as a whole copy. Call it before any unit. */
  async forgetMarks(): Promise<void> {
    for (const writer of this.#writers) {
      writer.forgetMarks();
      writer.endUnit(null);
    }
    await this.drain();
  }

  /** Sends one change at once, outside the units. Returns null if it was refused. */
  changeCatalog(verb: 'DELUSER' | 'SETTING', ...words: Word[]): Promise<RespReply | null> {
    return this.fence
      .demand(['FOLLOW', verb, `${CATALOG_GROUP}`, this.attempt, ...words])
      .catch((error) => {
        if (isRefusal(error, 'OTHER_ATTEMPT')) throw new Overtaken();
        return unlessRefused(error);
      });
  }

  /** From now on, group 0 stores what `state` returns together with its position. */
  storeComparison(state: () => ComparisonState | null): void {
    this.#writers[CATALOG_GROUP]!.comparison = state;
  }

  /** Whatever is sent from now on gets a higher revision. */
  raiseRevision(floor: number): void {
    for (const writer of this.#writers)
      writer.revisionFloor = Math.max(writer.revisionFloor, floor);
  }

  /**
   * Nothing may be awaited until `endUnit`. Without a mark, the unit is a part of a snapshot. A group
   * stores `partial` while it has only some commands of the unit.
   */
  beginUnit(mark: Mark | null, partial?: Mark): void {
    this.#mark = mark;
    this.#partial = partial ?? (mark && { source: mark.source });
  }

  /** Whether the group has got the unit with this mark, perhaps from an earlier importer. */
  has(group: number, { source, offset }: Mark): boolean {
    return offset <= (this.#writers[group]!.markOf(source)?.offset ?? -1);
  }

  add(group: number, args: Arguments, database: number): void {
    const writer = this.#writers[group]!;
    if (!this.#open.includes(writer)) {
      if (this.#mark !== null && this.has(group, this.#mark)) return;
      this.#open.push(writer);
    } else writer.seam(this.#partial);
    writer.batcher.add(args, database);
  }

  /**
   * Ends the open unit. `isWhole` is false if other groups get their part as a later unit with the
   * same mark. `work` is what the unit has cost the source, if that is known.
   */
  endUnit(isWhole = true, work = 0): void {
    const mark = this.#mark;
    for (let writer = this.#open.pop(); writer !== undefined; writer = this.#open.pop()) {
      writer.endUnit(mark, work);
      this.isFull ||= writer.batcher.isFull;
    }
    if (mark !== null && isWhole) this.reach(mark);
  }

  /** Adds one command of a snapshot. */
  write(group: number, words: Words, database: number): void {
    this.beginUnit(null);
    this.add(group, argumentsOf(words), database);
    this.endUnit();
  }

  /** Notes that the source has no further change up to this mark. */
  reach(mark: Mark): void {
    this.#reached.set(mark.source, mark);
  }

  /** Sends what has gathered. Throws if a write has failed. */
  flush(): void {
    for (const { batcher } of this.#writers) batcher.flush();
  }

  /** Sends what has gathered, and makes groups without changes store the latest marks too. */
  advance(): void {
    assert(this.#open.length === 0, 'internal', 'a mark would be stored within a unit');
    for (const writer of this.#writers) {
      for (const mark of this.#reached.values()) {
        const own = writer.markOf(mark.source);
        const isChanged =
          own?.offset === mark.offset && own !== mark && remarksOf(own) !== remarksOf(mark);
        if (isChanged || !this.has(writer.group, mark)) writer.endUnit(mark);
      }
      if (writer.hasNewComparison) writer.endUnit(null);
    }
    this.flush();
  }

  async room(): Promise<void> {
    await Promise.all(this.#writers.map(({ batcher }) => batcher.room()));
    this.isFull = false;
  }

  /** Waits until every group has stored all that the source has now, and returns those tips. */
  async untilStored(tips: () => Promise<readonly Tip[]>, signal: AbortSignal) {
    for (let wanted = await tips(); ; await sleep(POLL_MS, null, { signal })) {
      const behind = bytesBehind(this.stored, wanted);
      if (behind === 0) return wanted;
      if (behind === null) wanted = await sleep(10 * POLL_MS, null, { signal }).then(tips);
    }
  }

  /** Waits for the units so far. Unlike `drain`, it also ends while others keep adding units. */
  async untilConfirmed(signal: AbortSignal): Promise<void> {
    const units = this.#writers.map((writer) => writer.units);
    this.flush();
    while (this.#writers.some(({ group, storedUnits }) => storedUnits < units[group]!))
      await sleep(POLL_MS, null, { signal });
  }

  /** Waits until these groups, by default all, have stored every unit and the latest marks. */
  async drain(groups: readonly number[] = this.fence.groups): Promise<void> {
    this.advance();
    await Promise.all(groups.map((group) => this.#writers[group]!.batcher.drain()));
  }
}
