/**
 * Writes a source's changes to one group of the cluster that follows it (ADR 0073).
 *
 * 1. A *unit* is one command or one transaction of the source. Units are numbered, and are sent in
 *    batches, each of which begins with FOLLOW APPLY.
 * 2. A *mark* is a position in the source. A batch stores the marks that it reaches together with its
 *    changes, so a later importer can resume from them.
 * 3. The group runs a batch only if its numbers follow those of the last one. So a few batches may be
 *    in flight, and any of them may be sent again.
 * 4. Seams join the commands of a unit, and each takes a number. So a unit that exceeds a limit of one
 *    request arrives in parts. Until the last one, the group stores a mark that says so, or none.
 */

import { assert } from '../../base/assert.ts';
import { EXIT } from '../../base/exit.ts';
import { readRefusal } from '../../client/refusals.ts';
import { accessErrorOf } from '../../client/resp-login.ts';
import type { Words } from '../../core/features/talk.ts';
import {
  type ComparisonState,
  type Mark,
  type Marks,
  positionOf,
} from '../../core/switch-over/marks.ts';
import type { GroupStatus } from '../../core/switch-over/status.ts';
import {
  Batcher,
  type BatchSender,
  type LongCommands,
  type Refusal,
  refusalIn,
  type Units,
} from '../batcher.ts';
import { Overtaken, TransferFailure } from '../failure.ts';
import { type Fence, RAISE_TEXT } from './fence.ts';
import { commandText } from './units.ts';

/** What a group stores for a source while it has only a part of a unit. Without a mark, it needs a new copy. */
export type PartialMark = Mark | { readonly source: string };

export class GroupWriter implements BatchSender {
  readonly group: number;
  readonly batcher: Batcher = new Batcher(this);
  /** The marks that the group has stored. */
  stored: Marks;
  /** The number of units that the group has confirmed. */
  storedUnits = 0;
  /** Each batch gets a higher revision than this. */
  revisionFloor = 0;
  /** Each batch stores the state that this returns when the batch is sent. */
  comparison: () => ComparisonState | null = () => null;
  #sentComparison = 'null';
  readonly #fence: Fence;
  readonly #attempt: string;
  /** The latest marks, including those of units that are on their way. */
  readonly #marks: Map<string, Mark>;
  /** The mark of each unit after the stored ones. */
  readonly #unstored: (PartialMark | null)[] = [];

  constructor(fence: Fence, status: GroupStatus) {
    this.group = status.group;
    this.stored = status.marks;
    this.#fence = fence;
    this.#attempt = status.attempt;
    this.#marks = new Map(status.marks);
  }

  markOf(source: string): Mark | undefined {
    return this.#marks.get(source);
  }

  /** Forgets the marks. The writer's next unit removes them from the group too. */
  forgetMarks(): void {
    assert(this.batcher.isIdle, 'internal', 'a batch in flight would bring forgotten marks back');
    this.#marks.clear();
    this.stored = new Map();
  }

  /** The latest marks, including those that are on their way. */
  get marks(): Mark[] {
    return [...this.#marks.values()];
  }

  seam(mark: PartialMark | null): void {
    this.#unstored.push(mark);
    this.batcher.seam();
  }

  /** The number of units so far, including those that are on their way. */
  get units(): number {
    return this.storedUnits + this.#unstored.length;
  }

  get hasNewComparison(): boolean {
    return JSON.stringify(this.comparison()) !== this.#sentComparison;
  }

  endUnit(mark: Mark | null, work = 0): void {
    if (mark !== null) {
      const before = this.#marks.get(mark.source) ?? mark;
      assert(mark.offset >= before.offset, 'monotonic', "a group's position goes back");
      this.#marks.set(mark.source, mark);
    }
    this.#unstored.push(mark);
    this.batcher.endUnit(work);
  }

  head({ from, to }: Units): Words[] {
    const floor = this.revisionFloor === 0 ? [] : [this.revisionFloor];
    const comparison = this.comparison();
    this.#sentComparison = JSON.stringify(comparison);
    const position = positionOf(this.#marksAt(to), comparison);
    return [['FOLLOW', 'APPLY', this.group, this.#attempt, from, to, position, ...floor]];
  }

  async send(payload: Uint8Array, { to }: Units, long: LongCommands): Promise<'applied' | 'early'> {
    const result = await this.#fence.call(payload, true, long);
    if (result.revision === 0) {
      const refusal = refusalIn(payload, result)!;
      const { code } = readRefusal(refusal.text);
      if (code === 'EARLY') return 'early';
      if (code !== 'REPEATED') throw failureOf(refusal);
    }
    this.stored = this.#marksAt(to);
    this.storedUnits += this.#unstored.splice(0, Math.max(0, to - this.storedUnits)).length;
    return 'applied';
  }

  /** The marks after the first `units` units, or the stored ones if those are later. */
  #marksAt(units: number): Marks {
    const count = units - this.storedUnits;
    assert(count <= this.#unstored.length, 'internal', 'a unit has bypassed its writer');
    const marks = new Map(this.stored);
    for (let unit = 0; unit < count; unit++) {
      const mark = this.#unstored[unit]!;
      if (mark === null) continue;
      if ('offset' in mark) marks.set(mark.source, mark);
      else marks.delete(mark.source);
    }
    return marks;
  }
}

export function failureOf({ command, reply, text }: Refusal): Error {
  const { code } = readRefusal(text);
  if (code === 'OTHER_ATTEMPT') return new Overtaken();
  // The importer sends only commands that this version knows.
  if (code === 'UNKNOWN_COMMAND') {
    const cause = `the cluster's feature level is too low for a change of the source (${text.split(',')[0]})`;
    return new TransferFailure(EXIT.ERROR, `${cause}. ${RAISE_TEXT}, and start again.`);
  }
  const message = `the cluster refused a change of the source, ${commandText(command)}: ${text}`;
  return accessErrorOf(reply) ?? new TransferFailure(EXIT.ERROR, message);
}
