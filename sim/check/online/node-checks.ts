/** Runs the invariants of a single node (../invariants) and the self-checks of its machines. */

import type { NodeId } from '../../../src/base/units.ts';
import { formation } from '../../../src/core/formation/step.ts';
import { hashes } from '../../../src/core/hashes/step.ts';
import { snapshots } from '../../../src/core/snapshots/step.ts';
import { swim } from '../../../src/core/swim/step.ts';
import { wal } from '../../../src/core/wal/step.ts';
import type { AdminRequest, NodeEvent } from '../../../src/node/contract.ts';
import type { Node } from '../../../src/node/node.ts';
import type { NodeState } from '../../../src/node/state.ts';
import type { SimulatedDisk } from '../../world/disk.ts';
import type { SimulatedProcess } from '../../world/process.ts';
import { HeededCheck } from '../invariants/backpressure-release.ts';
import { FreshCheck } from '../invariants/bounded-staleness.ts';
import { OfficeCheck } from '../invariants/check-quorum.ts';
import { VerdictCheck } from '../invariants/divergence-detection.ts';
import { checkPromised } from '../invariants/durability-level.ts';
import { HandedCheck } from '../invariants/leadership-transfer.ts';
import { checkLetGo, ShortCheck } from '../invariants/log-compaction.ts';
import { checkPiles, checkRecovered, checkViews } from '../invariants/memory-bounds.ts';
import { HeardCheck } from '../invariants/message-delivery.ts';
import { BusyLoopCheck } from '../invariants/no-busy-loop.ts';
import { PretextCheck } from '../invariants/no-false-rejections.ts';
import { checkLitter } from '../invariants/no-orphan-files.ts';
import { PromptCheck } from '../invariants/no-stalled-work.ts';
import { BegunCheck, checkAgreeing } from '../invariants/snapshot-progress.ts';
import { MarkCheck } from '../invariants/sync-marker.ts';
import { DiskLife } from '../invariants/sync-safety.ts';
import { violate } from './violate.ts';

const PILES_CHECK_TURNS = 512;
const HOLDINGS_CHECK_TURNS = 16;
const LITTER_CHECK_TURNS = 64;

export class NodeChecks {
  readonly #process: SimulatedProcess;
  readonly #disk: DiskLife;
  readonly #files: SimulatedDisk;
  readonly #office = new OfficeCheck();
  readonly #heard = new HeardCheck();
  readonly #heeded = new HeededCheck();
  readonly #short = new ShortCheck();
  readonly #verdicts = new VerdictCheck();
  readonly #busyLoop = new BusyLoopCheck();
  marks = new MarkCheck();
  #turns = 0;
  #hasServed = false;
  #isAskedToStop = false;

  constructor(process: SimulatedProcess, disk: SimulatedDisk) {
    this.#disk = new DiskLife(process, disk);
    this.#files = disk;
    this.#process = process;
  }

  restarted(): void {
    this.#office.restarted();
    this.#heard.restarted();
    this.#heeded.restarted();
    this.#busyLoop.restarted();
    this.marks = new MarkCheck();
    this.#hasServed = false;
    this.#isAskedToStop = false;
  }

  /** The node's next turn begins with that. */
  askedToStop(): void {
    this.#isAskedToStop = true;
  }

  /** To be told all that enters the node, in order. */
  heard(event: NodeEvent): void {
    this.#disk.heard(event);
    this.#heeded.heard(event);
    if (event.kind !== 'peer-frame') return;
    this.#office.heard(event.bytes);
    this.#heard.heard(event.bytes);
  }

  /** First of all: a node whose disk failed is to be judged by nothing else. */
  afterTurn(node: Node): void {
    this.#disk.afterTurn(node);
    const { config, stopping, failure, phase } = node.state;
    const isHeard = stopping !== null || failure !== null;
    if (this.#isAskedToStop && !isHeard) {
      violate('liveness', `node ${config.id} is asked to stop while ${phase}, and does not`);
    }
    this.#isAskedToStop = false;
  }

  /** What it has heard, and what came of it. */
  check(state: NodeState): void {
    this.#office.afterTurn(state);
    this.#heard.afterTurn(state);
    this.#heeded.afterTurn(state);
    this.#short.afterTurn(state);
    this.#verdicts.afterTurn(state);
    this.#busyLoop.afterTurn(state, this.#process.dueAt);
    if (++this.#turns % PILES_CHECK_TURNS === 0) checkPiles(state);
    if (this.#turns % LITTER_CHECK_TURNS === 0) checkLitter(state, this.#files.files());
    if (this.#turns % HOLDINGS_CHECK_TURNS === 0) checkLetGo(state);
    if (this.#hasServed || state.phase !== 'serving') return;
    this.#hasServed = true;
    checkRecovered(state);
  }
}

export class ServingChecks {
  readonly #prompt = new PromptCheck();
  readonly #begun = new BegunCheck();
  readonly #fresh = new FreshCheck();
  readonly #pretexts = new PretextCheck();
  readonly #handed = new HandedCheck();

  /** An operator asks the node for something. */
  onAdminRequest(node: NodeId, { kind }: AdminRequest): void {
    if (kind === 'transfer') this.#handed.told(node);
  }

  /** `isGarbled`: frames come damaged. */
  afterTurn(node: NodeState, isGarbled: boolean): void {
    this.#prompt.afterTurn(node);
    this.#begun.afterTurn(node);
    this.#fresh.afterTurn(node);
    this.#pretexts.afterTurn(node, isGarbled);
    this.#handed.afterTurn(node);
    checkAgreeing(node);
    checkPromised(node);
  }
}

/** The log's own check counts everything that lives: now and then will do. */
const WAL_CHECK_TURNS = 100;
const FILES_CHECK_TURNS = 8;
/** Looks at every entry in memory; what is kept in vain stays. */
const VIEWS_CHECK_TURNS = 64;
/** SWIM has worlds of its own, in which every step is checked. */
const SWIM_CHECK_TURNS = 16;

/** Those that a node has one of. */
export function checkMachines(node: NodeState, turns: number): void {
  if (node.wal !== null && turns % WAL_CHECK_TURNS === 0) wal.check(node.wal);
  if (node.formation !== null) formation.check(node.formation);
  if (node.swim !== null && turns % SWIM_CHECK_TURNS === 0) swim.check(node.swim);
}

/** Those of its groups. */
export function checkGroups(node: NodeState, turns: number): void {
  if (turns % VIEWS_CHECK_TURNS === 0) checkViews(node);
  if (turns % FILES_CHECK_TURNS !== 0) return;
  for (const { files, hashes: verdicts } of node.groups) {
    snapshots.check(files);
    hashes.check(verdicts);
  }
}
