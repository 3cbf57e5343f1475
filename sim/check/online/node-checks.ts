/** Runs the invariants of a single node (../invariants) and the self-checks of its machines. */

import type { NodeId } from '../../../src/base/units.ts';
import { formation } from '../../../src/core/formation/step.ts';
import { snapshots } from '../../../src/core/snapshots/step.ts';
import { hashes } from '../../../src/core/state-hashes/step.ts';
import { swim } from '../../../src/core/swim/step.ts';
import { wal } from '../../../src/core/wal/step.ts';
import type { AdminRequest, NodeEvent } from '../../../src/node/contract.ts';
import type { Node } from '../../../src/node/node.ts';
import type { NodeState } from '../../../src/node/state.ts';
import type { SimulatedDisk } from '../../world/disk.ts';
import type { SimulatedProcess } from '../../world/process.ts';
import { BackpressureCheck } from '../invariants/backpressure-release.ts';
import { StalenessCheck } from '../invariants/bounded-staleness.ts';
import { QuorumContactCheck } from '../invariants/check-quorum.ts';
import { VerdictCheck } from '../invariants/divergence-detection.ts';
import { checkDurabilityLevel } from '../invariants/durability-level.ts';
import { EntryMemoryCheck } from '../invariants/entry-memory.ts';
import { checkHousekeeping } from '../invariants/housekeeping.ts';
import { LeadershipTransferCheck } from '../invariants/leadership-transfer.ts';
import { checkWalReleased, LogRetentionCheck } from '../invariants/log-compaction.ts';
import {
  checkCollectionSizes,
  checkRecoveryBuffersFreed,
  checkRetainedBuffers,
} from '../invariants/memory-bounds.ts';
import { DeliveryCheck } from '../invariants/message-delivery.ts';
import { BusyLoopCheck } from '../invariants/no-busy-loop.ts';
import { RejectionCheck } from '../invariants/no-false-rejections.ts';
import { checkNoOrphanFiles } from '../invariants/no-orphan-files.ts';
import { StalledWorkCheck } from '../invariants/no-stalled-work.ts';
import { checkFreed } from '../invariants/placement.ts';
import {
  checkSnapshotStatesAgree,
  SnapshotProgressCheck,
} from '../invariants/snapshot-progress.ts';
import { SyncMarkerCheck } from '../invariants/sync-marker.ts';
import { SyncSafetyCheck } from '../invariants/sync-safety.ts';
import { TurnBudgetCheck } from '../invariants/turn-budget.ts';
import { checkDirectReads } from '../protocols/direct.ts';
import { checkEtcd } from '../protocols/etcd.ts';
import { checkFeeds } from '../protocols/feeds.ts';
import { checkPlacement } from '../protocols/placement.ts';
import { checkPubSub } from '../protocols/pubsub.ts';
import { checkWaiters } from '../protocols/waiters.ts';
import { checkWatch } from '../protocols/watch.ts';
import { violate } from './violate.ts';

const COLLECTION_CHECK_TURNS = 512;
const RELEASE_CHECK_TURNS = 16;
const ORPHAN_CHECK_TURNS = 64;

export class NodeChecks {
  readonly #process: SimulatedProcess;
  readonly #disk: SyncSafetyCheck;
  readonly #files: SimulatedDisk;
  readonly #quorumContact = new QuorumContactCheck();
  readonly #delivery = new DeliveryCheck();
  readonly #backpressure = new BackpressureCheck();
  readonly #retention = new LogRetentionCheck();
  readonly #entryMemory = new EntryMemoryCheck();
  readonly #verdicts = new VerdictCheck();
  readonly #busyLoop = new BusyLoopCheck();
  readonly #budget = new TurnBudgetCheck();
  marks = new SyncMarkerCheck();
  #turns = 0;
  #hasServed = false;
  #isAskedToStop = false;

  constructor(process: SimulatedProcess, disk: SimulatedDisk) {
    this.#disk = new SyncSafetyCheck(process, disk);
    this.#files = disk;
    this.#process = process;
  }

  restarted(): void {
    this.#quorumContact.restarted();
    this.#delivery.restarted();
    this.#backpressure.restarted();
    this.#busyLoop.restarted();
    this.#budget.restarted();
    this.marks = new SyncMarkerCheck();
    this.#hasServed = false;
    this.#isAskedToStop = false;
  }

  /** The node's next turn starts with a stop request. */
  askedToStop(): void {
    this.#isAskedToStop = true;
  }

