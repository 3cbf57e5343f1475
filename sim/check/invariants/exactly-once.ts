/**
 * A command of a session takes effect once. This file collects the results from the first replica
 * that applies each index. ../sessions.ts checks them at the end of the run.
 *
 * One replica is enough, because all compute the same results (state-hash.ts). A group is not checked
 * if some index was observed on no replica.
 */
import { crc32c } from '../../../src/base/crc32c.ts';
import type { GroupId } from '../../../src/base/units.ts';
import { COMMAND_FLAG, newCommandView, readCommand } from '../../../src/core/command.ts';
import {
  ENTRY_HEADER_BYTES,
  ENTRY_KIND,
  entryIndex,
  readEntryHeader,
} from '../../../src/core/entry.ts';
import type { ResultLane } from '../../../src/core/results.ts';
import { OPERATION } from '../../../src/core/types.ts';
import { checkSessions, type SessionOutcome } from '../sessions.ts';

export class SessionCheck {
  /** Results by group and index. Empty for an entry that used no session. */
  readonly #outcomes = new Map<GroupId, Map<number, readonly SessionOutcome[]>>();
  readonly #command = newCommandView();

  /** The entry's results start at row `first`. */
  applied(group: GroupId, entry: Uint8Array, lane: ResultLane, first: number): void {
    const known = this.#known(group);
    const index = entryIndex(entry);
    if (known.has(index) || hasShort(lane, first, first + commandsIn(entry))) return;
    known.set(index, this.#outcomesOf(group, entry, lane, first));
  }

  #known(group: GroupId): Map<number, readonly SessionOutcome[]> {
    let known = this.#outcomes.get(group);
    if (known === undefined) {
      known = new Map();
      this.#outcomes.set(group, known);
    }
    return known;
  }

  #outcomesOf(
    group: GroupId,
    entry: Uint8Array,
    lane: ResultLane,
    first: number,
  ): readonly SessionOutcome[] {
    const outcomes: SessionOutcome[] = [];
    let at = ENTRY_HEADER_BYTES;
    for (let ordinal = 0; ordinal < commandsIn(entry); ordinal++) {
      if (!readCommand(entry, at, entry.length, this.#command)) break;
      at += this.#command.size;
      const outcome = this.#outcome(group, lane, first + ordinal);
      if (outcome !== null) outcomes.push(outcome);
    }
    return outcomes;
  }

  #outcome(group: GroupId, lane: ResultLane, row: number): SessionOutcome | null {
    const { operation, flags, session, sequence, lowestUnacknowledged } = this.#command;
    const isUsed = (flags & COMMAND_FLAG.SESSION) !== 0;
    if (!isUsed && operation !== OPERATION.OPEN_SESSION) return null;
    const value = lane.value(row);
    const text = `${value.length}:${crc32c(value, 0, value.length)}`;
    return {
      group,
      operation,
      session: isUsed ? session : 0,
      sequence,
      lowestUnacknowledged,
      status: lane.status[row]!,
      revision: lane.revision[row]!,
      value: value.length === 0 ? null : text,
    };
  }

  /** Call at the end of a run. */
  check(): void {
    for (const known of this.#outcomes.values()) {
      const indices = [...known.keys()].sort((left, right) => left - right);
      const isWhole = indices.every((index, at) => at === 0 || index === indices[at - 1]! + 1);
      if (!isWhole || indices[0]! > 2) continue;
      checkSessions(
        indices.flatMap((index) => known.get(index)!),
        [],
      );
    }
  }
}

/** Whether a value did not fit in the lane. The entry's results are then unknown. */
function hasShort(lane: ResultLane, from: number, end: number): boolean {
  for (let row = from; row < end; row++) if (lane.isShort(row)) return true;
  return false;
}

function commandsIn(entry: Uint8Array): number {
  const header = readEntryHeader(entry, 0, entry.length);
  return header?.kind === ENTRY_KIND.COMMANDS ? header.count : 0;
}
