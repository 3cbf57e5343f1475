/**
 * The fault atlas decides which bytes of which disk may be damaged, so that no quorum loses its
 * last good copy of anything.
 *
 * 1. One store at a time is the victim, and only while all others are intact, up, and voters in
 *    every group. Damage counts as loss, so this is the rule for losing a whole disk.
 * 2. A store stays the victim until it has restarted (only that reads the whole disk), is repaired
 *    and serves. Until then no other disk is lost and no member loses its vote.
 * 3. Log damage must lie before a later durable header. Damage at the end of a log looks like a
 *    torn tail (docs/internals/formats/wal.md).
 * 4. A snapshot's temporary file is not yet a copy of anything. Writes to it may be misdirected at
 *    any time, on any disk.
 */
import type { NodeId } from '../../src/base/units.ts';
import type { Position } from '../../src/core/wal/flush.ts';
import { comparePositions } from '../../src/core/wal/flush.ts';
import { sequenceOf } from '../../src/core/wal/state.ts';
import type { NodeState } from '../../src/node/state.ts';
import type { Cluster } from '../run/cluster.ts';
import { isWanted, mayWipe } from '../run/membership.ts';
import type { DamageSite } from '../world/disk-effects.ts';

/** Where an operator changes the members, not every node votes. */
const VOTERS_MIN = 3;

const TEMPORARY_FILE = /^snapshot-.*\.tmp$/;

export class Atlas {
  readonly #cluster: Cluster;
  #victim: NodeId | null = null;
  #incarnation = 0;
  #claims = 0;
  /** Under this claim three voters are enough, and the other nodes may be learners. */
  #allowsLearners = false;
  /** The victim's log may be damaged before this position. */
  #confirmed: Position | null = null;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Whether a store may hold unrepaired damage. */
  get isBusy(): boolean {
    if (this.#victim !== null && this.#isHealed(this.#victim)) this.#victim = null;
    return this.#victim !== null;
  }

  /** Whether the node's disk may hold damage. */
  mayHoldDamage(node: NodeId): boolean {
    return this.isBusy && this.#victim === node;
  }

  /** Whether the cluster could do without the node's disk now. */
  mayLose(node: NodeId, allowsLearners: boolean): boolean {
    return !this.isBusy && this.#isSound(allowsLearners) && isWanted(this.#cluster, node);
  }

  /**
   * Makes `node` the victim if that is safe. Returns the claim's number, or 0. A claim expires if
   * the victim restarts before the damage is done.
   */
  claim(node: NodeId, allowsLearners = false): number {
    if (!this.mayLose(node, allowsLearners)) return 0;
    this.#allowsLearners = allowsLearners;
    this.#victim = node;
    this.#incarnation = this.#incarnationOf(node);
    this.#confirmed = null;
    return ++this.#claims;
  }

  /** Ends a claim under which nothing was damaged. */
  release(claim: number): void {
    if (claim === this.#claims) this.#victim = null;
  }

  /** Allows damage to the victim's log up to `through`. False: the claim is no longer safe. */
  open(claim: number, through: Position | null): boolean {
    if (claim !== this.#claims || this.#victim === null || !this.#isSound()) return false;
    this.#confirmed = through;
    return this.#incarnation === this.#incarnationOf(this.#victim);
  }

  mayDamage({ node, kind, file, offset, length }: DamageSite): boolean {
    if (kind === 'misdirected-write') return TEMPORARY_FILE.test(file);
    if (node !== this.#victim) return false;
    const sequence = sequenceOf(file);
    if (sequence === 0) return file.endsWith('.snapshot');
    const end = { sequence, offset: offset + length };
    return this.#confirmed !== null && comparePositions(end, this.#confirmed) <= 0;
  }

  #incarnationOf(node: NodeId): number {
    return this.#cluster.world.process(node).incarnation();
  }

  #isHealed(node: NodeId): boolean {
    const isStarted = this.#incarnationOf(node) !== this.#incarnation;
    if (!isStarted || this.#cluster.setBacks.isOpen(node)) return false;
    return !this.#countsOnDamage(node) && this.#isSound();
  }

  /** The log depends on a damaged snapshot until the mark of its replacement is durable. */
  #countsOnDamage(node: NodeId): boolean {
    const groups = this.#cluster.node(node)?.state.groups ?? [];
    return groups.some(({ files }) => files.files.some(({ status }) => status === 'damaged'));
  }

  /** Every node serves, has its state, and votes in every group. */
  #isSound(allowsLearners = this.#allowsLearners): boolean {
    const isServing = ({ phase, groups }: NodeState): boolean =>
      phase === 'serving' && groups.every(({ rebuild }) => rebuild === null);
    const cluster = this.#cluster;
    const { founders, nodes } = cluster.config;
    const votersMin = founders === null && !allowsLearners ? nodes : VOTERS_MIN;
    return cluster.running().every(({ state }) => isServing(state)) && mayWipe(cluster, votersMin);
  }
}
