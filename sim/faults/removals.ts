/**
 * Removes members from a group, even the leader, and later adds them back with their old disks. The
 * group must forget their earlier progress, and their outdated state must do no harm.
 *
 * When faults end, all removed members are added back, except permanently lost nodes.
 */
import type { GroupId, NodeId } from '../../src/base/units.ts';
import { allMembers, isJoint } from '../../src/core/members.ts';
import type { RaftState } from '../../src/core/raft/state.ts';
import { currentConfiguration } from '../../src/core/raft/state.ts';
import type { Member } from '../../src/core/types.ts';
import type { Cluster } from '../run/cluster.ts';
import { hasAllStores, newestLeader } from '../run/membership.ts';
import { recur } from '../run/recur.ts';
import type { Stream } from '../world/streams.ts';
import { eventKind } from '../world/trace.ts';

const REMOVAL_EVENT = eventKind('removal');
/** How long a member stays out: from before it learns of that, to after several leaders. */
const SPANS_MS = [1, 30, 500, 3_000, 8_000];
const POLL_MS = 100;
const CHANGES_PER_REMOVAL = 4;

export class Removals {
  readonly #cluster: Cluster;
  readonly #stream: Stream;
  /** When each member is added back, by `group node`. */
  readonly #backAtMs = new Map<string, number>();
  /** No more removals. */
  isOver = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#stream = cluster.world.streams.stream('removals');
  }

  /** Removes a member once per CHANGES_PER_REMOVAL membership changes. 0: never. */
  start(changeMs: number): void {
    const { scheduler } = this.#cluster.world;
    if (changeMs === 0) return;
    const meanMs = changeMs * CHANGES_PER_REMOVAL;
    recur({ scheduler, kind: REMOVAL_EVENT, stream: this.#stream, meanMs }, () => {
      if (this.isOver) return 'over';
      this.#remove(this.#stream.fork());
      return 'again';
    });
    this.#poll();
  }

  #poll(): void {
    this.#cluster.world.scheduler.after(POLL_MS * 1_000, REMOVAL_EVENT, 0, () => {
      const { groupCount } = this.#cluster.config.node.settings;
      for (let group = 0; group < groupCount; group++) this.#readmit(group as GroupId);
      this.#poll();
    });
  }

  #remove(stream: Stream): void {
    const { atlas, config, world } = this.#cluster;
    const group = stream.below(config.node.settings.groupCount) as GroupId;
    const spanMs = stream.pick(SPANS_MS);
    if (atlas.isBusy || !hasAllStores(this.#cluster)) return;
    const leader = newestLeader(this.#cluster, group)!;
    const { voters, learners } = currentConfiguration(leader);
    const gone = stream.pick(allMembers(currentConfiguration(leader)));
    const left = voters.filter(({ id }) => id !== gone.id);
    if (left.length < 2) return;
    this.#backAtMs.set(`${group} ${gone.id}`, world.elapsedMs() + spanMs);
    world.faults.count('removed', gone.id);
    const others = learners.filter(({ id }) => id !== gone.id);
    this.#ask(leader, group, { voters: left, learners: others });
  }

  #readmit(group: GroupId): void {
    const { atlas, world, stores, lost } = this.#cluster;
    const leader = newestLeader(this.#cluster, group);
    if (leader === null || (atlas.isBusy && !this.isOver)) return;
    const configuration = currentConfiguration(leader);
    const members = allMembers(configuration);
    if (isJoint(configuration) || members.length === 0) return;
    for (const { state } of this.#cluster.running()) {
      const id: NodeId = state.config.id;
      const store = stores.get(id);
      const isOut = store !== undefined && !members.some((member) => member.id === id);
      const backAtMs = this.#backAtMs.get(`${group} ${id}`);
      if (!isOut || backAtMs === undefined || lost.has(id)) continue;
      if (world.elapsedMs() < backAtMs && !this.isOver) continue;
      const { voters, learners } = configuration;
      this.#ask(leader, group, { voters: [...voters, { id, store }], learners });
      return;
    }
  }

  #ask(
    { config }: RaftState,
    group: GroupId,
    next: { readonly voters: readonly Member[]; readonly learners: readonly Member[] },
  ): void {
    this.#cluster.admin(config.self.id, { kind: 'reconfigure', group, ...next });
  }
}