  /** Call with every input of the node, in order. */
  heard(event: NodeEvent): void {
    this.#disk.heard(event);
    this.#backpressure.heard(event);
    if (event.kind !== 'peer-frame') return;
    this.#quorumContact.heard(event.bytes);
    this.#delivery.heard(event.bytes);
  }

  /** Runs before all other checks, so that a disk failure is reported first. */
  afterTurn(node: Node): void {
    this.#disk.afterTurn(node);
    const { config, stopping, failure, phase } = node.state;
    const isHeard = stopping !== null || failure !== null;
    if (this.#isAskedToStop && !isHeard) {
      violate('liveness', `node ${config.id} ignores a stop request while ${phase}`);
    }
    this.#isAskedToStop = false;
  }

  /** Checks how the node handled the turn's inputs, and its resource bounds. */
  check(state: NodeState): void {
    this.#quorumContact.afterTurn(state);
    this.#delivery.afterTurn(state);
    this.#backpressure.afterTurn(state);
    this.#budget.afterTurn(state);
    this.#retention.afterTurn(state);
    this.#entryMemory.afterTurn(state);
    this.#verdicts.afterTurn(state);
    this.#busyLoop.afterTurn(state, this.#process.dueAt);
    if (++this.#turns % COLLECTION_CHECK_TURNS === 0) checkCollectionSizes(state);
    if (this.#turns % ORPHAN_CHECK_TURNS === 0) {
      checkNoOrphanFiles(state, this.#files.files());
      checkFreed(state, this.#files.files());
    }
    if (this.#turns % RELEASE_CHECK_TURNS === 0) checkWalReleased(state);
    if (this.#hasServed || state.phase !== 'serving') return;
    this.#hasServed = true;
    checkRecoveryBuffersFreed(state);
  }
}

export class ServingChecks {
  readonly #stalledWork = new StalledWorkCheck();
  readonly #snapshotProgress = new SnapshotProgressCheck();
  readonly #staleness = new StalenessCheck();
  readonly #rejections = new RejectionCheck();
  readonly #transfers = new LeadershipTransferCheck();

  onAdminRequest(node: NodeId, { kind }: AdminRequest): void {
    if (kind === 'transfer') this.#transfers.onTransferRequest(node);
  }

  /** `isGarbled`: the run has damaged frames. */
  afterTurn(node: NodeState, isGarbled: boolean, hasSyncedInTurn: boolean): void {
    this.#stalledWork.afterTurn(node);
    this.#snapshotProgress.afterTurn(node);
    this.#staleness.afterTurn(node);
    this.#rejections.afterTurn(node, isGarbled, hasSyncedInTurn);
    this.#transfers.afterTurn(node);
    checkSnapshotStatesAgree(node);
    checkDurabilityLevel(node);
    checkHousekeeping(node);
  }
}

/** The WAL's self-check counts all live records, so it runs rarely. */
const WAL_CHECK_TURNS = 100;
const FILES_CHECK_TURNS = 8;
/** This check visits every entry in memory. A leak persists, so rare checks find it. */
const BUFFER_CHECK_TURNS = 64;
/** SWIM has its own simulations, which check every step. */
const SWIM_CHECK_TURNS = 16;

/** Runs the self-checks of the per-node machines. `turns` counts the turns of all nodes. */
export function checkMachines(node: NodeState, turns: number): void {
  if (node.wal !== null && turns % WAL_CHECK_TURNS === 0) wal.check(node.wal);
  if (node.formation !== null) formation.check(node.formation);
  if (node.swim !== null && turns % SWIM_CHECK_TURNS === 0) swim.check(node.swim);
}

/** Runs the self-checks of the per-group machines. The cluster checks Raft whenever it steps. */
export function checkGroups(node: NodeState, turns: number): void {
  if (turns % BUFFER_CHECK_TURNS === 0) checkRetainedBuffers(node);
  if (turns % FILES_CHECK_TURNS !== 0) return;
  for (const { files, hashes: verdicts } of node.groups) {
    snapshots.check(files);
    hashes.check(verdicts);
  }
}

/** These checks visit every watcher, subscriber and waiter. */
const PROTOCOL_CHECK_TURNS = 8;

/** Runs the self-checks of the protocols in src/node. */
export function checkProtocols(node: NodeState, turns: number): void {
  checkDirectReads(node);
  if (turns % PROTOCOL_CHECK_TURNS !== 0 || node.phase !== 'serving') return;
  checkPlacement(node);
  checkFeeds(node);
  checkPubSub(node);
  checkWaiters(node);
  checkWatch(node);
  checkEtcd(node);
}
