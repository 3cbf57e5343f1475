/** Creates a group: its Raft machine from the recovered log, and its store, empty or loaded. */

import { type GroupId, type LogIndex, millis, ZERO_INDEX } from '../../base/units.ts';
import { initStore, type StoreConfig } from '../../core/apply/init.ts';
import { expectChanges } from '../../core/changing-fields.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { RaftOut } from '../../core/raft/out.ts';
import { raft } from '../../core/raft/step.ts';
import { ringOf } from '../../core/router/ring.ts';
import { newSnapshotsOut } from '../../core/snapshots/out.ts';
import { defaultSnapshotsConfig, type SnapshotsState } from '../../core/snapshots/state.ts';
import { snapshots } from '../../core/snapshots/step.ts';
import { hashes } from '../../core/state-hashes/step.ts';
import type { Configuration, RecoveredGroup } from '../../core/types.ts';
import { guaranteedDurability } from '../../core/wal/queue.ts';
import { usedBytes } from '../../core/wal/state.ts';
import { findGroup } from '../common.ts';
import { type Group, isLeading, Membership, Proposals, ReadRounds, Saving } from '../group.ts';
import { ReadBatchBuilder, WriteBatchBuilder } from '../group-state/batch.ts';
import { HeldMessages } from '../group-state/held-messages.ts';
import { GroupEffects, GroupReads } from '../group-state/log-progress.ts';
import { GroupRoom } from '../group-state/room.ts';
import { readExtendsTimeouts } from '../requests/store-jobs.ts';
import { loggedBytes } from '../storage/log-limits.ts';
import { routeOf } from './create-route.ts';
import type { CreationView } from './view.ts';

/** About as many groups have their leader on one node and a follower on another. */
const WINDOWS_MAX = 4;
/** All groups may load or verify a snapshot at once. Their reads share this much memory. */
const SNAPSHOT_READS_BYTES_MAX = 16 * 1024 * 1024;
const NO_CONFIGURATION: Configuration = { voters: [], outgoing: [], learners: [] };

export function newStore(node: CreationView, group: GroupId): StoreState {
  const { regionBytes, expiredPerEntryMax, preimageBytesMax } = node.config;
  const { memory, stemmers, values } = node.ports;
  const allocate = (bytes: number): Uint8Array => memory.allocate(bytes);
  const { keyLookup } = memory;
  const config = { group, allocate, keyLookup, regionBytes, expiredPerEntryMax, preimageBytesMax };
  const audited: StoreConfig['audited'] = (id, record) => node.ports.access.audited?.(id, record);
  const store = initStore(
    { ...config, scripts: scriptServices(node, group), stemmers, audited },
    node.storeBudget,
  );
  if (values) store.slab.cold.readNow = (file, offset, into) => values.readNow(file, offset, into);
  store.moments.adopt = node.adoptRead;
  return store;
}

/** Any replica may run the scripts of an entry, and only the leader logs their lines. */
function scriptServices(node: CreationView, id: GroupId): StoreConfig['scripts'] {
  const { scripts } = node.ports;
  const isOwn = (isLogged: boolean): boolean => {
    const group = findGroup(node, id);
    return !isLogged || (group !== null && isLeading(group));
  };
  return {
    engine: scripts.engine,
    ringOf,
    ran(args, work, isLogged, hasPaused) {
      const isLong = node.scriptCosts.ran(args, work, node.now) || hasPaused;
      if (isLong && (isLogged || readExtendsTimeouts(node, id))) node.requestTimeout.noteLongWork();
      if (node.crossings.isOn) node.crossings.endScript(args, isOwn(isLogged));
    },
    log(level, line, isLogged) {
      if (isOwn(isLogged)) scripts.log(level, line);
    },
    observer: node.crossings,
    effects: node.effects.entry,
  };
}

/** Starts to open a group's snapshot files. `mark`: the index of the WAL's newest snapshot mark. */
export function openFiles(node: CreationView, group: GroupId, mark: LogIndex): SnapshotsState {
  const groups = Math.max(1, node.routes.length, node.recovery?.groups.length ?? 0);
  const shareBytes = Math.floor(SNAPSHOT_READS_BYTES_MAX / groups);
  const files = snapshots.init({
    ...defaultSnapshotsConfig(group),
    ...node.config.snapshotSizes,
    readBytesMax: Math.min(node.config.snapshotSizes.readBytesMax, shareBytes),
  });
  const out = newSnapshotsOut();
  snapshots.step(files, { kind: 'open', mark }, node.now, out);
  node.diskRouter.submit('snapshots', group, out.submissions);
  return files;
}

