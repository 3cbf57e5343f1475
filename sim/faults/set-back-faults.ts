/**
 * Copies a node's disk, and later puts the disk back to that copy.
 *
 *   copy ─▶ the run goes on ─▶ power off ─▶ wait for the others ─▶ put back ─▶ start
 *
 * A store that is set back acts as a member until a peer tells it, and a peer that has restarted
 * cannot. So the fault keeps to the conditions under which the cluster's promises hold anyway:
 *
 * 1. When the copy is made and when the power fails, the cluster could lose a disk (fault-atlas.ts).
 * 2. The node stays down until nothing depends on what it will forget. Every other replica that takes
 *    it for a voter must have applied the log of a leader whose term is at least the node's.
 *
 * If that takes too long, the node starts with its own disk.
 */
import type { NodeId } from '../../src/base/units.ts';
import { isVoter } from '../../src/core/members.ts';
import { lastIndex } from '../../src/core/raft/log.ts';
import { findGroup } from '../../src/node/common.ts';
import type { NodeState } from '../../src/node/state.ts';
import type { Cluster } from '../run/cluster.ts';
import { newestLeader } from '../run/membership.ts';
import type { Stream } from '../world/streams.ts';
import { eventKind } from '../world/trace.ts';
import type { NodeCopy } from './set-backs.ts';

const SET_BACK_EVENT = eventKind('set-back');
const POLL_US = 30_000;
const POLLS_MAX = 200;
/** The shortest ages are below the interval at which nodes report their positions. */
const AGES_US = [30_000, 300_000, 2_000_000, 8_000_000];

export class SetBackFaults {
  readonly #cluster: Cluster;
  readonly #isOver: () => boolean;

  constructor(cluster: Cluster, isOver: () => boolean) {
    this.#cluster = cluster;
    this.#isOver = isOver;
  }

  inject(node: NodeId, stream: Stream): void {
    const cluster = this.#cluster;
    this.#poll(() => {
      if (!cluster.atlas.mayLose(node, true)) return false;
      const copy = cluster.copy(node, stream.pick(['synced', 'visible'] as const));
      const ageUs = stream.between(1, stream.pick(AGES_US));
      this.#after(ageUs, () => this.#poll(() => this.#powerOff(copy, stream)));
      return true;
    });
  }

  /** False: try again later. */
  #powerOff(copy: NodeCopy, stream: Stream): boolean {
    const cluster = this.#cluster;
    const { id, store } = copy.member;
    if (cluster.stores.get(id) !== store) return true;
    if (cluster.atlas.claim(id, true) === 0) return false;
    const process = cluster.world.process(id);
    const isIndependent = this.#independenceFrom(cluster.node(id)!.state);
    const incarnation = process.incarnation();
    process.crash('power');
    const start = (): void => process.start();
    this.#poll(() => {
      // Another fault may have started the node.
      if (process.incarnation() !== incarnation) return true;
      if (!isIndependent()) return false;
      cluster.putBack(copy);
      this.#after(stream.between(1, 500_000), start);
      return true;
    }, start);
    return true;
  }

  /** Returns the test of rule 2. `last` is the node's state when its power failed. */
  #independenceFrom(last: NodeState): () => boolean {
    const cluster = this.#cluster;
    const ends = new Map<number, number>();
    const isHeld = ({ id: group, replica }: NodeState['routes'][number]): boolean => {
      if (!ends.has(group)) {
        const leader = newestLeader(cluster, group);
        if (leader === null || leader.currentTerm < (replica?.raft.currentTerm ?? 0)) return false;
        ends.set(group, lastIndex(leader.log));
      }
      return cluster.running().every(({ state }) => {
        const raft = findGroup(state, group)?.raft;
        if (raft === undefined || raft.appliedIndex >= ends.get(group)!) return true;
        return !raft.configurations.some((it) => isVoter(it.configuration, last.self!));
      });
    };
    return () => {
      const serving = cluster.running().filter(({ state }) => state.phase === 'serving');
      return serving.length === cluster.config.nodes - 1 && last.routes.every(isHeld);
    };
  }

  /** Calls `attempt` until it returns true, or else `giveUp`. */
  #poll(attempt: () => boolean, giveUp = (): void => {}, pollsLeft = POLLS_MAX): void {
    if (attempt()) return;
    if (pollsLeft === 0) giveUp();
    else this.#after(POLL_US, () => this.#poll(attempt, giveUp, pollsLeft - 1));
  }

  #after(delayUs: number, act: () => void): void {
    this.#cluster.world.scheduler.after(delayUs, SET_BACK_EVENT, 0, () => {
      if (!this.#isOver()) act();
    });
  }
}
