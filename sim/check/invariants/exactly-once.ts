/**
 * A command of a session takes effect once. This file collects the results from the first replica
 * that applies each index. ../sessions.ts checks them at the end of the run.
 *
 * 1. The store's result lane lists a turn's results in the order of groups and entries, after those
 *    that a paused job has kept. A turn that loaded a snapshot is skipped: its rows do not add up.
 * 2. One replica is enough, because all compute the same results (state-hash.ts). A group is not
 *    checked if some index was observed on no replica.
 */
import { crc32c } from '../../../src/base/crc32c.ts';
import type { GroupId, LogIndex } from '../../../src/base/units.ts';
import { COMMAND_FLAG, newCommandView, readCommand } from '../../../src/core/command.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND, readEntryHeader } from '../../../src/core/entry.ts';
import { entryAt } from '../../../src/core/raft/log.ts';
import type { ResultLane } from '../../../src/core/results.ts';
import { OPERATION } from '../../../src/core/types.ts';
import type { Group } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { checkSessions, type SessionOutcome } from '../sessions.ts';

export class SessionCheck {
  /** Results by group and index. Empty for an entry that used no session. */
  readonly #outcomes = new Map<GroupId, Map<number, readonly SessionOutcome[]>>();
  /** The applied index of each running replica at the last check. */
  readonly #watched = new WeakMap<Group['raft'], number>();
  /** The row and the group with which a node's next results start. */
  readonly #starts = new WeakMap<NodeState, { readonly row: number; readonly group: number }>();
  readonly #command = newCommandView();

  afterTurn(node: NodeState): void {
    const { groups, storeOut, pausedJob, firstGroup } = node;
    const lane = storeOut.writes;
    const { row, group } = this.#starts.get(node) ?? { row: 0, group: 0 };
    const paused = pausedJob?.group.store.paused ?? null;
    const end = paused !== null && 'firstRow' in paused ? paused.firstRow : lane.count;
    const inOrder = group === 0 ? groups : [...groups.slice(group), ...groups.slice(0, group)];
    if (this.#rowsOf(groups) === end - row) this.#takeAll(inOrder, lane, row);
    for (const { raft, store } of groups) this.#watched.set(raft, store.appliedIndex);
    this.#starts.set(node, { row: paused === null ? 0 : end, group: firstGroup });
  }

  /** Counts the commands applied since the last check. Returns -1 if that is unknown. */
  #rowsOf(groups: readonly Group[]): number {
    let rows = 0;
    for (const { raft, store } of groups) {
      const from = this.#watched.get(raft) ?? -1;
      if (from === store.appliedIndex) continue;
      if (from < raft.log.baseIndex) return -1;
      for (let at = from + 1; at <= store.appliedIndex; at++) {
        rows += commandsIn(entryAt(raft.log, at as LogIndex));
      }
    }
    return rows;
  }

  #takeAll(groups: readonly Group[], lane: ResultLane, first: number): void {
    let row = first;
    for (const { id, raft, store } of groups) {
      const known = this.#known(id);
      for (let at = this.#watched.get(raft)! + 1; at <= store.appliedIndex; at++) {
        const entry = entryAt(raft.log, at as LogIndex);
        const end = row + commandsIn(entry);
        const isWhole = !known.has(at) && !hasShort(lane, row, end);
        if (isWhole) known.set(at, this.#outcomesOf(id, entry, lane, row));
        row = end;
      }
    }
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
