/**
 * Takes writes to the leader of group 0, and answers them once this node shows them.
 *
 * 1. The result comes from this replica's apply or from the leader's reply, whichever is first. The
 *    latter is *held* until this replica has reached its revision.
 * 2. After a change of leader, a follower finds in its log whether a write has run
 *    (forwarding/outcomes.ts). One that certainly has not is sent again, until the request timeout.
 */

import type { ErrorCode } from '../../base/errors.ts';
import { clearList } from '../../base/lists.ts';
import { encodeEtcdCommand, errorOfResult } from '../../core/etcd/command.ts';
import { ETCD_ERROR } from '../../core/etcd/errors.ts';
import { KIND, type Request } from '../../core/etcd/requests.ts';
import { etcdOf } from '../../core/features/etcd/public.ts';
import type { ResultLane } from '../../core/results.ts';
import { OPERATION } from '../../core/types.ts';
import type { Requester } from '../clients/requester.ts';
import { isClosing } from '../common.ts';
import { execute } from '../forwarding/to-leader.ts';
import { requestOf } from '../group-state/batch.ts';
import { OWN_ID } from '../requests/replies.ts';
import { errorOfRefusal } from './errors.ts';
import { type Done, type Outcome, storeOf } from './state.ts';
import type { EtcdView } from './view.ts';

const RETRY_MS = 20;
/** The memory of a write without its command. */
const WRITE_BYTES = 256;
const NO_PARTS: readonly Uint8Array[] = [];

interface Write {
  readonly operation: typeof OPERATION.ETCD | typeof OPERATION.COMMANDS;
  readonly command: Uint8Array;
  readonly since: number;
  readonly done: Done;
  /** The revision of a Compact, which takes none itself. Otherwise 0. */
  readonly compacted: number;
  /** The revision in the write's result, which this replica must reach before it answers. */
  revision: number;
  outcome: Outcome | null;
}

export class Writes implements Requester {
  /** This requester counts as a native client whose connection has closed. */
  readonly kind = 'client';
  readonly id = OWN_ID;
  readonly origin = null;
  readonly retries = 'always';
  /** The memory of all unanswered writes. */
  bytes = 0;
  /** How many writes did not reach the log, or have an unknown outcome. */
  failed = 0;
  retryAt = Number.POSITIVE_INFINITY;
  readonly #node: EtcdView;
  #next = 0;
  readonly #sent = new Map<number, Write>();
  readonly #unsent: Write[] = [];
  readonly #refused: Write[] = [];
  /**
   * The writes that have an outcome. Only `answer` tells it, so no request starts in the middle of
   * an entry.
   */
  #held: Write[] = [];

  constructor(node: EtcdView) {
    this.#node = node;
  }

  /** The number of writes that were sent, and have no result yet. */
  get open(): number {
    return this.#sent.size;
  }

  get hasUnsent(): boolean {
    return this.#unsent.length > 0;
  }

  get hasHeld(): boolean {
    return this.#held.length > 0;
  }

  countBytes(): number {
    const all = [...this.#unsent, ...this.#sent.values(), ...this.#refused, ...this.#held];
    return all.reduce((sum, write) => sum + bytesOf(write), 0);
  }

  /** Queues a write. `message` is the encoded request, and is copied. */
  add(request: Request, message: Uint8Array, done: Done): void {
    const compacted = request.kind === KIND.COMPACT ? request.revision : 0;
    this.#add(OPERATION.ETCD, encodeEtcdCommand(request.kind, message), compacted, done);
  }

  /** Queues a command on the catalog. The outcome's part is its result, which rule 1 does not hold back. */
  addCommands(command: Uint8Array, done: Done): void {
    this.#add(OPERATION.COMMANDS, command, 0, done);
  }

  #add(operation: Write['operation'], command: Uint8Array, compacted: number, done: Done): void {
    const { now: since, config, counters } = this.#node;
    if (this.bytes > config.waitingBytesMax) {
      counters.overloaded++;
      done(ETCD_ERROR.TOO_MANY_REQUESTS);
      return;
    }
    const write = { operation, command, since, done, compacted, revision: 0, outcome: null };
    this.bytes += bytesOf(write);
    counters.puts++;
    this.#unsent.push(write);
  }

  #send(write: Write): void {
    const { operation, command: source } = write;
    const slot = this.#next++;
    this.#sent.set(slot, write);
    execute(this.#node, this.#node.routes[0]!, requestOf(this, slot, source, operation));
  }

  /** Sends new writes, and retries refused ones. Call it before the turn's proposals. */
  send(): void {
    if (this.#node.now >= this.retryAt) {
      this.retryAt = Number.POSITIVE_INFINITY;
      for (const write of this.#refused.splice(0)) this.#send(write);
    }
    for (const write of this.#unsent) this.#send(write);
    clearList(this.#unsent);
  }

  /** Answers the held writes that this replica now shows (rule 1). Call it after apply. */
  answer(): void {
    const { now, config } = this.#node;
    const held = this.#held;
    this.#held = [];
    for (const write of held) {
      const isApplied = this.#isApplied(write);
      if (!isApplied && now - write.since < config.requestTimeoutMs) this.#held.push(write);
      else {
        this.bytes -= bytesOf(write);
        write.done(isApplied ? write.outcome! : ETCD_ERROR.TIMEOUT);
      }
    }
  }

  #isApplied(write: Write): boolean {
    if (write.revision === 0) return true;
    const space = etcdOf(storeOf(this.#node));
    return space !== null && space.revision >= write.revision && space.compacted >= write.compacted;
  }

  #take(slot: number): Write | undefined {
    const write = this.#sent.get(slot);
    this.#sent.delete(slot);
    return write;
  }

  #hold(write: Write, outcome: Outcome): void {
    write.outcome = outcome;
    this.#held.push(write);
    this.#node.etcd!.hasWork = true;
  }

  #fail(write: Write, error: Outcome): void {
    this.failed++;
    this.#hold(write, error);
  }

  isOpen(slot: number): boolean {
    return this.#sent.has(slot);
  }

  complete(slot: number, lane: ResultLane, row: number): void {
    const write = this.#take(slot);
    if (write === undefined) return;
    const value = lane.value(row);
    const error = errorOfResult(lane.status[row]!, value);
    const revision = lane.revision[row]!;
    write.revision = error === null && write.operation === OPERATION.ETCD ? revision : 0;
    this.#hold(write, error ?? { revision, parts: value.length > 0 ? [value.slice()] : NO_PARTS });
  }

  refuse(slot: number, code: ErrorCode): void {
    const write = this.#take(slot);
    if (write === undefined) return;
    const { now, config, stopping } = this.#node;
    const mayRetry = now - write.since < config.requestTimeoutMs && !isClosing(stopping);
    if (code === 'UNAVAILABLE' && mayRetry) {
      this.#refused.push(write);
      this.retryAt = Math.min(this.retryAt, now + RETRY_MS);
    } else this.#fail(write, errorOfRefusal(code));
  }

  endUnknown(slot: number): void {
    const write = this.#take(slot);
    if (write !== undefined) this.#fail(write, ETCD_ERROR.TIMEOUT);
  }
}

const bytesOf = ({ command }: Write): number => WRITE_BYTES + command.length;
