/**
 * Requests that go to every group, and are answered when all have answered: one that has only SCRIPT
 * LOAD and SCRIPT FLUSH, and a lone INDEX command or RANGE without a hash tag. All can safely run
 * twice.
 */
import type { ErrorCode } from '../../base/errors.ts';
import type { GroupId, LogIndex } from '../../base/units.ts';
import { encodeCommand } from '../../core/command.ts';
import { type Merge, mergeOf } from '../../core/commands/ranges/merge.ts';
import { RESULT_HEAD_BYTES } from '../../core/commands/rows.ts';
import { ResultLane } from '../../core/results.ts';
import { STATUS } from '../../core/types.ts';
import type { Group } from '../group.ts';
import type { RoutedRequest } from './batch.ts';
import type { Requester } from './requester.ts';
import { isOnAllIndexes, listOf, viewOf, withCommand } from './transactions.ts';

const MINUS = 0x2d;

/** The request is a list of commands. */
export function isForAllGroups(request: RoutedRequest): boolean {
  const list = listOf(request);
  if (list === null || list.conditions > 0) return false;
  for (let left = list.commands; left > 0; left--) {
    const command = list.next();
    if (isOnAllIndexes(command, list.args)) return list.commands === 1;
    if (command.name !== 'script|load' && command.name !== 'script|flush') return false;
  }
  return true;
}

/** The requester whose connection orders this one's request. */
export const wholeOf = (requester: Requester): Requester =>
  requester instanceof Part ? requester.client : requester;

/** One request for each group. Only that for `home` keeps the session, which belongs to that group. */
export function partsOf(groups: readonly Group[], home: Group, request: RoutedRequest) {
  const list = listOf(request)!;
  const merge = mergeOf(list.next().name, list.args, list.isResp3);
  const outcome = new Outcome(request.requester, groups.length, merge);
  const view = viewOf(request);
  const value = request.source.subarray(view.valueAt, view.valueAt + view.valueBytes);
  const bare = withCommand(request, encodeCommand({ operation: view.operation, value }));
  return groups.map((group) => {
    const requester = new Part(outcome, group === home);
    return { group, part: { ...(group === home ? request : bare), requester } };
  });
}

/** Collects the groups' answers. A failure wins over the merged results, or the home group's. */
class Outcome {
  readonly client: Requester;
  readonly #parts: number;
  readonly #results = new ResultLane();
  readonly #merge: Merge | null;
  readonly #values: Uint8Array[] = [];
  #ended = 0;
  #refused = 0;
  #code: ErrorCode = 'UNAVAILABLE';
  #hasFailed = false;

  constructor(client: Requester, parts: number, merge: Merge | null) {
    this.client = client;
    this.#merge = merge;
    this.#parts = parts;
  }

  complete(slot: number, lane: ResultLane, row: number, isHome: boolean): void {
    const value = lane.value(row);
    const isFailure = lane.status[row] !== STATUS.VALUE || value[RESULT_HEAD_BYTES] === MINUS;
    if (isFailure || (isHome && !this.#hasFailed)) {
      this.#results.push(lane.status[row]!, lane.revision[row]!, value, 0, value.length);
    }
    this.#hasFailed ||= isFailure;
    if (this.#merge !== null && !isFailure) this.#values.push(new Uint8Array(value));
    if (this.#values.length === this.#parts) {
      const merged = this.#merge!(this.#values);
      this.#results.push(STATUS.VALUE, 0, merged, 0, merged.length);
    }
    this.#end(slot);
  }

  refuse(slot: number, code: ErrorCode): void {
    this.#refused++;
    this.#code = code;
    this.#end(slot);
  }

  #end(slot: number): void {
    if (++this.#ended < this.#parts) return;
    // Only reads are merged, and they have changed nothing.
    const isRefused = this.#merge === null ? this.#refused === this.#parts : this.#refused > 0;
    if (isRefused) this.client.refuse(slot, this.#code);
    else if (this.#refused > 0) this.client.endUnknown(slot);
    else this.client.complete(slot, this.#results, this.#results.count - 1);
  }
}

/** It stands for the client in one group. A result may come twice: from the leader and from the log. */
class Part implements Requester {
  readonly kind = 'client';
  readonly origin = null;
  readonly id: number;
  readonly #outcome: Outcome;
  readonly #isHome: boolean;
  #hasEnded = false;

  constructor(outcome: Outcome, isHome: boolean) {
    this.id = outcome.client.id;
    this.#outcome = outcome;
    this.#isHome = isHome;
  }

  get client(): Requester {
    return this.#outcome.client;
  }

  isOpen(slot: number): boolean {
    return !this.#hasEnded && this.#outcome.client.isOpen(slot);
  }

  complete(slot: number, lane: ResultLane, row: number): void {
    if (this.isOpen(slot)) this.#outcome.complete(slot, lane, row, this.#isHome);
    this.#hasEnded = true;
  }

  refuse(slot: number, code: ErrorCode): void {
    if (this.isOpen(slot)) this.#outcome.refuse(slot, code);
    this.#hasEnded = true;
  }

  endUnknown(slot: number): void {
    if (this.isOpen(slot)) this.#outcome.client.endUnknown(slot);
  }

  noteEntry(group: GroupId, index: LogIndex): void {
    this.#outcome.client.noteEntry(group, index);
  }

  noteWrite(group: GroupId, index: LogIndex): void {
    this.#outcome.client.noteWrite(group, index);
  }

  lastEntry(group: GroupId): LogIndex {
    return this.#outcome.client.lastEntry(group);
  }
}
