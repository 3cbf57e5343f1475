/**
 * The probes of a cluster run. They observe every turn, crash and client response, and change
 * nothing. See catalogue.ts.
 */
import { isJoint } from '../../../src/core/members.ts';
import { currentConfiguration } from '../../../src/core/raft/state.ts';
import type { Configuration } from '../../../src/core/types.ts';
import { type Group, isLeading } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import type { ClusterProbe } from './catalogue.ts';
import { ClientProbes, type Leadership } from './clients.ts';
import { DirectReadProbes } from './direct-reads.ts';
import { type GroupSeen, newGroupSeen, observeGroup, type ProbeContext } from './groups.ts';
import { ProbeLedger } from './ledger.ts';
import {
  type NodeSeen,
  newNodeSeen,
  observeNode,
  observeRecovery,
  type Unsynced,
  unsyncedOf,
} from './nodes.ts';

export interface ProbedCluster {
  readonly states: () => readonly NodeState[];
  readonly isCut: (left: number, right: number) => boolean;
}

/** One group, across all nodes. */
interface GroupRecord {
  configuration: Configuration | null;
  /** The target of the leadership transfer, or 0. */
  transferTarget: number;
  leadership: Leadership;
}

/** One node, across all its process runs. */
interface NodeRecord {
  seen: NodeSeen;
  readonly groups: GroupSeen[];
  unsynced: Unsynced[];
}

/** Faults that the world itself counts. */
const FAULTS: readonly (readonly [ClusterProbe, string])[] = [
  ['fsync-eio', 'disk-sync-error'],
  ['enospc', 'disk-full'],
  ['disk-failure-stop', 'stopped-DISK_FAILED'],
  ['store-set-back', 'stopped-STORE_SET_BACK'],
  ['append-repeated', 'net-duplicate'],
];

export class ClusterProbes {
  readonly #ledger = new ProbeLedger();
  readonly #cluster: ProbedCluster;
  readonly #context: ProbeContext;
  /** By node id. */
  readonly #nodeRecords: (NodeRecord | undefined)[] = [];
  readonly #groupRecords = new Map<number, GroupRecord>();
  readonly clients: ClientProbes;
  readonly directReads = new DirectReadProbes(this.#ledger);

  constructor(cluster: ProbedCluster, groupCount: number) {
    this.#cluster = cluster;
    this.clients = new ClientProbes(
      this.#ledger,
      groupCount,
      (group) => this.#groupRecord(group).leadership,
    );
    this.#context = {
      probes: this.#ledger,
      isCut: cluster.isCut,
      becameLeader: (group) => this.#becameLeader(group),
      sentTimeoutNow: ({ id }, target) => {
        this.#groupRecord(id).transferTarget = target;
      },
      restored: (group) => this.#restored(group),
      settled: (group) => this.#settled(group),
    };
  }

  afterTurn(state: NodeState): void {
    const nodeRecord = this.#nodeRecord(state);
    observeNode(state, nodeRecord.seen, this.#ledger);
    const { groups } = state;
    for (let at = 0; at < groups.length; at++) {
      const group = groups[at]!;
      const seen = nodeRecord.groups[at];
      if (seen?.raft === group.raft) observeGroup(group, seen, this.#context);
      else this.#begin(group, nodeRecord, at);
    }
  }

  /** Called just before the node with this state crashes. */
  crashed(state: NodeState): void {
    const nodeRecord = this.#nodeRecord(state);
    nodeRecord.unsynced = unsyncedOf(state, this.#ledger);
    this.#ledger.sometimes('read-under-lease', state.counters.leaseReads > 0);
    this.#ledger.sometimes('read-at-follower', state.counters.followerReads > 0);
    const others = this.#cluster.states().filter((other) => other !== state);
    this.#ledger.sometimes('whole-cluster-down', others.length === 0);
  }

  /** Records a probe that only the caller can detect. */
  sometimes(name: ClusterProbe, condition: boolean): void {
    this.#ledger.sometimes(name, condition);
  }

  /** Hits by name. `faults` holds the world's fault counts. */
  summary(faults: Readonly<Record<string, number>>): Record<string, number> {
    for (const [probe, fault] of FAULTS) this.#ledger.sometimes(probe, (faults[fault] ?? 0) > 0);
    return this.#ledger.summary();
  }

  /** Observes a group for the first time in this process run. */
  #begin(group: Group, nodeRecord: NodeRecord, at: number): void {
    nodeRecord.groups[at] = newGroupSeen(group);
    if (group.raft.snapshotIndex > 0) this.#restored(group);
    const unsynced = nodeRecord.unsynced.find(({ group: id }) => id === group.id);
    if (unsynced === undefined) return;
    observeRecovery(group, unsynced, this.#ledger);
    nodeRecord.unsynced = nodeRecord.unsynced.filter((other) => other !== unsynced);
  }

  /** Records that the store was restored, so its cached results come from a snapshot. */
  #restored({ id, raft, store }: Group): void {
    this.#groupRecord(id).leadership.restored.set(raft.config.self.id, store.revision);
  }

  #becameLeader(group: Group): void {
    const { id, raft, store } = group;
    const groupRecord = this.#groupRecord(id);
    const probes = this.#ledger;
    const self = raft.config.self.id;
    const nodes = this.#cluster.states();
    probes.sometimes('transfer-done', groupRecord.transferTarget === self);
    groupRecord.transferTarget = 0;
    groupRecord.leadership.leader = self;
    groupRecord.leadership.revision = store.revision;
    for (const { groups } of nodes) {
      for (const other of groups) {
        if (other.id !== id) continue;
        probes.sometimes('two-leaders-at-once', other !== group && isLeading(other));
        const isInstalling = other.install.incoming !== null || other.files.receiving !== null;
        probes.sometimes('election-during-install', isInstalling);
      }
    }
    const isElsewhere = ({ groups, config }: NodeState): boolean =>
      config.id !== self && groups.some((other) => other.id !== id && isLeading(other));
    probes.sometimes('groups-led-apart', nodes.some(isElsewhere));
  }

  /** Compares a newly committed configuration with the previous one. */
  #settled({ id, raft }: Group): void {
    const configuration = currentConfiguration(raft);
    const groupRecord = this.#groupRecord(id);
    const before = groupRecord.configuration;
    if (isJoint(configuration) || raft.leading === null || before === configuration) return;
    groupRecord.configuration = configuration;
    if (before === null) return;
    for (const voter of configuration.voters) {
      const held = before.voters.find((other) => other.id === voter.id);
      const wasLearner = before.learners.some(({ store }) => store === voter.store);
      this.#ledger.sometimes('learner-promoted', held === undefined && wasLearner);
      this.#ledger.sometimes('store-replaced', held !== undefined && held.store !== voter.store);
    }
  }

  #nodeRecord(state: NodeState): NodeRecord {
    const { id } = state.config;
    this.#nodeRecords[id] ??= { seen: newNodeSeen(state), groups: [], unsynced: [] };
    const nodeRecord = this.#nodeRecords[id];
    if (nodeRecord.seen.state !== state) nodeRecord.seen = newNodeSeen(state);
    return nodeRecord;
  }

  #groupRecord(id: number): GroupRecord {
    let groupRecord = this.#groupRecords.get(id);
    if (groupRecord === undefined) {
      const leadership = { leader: 0, revision: 0, restored: new Map() };
      groupRecord = { configuration: null, transferTarget: 0, leadership };
      this.#groupRecords.set(id, groupRecord);
    }
    return groupRecord;
  }
}
