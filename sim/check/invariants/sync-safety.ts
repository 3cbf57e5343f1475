/**
 * durable-quorum: a node never relies on a sync that failed or has not finished.
 *
 * 1. A node fails in the turn in which it learns of a failed sync. The disk's content is then
 *    unknown, so the node neither retries nor waits. Exception: on a full disk it may abandon a
 *    temporary file or a batch of values, because nothing depends on those bytes yet.
 * 2. A failed disk stays down until the process ends (src/node/charts/supervision.ts).
 * 3. A disk that is down gets no write and no sync.
 * 4. A file is renamed only after its content is synced (effect-order).
 */
import { millis } from '../../../src/base/units.ts';
import type { DiskCode, DiskOperation } from '../../../src/core/disk.ts';
import type { NodeEvent } from '../../../src/node/contract.ts';
import {
  helperFailed,
  helperOpened,
  NO_RESTART,
  newSupervised,
  type Supervised,
} from '../../../src/node/lifecycle/supervision.ts';
import type { Node } from '../../../src/node/node.ts';
import type { DiskPhase, SimulatedDisk } from '../../world/disk.ts';
import type { SimulatedProcess } from '../../world/process.ts';
import { violate } from '../online/violate.ts';

export class SyncSafetyCheck {
  #helper: Supervised = newSupervised(NO_RESTART);
  #incarnation = 0;
  /** One flag per completion that the node has not received yet. True for a failed sync. */
  #undelivered: boolean[] = [];
  #isSyncLost = false;
  readonly #process: SimulatedProcess;
  readonly #disk: SimulatedDisk;

  constructor(process: SimulatedProcess, disk: SimulatedDisk) {
    this.#process = process;
    this.#disk = disk;
    disk.onOperation = (phase, operation, code) => this.#onOperation(phase, operation, code);
  }

  afterTurn(node: Node): void {
    const { failure } = node;
    this.#resetOnRestart();
    if (failure === null) {
      const isLost = this.#isSyncLost && node.state.phase !== 'stopped';
      if (isLost) violate('durable-quorum', 'a node continues after a failed sync');
      return;
    }
    if (failure.code !== 'DISK_FAILED' || this.#helper.lifecycle.state === 'down') return;
    const state = helperFailed(this.#helper, millis(0), 0);
    if (state !== 'down') violate('durable-quorum', 'the policy restarts a failed disk');
  }

  #onOperation(phase: DiskPhase, operation: DiskOperation, code: DiskCode | null): void {
    this.#resetOnRestart();
    if (phase === 'submitted' && operation.kind === 'rename') this.#checkRename(operation.source);
    if (phase === 'completed') this.#undelivered.push(code !== 'OK' && isLost(operation, code));
    if (phase === 'returned' && this.#undelivered.pop() === true) this.#isSyncLost = true;
    if (phase !== 'submitted' || this.#helper.lifecycle.state !== 'down') return;
    if (operation.kind === 'write' || isSync(operation)) {
      violate('durable-quorum', `a ${operation.kind} for a disk that is down`);
    }
  }

  #checkRename(file: string): void {
    const isSettled = this.#disk.find(file)?.isSettled() ?? true;
    if (!isSettled) violate('effect-order', `${file} is renamed before its content is synced`);
  }

  /** Call with every input of the node, in order. */
  heard({ kind }: NodeEvent): void {
    this.#resetOnRestart();
    if (kind === 'disk' && this.#undelivered.shift() === true) this.#isSyncLost = true;
  }

  /** Resets the state when the process has restarted. */
  #resetOnRestart(): void {
    const incarnation = this.#process.incarnation();
    if (incarnation === this.#incarnation) return;
    this.#incarnation = incarnation;
    this.#helper = newSupervised(NO_RESTART);
    helperOpened(this.#helper);
    this.#undelivered = [];
    this.#isSyncLost = false;
  }
}

/** Whether a failed operation was a sync that the node may depend on. */
function isLost(operation: DiskOperation, code: DiskCode | null): boolean {
  const isAbandoned =
    code === 'ENOSPC' && operation.kind === 'write' && /\.(tmp|values)$/.test(operation.file);
  return isSync(operation) && !isAbandoned;
}

function isSync(operation: DiskOperation): boolean {
  if (operation.kind === 'write') return operation.sync;
  return operation.kind === 'sync' || operation.kind === 'sync-directory';
}
