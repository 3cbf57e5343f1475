/**
 * The requests that a node makes for its waiters. They outlive the connections, and a write's
 * outcome is known however long it takes.
 *
 * 1. A write has a label. Every replica computes every result, so the node takes the leader's reply
 *    or its own result for that label, whichever comes first.
 * 2. A write whose reply will not come is *lost*. It cannot enter the log behind a write that this
 *    node sends afterwards. So once such a later one is applied, the lost one has not run and never
 *    will. The node sends an empty write for that purpose.
 * 3. Only a snapshot can hide a result. Then a lost write is UNCERTAIN.
 */
import { getU32, getU64, putU32, putU64 } from '../../base/bytes.ts';
import type { ErrorCode } from '../../base/errors.ts';
import { type LogIndex, NOBODY, ZERO_INDEX } from '../../base/units.ts';
import { encodeCommand, LABEL_BYTES, newCommandView, readCommand } from '../../core/command.ts';
import { encodeCommandList } from '../../core/commands/list.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND, entryCount, entryKind } from '../../core/entry.ts';
import type { ResultLane } from '../../core/results.ts';
import { OPERATION } from '../../core/types.ts';
import { isAwaitingOutcomes } from '../forwarding/outcomes.ts';
import { type Group, isTransferring } from '../group.ts';
import type { Requester } from '../requests/requester.ts';
import { execute } from '../requests/route.ts';
import type { NodeState } from '../state.ts';

/** It is valid only during the call that gets it. */
export interface Result {
  readonly lane: ResultLane;
  readonly row: number;
}

/** Any code but UNCERTAIN means that the request has not run. */
export type Answered = (outcome: Result | ErrorCode) => void;

export interface WriteHandlers {
  readonly answered: Answered;
  /** Follows `answered`, once this replica shows what the write has done. */
  readonly applied?: () => void;
}

interface Write extends WriteHandlers {
  readonly number: number;
  readonly group: Group;
  /** The first number that was used after it was lost. */
  fence: number;
  isHidden: boolean;
  answeredAt: number | null;
}

interface Lost {
  readonly writes: Set<Write>;
  /** The empty write is repeated at growing intervals. */
  sendAt: number;
  waitMs: number;
}

/** Whether a request would go to a leader now. A parked one could run after its waiter has gone. */
export const maySend = (node: NodeState, group: Group): boolean =>
  group.raft.leader !== NOBODY &&
  group.routing.parked.length === 0 &&
  !isAwaitingOutcomes(group) &&
  !isTransferring(group) &&
  node.connections.logins.users.isKnown;

const NOTHING = encodeCommandList([{ words: ['EXISTS', ''] }]);

export class Requests implements Requester {
  /** It counts as a native client whose connection has closed. */
  readonly kind = 'client';
  readonly id = -1;
  readonly origin = null;
  #next = 0;
  #now = 0;
  readonly #reads = new Map<number, Answered>();
  readonly #writes = new Map<number, Write>();
  /** Answered by the leader and not yet applied here, oldest first. */
  readonly #unapplied = new Set<Write>();
  readonly #lost = new Map<Group, Lost>();
  readonly #view = newCommandView();

  get hasWrites(): boolean {
    return this.#writes.size > 0;
  }

  get hasUnansweredWrites(): boolean {
    return this.#writes.size > this.#unapplied.size;
  }

  /** A linearizable read. */
  read(node: NodeState, group: Group, value: Uint8Array, answered: Answered): void {
    this.#reads.set(this.#next, answered);
    this.#send(node, group, { operation: OPERATION.READ_COMMANDS, value });
  }