/** Returns the group, and creates an empty one if it does not exist yet. */
export function ensureGroup(node: CreationView, id: GroupId): Group {
  const known = findGroup(node, id);
  if (known !== null) return known;
  return addGroup(node, {
    recovered: {
      group: id,
      hardState: { term: 0 as never, votedFor: null },
      snapshotIndex: 0 as never,
      snapshotTerm: 0 as never,
      entries: [],
    },
    storeState: newStore(node, id),
    files: openFiles(node, id, ZERO_INDEX),
  });
}

/** Adds a recovered group. Its store holds the state at the snapshot's index. */
export function addGroup(
  node: CreationView,
  parts: {
    readonly recovered: RecoveredGroup;
    readonly storeState: StoreState;
    readonly files: SnapshotsState;
  },
): Group {
  const { recovered, storeState, files } = parts;
  const { config } = node;
  const word = (): number => node.ports.entropy.word();
  // The groups with keys divide these limits among them.
  const shares = Math.max(1, node.routes.length - 1);
  const state = raft.init({
    group: recovered.group,
    self: node.self!,
    electionTimeoutMs: config.electionTimeoutMs,
    heartbeatMs: config.heartbeatMs,
    appendBytesMax: config.appendBytesMax,
    appendEntriesMax: config.appendEntriesMax,
    inflightBytesMax: Math.ceil(config.inflightBytesMax / Math.min(shares, WINDOWS_MAX)),
    inflightEntriesMax: config.inflightEntriesMax,
    uncommittedBytesMax: config.uncommittedBytesMax,
    readsMax: config.readsMax,
    trailingEntries: config.trailingEntries,
    trailingBytesMax: Math.floor(config.trailingBytesMax / shares),
    clockSkewMsMax: config.clockSkewMsMax,
    readLeaseMs: config.readLeaseMs,
    startedAt: node.now,
    seed: [word(), word(), word(), word()],
    hardState: recovered.hardState,
    snapshotIndex: recovered.snapshotIndex,
    snapshotTerm: recovered.snapshotTerm,
    snapshotStamp: storeState.logTime,
    configuration: storeState.configuration ?? NO_CONFIGURATION,
    entries: recovered.entries,
    outline: recovered.outline,
    durability: guaranteedDurability(node.wal!),
  });
  node.observer?.began(state);
  const route = routeOf(node, recovered.group);
  const group = newGroup({
    route,
    raft: state,
    store: storeState,
    files,
    hashes: hashes.init({ self: node.self!, askMs: config.hashMs }),
  });
  expectChanges(state, 'baseStamp');
  for (const part of [state.log, storeState, files, group, group.saving]) expectChanges(part);
  expectChanges(node.wal!);
  // The existing log counts as written since the last snapshot.
  group.saving.logBytesAtStart = loggedBytes(node) - usedBytes(node.wal!);
  route.replica = group;
  node.awake.push(group);
  node.groups.push(group);
  node.groups.sort((left, right) => left.id - right.id);
  return group;
}

function newGroup(parts: Pick<Group, 'route' | 'raft' | 'store' | 'files' | 'hashes'>): Group {
  const { route, raft, store, files, hashes } = parts;
  return {
    id: raft.config.group,
    raft,
    raftOut: new RaftOut(),
    store,
    files,
    hashes,
    applyThrough: raft.appliedIndex,
    prefetchedIndex: 0,
    damageOf: null,
    logReads: new GroupReads(),
    effects: new GroupEffects(),
    sleep: null,
    rebuild: null,
    drain: null,
    hasNoVictim: false,
    freshness: {
      currentAt: null,
      awaited: null,
      goal: { index: ZERO_INDEX, since: null },
      leaderCommitIndex: ZERO_INDEX,
    },
    logClock: { term: 0, offset: 0, reading: null, checkAt: millis(0) },
    batch: {
      writes: new WriteBatchBuilder(),
      reads: new ReadBatchBuilder(),
      staleReads: new ReadBatchBuilder(),
      confirmedReads: new ReadBatchBuilder(),
    },
    proposals: new Proposals(),
    room: new GroupRoom(),
    readRounds: new ReadRounds(),
    route,
    routing: route.routing,
    unsynced: { held: new HeldMessages(), turnTicket: 0, tickets: [], marks: [] },
    saving: new Saving(),
    counters: { reads: 0, writes: 0 },
    install: { targets: [], incoming: null, lastIndex: ZERO_INDEX },
    membership: new Membership(),
  };
}