  /** A read of this node's replica. */
  look({ batch: { staleReads } }: Group, value: Uint8Array, answered: Answered): void {
    const command = encodeCommand({ operation: OPERATION.READ_COMMANDS, value });
    this.#reads.set(this.#next, answered);
    staleReads.append(command, 0, command.length, 0);
    staleReads.rows.push(this, this.#next++);
  }

  write(node: NodeState, group: Group, value: Uint8Array, handlers: WriteHandlers): void {
    const number = this.#next;
    const open = { fence: Number.POSITIVE_INFINITY, isHidden: false, answeredAt: null };
    this.#writes.set(number, { ...handlers, number, group, ...open });
    this.#sendLabelled(node, group, value);
  }

  #sendLabelled(node: NodeState, group: Group, value: Uint8Array): void {
    const key = new Uint8Array(LABEL_BYTES);
    putU32(key, 0, node.config.id);
    putU32(key, 4, node.nonce);
    putU64(key, 8, this.#next);
    this.#send(node, group, { operation: OPERATION.COMMANDS, key, value });
  }

  #send(node: NodeState, group: Group, command: Parameters<typeof encodeCommand>[0]): void {
    const source = encodeCommand(command);
    const bytes = { source, at: 0, bytes: source.length };
    const { operation } = command;
    execute(node, group, { requester: this, slot: this.#next++, operation, ...bytes });
  }

  /** Sends the empty writes that are due, and stops waiting for a replica that lags. */
  step(node: NodeState): void {
    const { now, config } = node;
    this.#now = now;
    for (const write of this.#unapplied) {
      if (now - write.answeredAt! < config.requestTimeoutMs) break;
      this.#end(write);
    }
    for (const [group, lost] of this.#lost) {
      if (now < lost.sendAt || !maySend(node, group)) continue;
      lost.waitMs = Math.min(2 * (lost.waitMs || config.heartbeatMs), config.requestTimeoutMs);
      lost.sendAt = now + lost.waitMs;
      this.#sendLabelled(node, group, NOTHING);
    }
  }

  /** The entry has been applied. Its results start at row `first` of the store's writes. */
  noteApplied(node: NodeState, group: Group, entry: Uint8Array, first: number): void {
    if (entryKind(entry) !== ENTRY_KIND.COMMANDS) return;
    const view = this.#view;
    const end = first + entryCount(entry);
    let at = ENTRY_HEADER_BYTES;
    for (let row = first; row < end && readCommand(entry, at, entry.length, view); row++) {
      at += view.size;
      if (view.operation !== OPERATION.COMMANDS || view.keyBytes !== LABEL_BYTES) continue;
      if (getU32(entry, view.keyAt) !== node.config.id) continue;
      if (getU32(entry, view.keyAt + 4) !== node.nonce) continue;
      const number = getU64(entry, view.keyAt + 8);
      const write = this.#writes.get(number);
      const lane = node.storeOut.writes;
      if (write?.answeredAt === null && lane.isShort(row)) write.isHidden = true;
      else if (write !== undefined) this.#end(write, { lane, row });
      this.#endLost(group, number);
    }
  }

  /** Rule 2. */
  #endLost(group: Group, applied: number): void {
    for (const write of this.#lost.get(group)?.writes ?? []) {
      if (write.fence > applied) return;
      this.#end(write, write.isHidden ? 'UNCERTAIN' : 'UNAVAILABLE');
    }
  }

  noteSnapshot(group: Group): void {
    for (const write of this.#writes.values()) {
      if (write.group !== group) continue;
      write.isHidden = true;
      if (write.answeredAt !== null) this.#end(write);
    }
  }

  #end(write: Write, outcome?: Result | ErrorCode): void {
    this.#writes.delete(write.number);
    this.#unapplied.delete(write);
    const lost = this.#lost.get(write.group)?.writes;
    if (lost?.delete(write) === true && lost.size === 0) this.#lost.delete(write.group);
    if (write.answeredAt === null) write.answered(outcome!);
    write.applied?.();
  }

  /** False: no read has this number. */
  #endRead(number: number, outcome: Result | ErrorCode): boolean {
    const answered = this.#reads.get(number);
    if (answered === undefined) return false;
    this.#reads.delete(number);
    answered(outcome);
    return true;
  }

  #unanswered(number: number): Write | null {
    const write = this.#writes.get(number);
    return write?.answeredAt === null ? write : null;
  }

  isOpen(number: number): boolean {
    return this.#reads.has(number) || this.#unanswered(number)?.fence === Number.POSITIVE_INFINITY;
  }

  /** The number of requests for which `isOpen` holds. */
  get open(): number {
    let count = this.#reads.size + this.#writes.size - this.#unapplied.size;
    for (const { writes } of this.#lost.values()) count -= writes.size;
    return count;
  }

  complete(number: number, lane: ResultLane, row: number): void {
    const write = this.#endRead(number, { lane, row }) ? null : this.#unanswered(number);
    if (write === null) return;
    if (write.isHidden || write.fence < Number.POSITIVE_INFINITY) {
      this.#end(write, { lane, row });
      return;
    }
    write.answeredAt = this.#now;
    this.#unapplied.add(write);
    write.answered({ lane, row });
  }

  refuse(number: number, code: ErrorCode): void {
    const write = this.#endRead(number, code) ? null : this.#unanswered(number);
    if (write !== null) this.#end(write, code);
  }

  endUnknown(number: number): void {
    const write = this.#endRead(number, 'UNAVAILABLE') ? null : this.#unanswered(number);
    if (write === null || write.fence < Number.POSITIVE_INFINITY) return;
    write.fence = this.#next;
    const writes = this.#lost.get(write.group)?.writes ?? new Set();
    this.#lost.set(write.group, { writes: writes.add(write), sendAt: 0, waitMs: 0 });
  }

  noteEntry(): void {}

  noteWrite(): void {}

  lastEntry(): LogIndex {
    return ZERO_INDEX;
  }
}
