/** Bugs of other systems, put back by somebody who had not seen the checks: logs, snapshots, tables. */
import { type MutantRow, newMutant } from './mutant.ts';

const WRITER = 'src/core/wal/writer.ts';
const JUDGEMENT = 'src/core/wal/judgement.ts';
const LEDGER = 'src/core/wal/ledger.ts';
const NODE_SNAPSHOTS = 'src/node/snapshots.ts';
const LOG_ROOM = 'src/node/log-room.ts';

const rows: readonly MutantRow[] = [
  // RocksDB #12489, #12622: a newer WAL is synced and an older one is not; recovery meets a hole.
  // https://github.com/facebook/rocksdb/pull/12489
  {
    id: 'F201',
    tier: 2,
    violates: ['DUR', 'AVAIL', 'LIVE'],
    note: 'without durability a log goes on in the next file, and the end of the last one is never synced',
    edits: [
      {
        file: WRITER,
        find: '  if (unsynced === null || unsynced === tail) return true;\n',
        replace: '  if (unsynced === null || unsynced === tail || !isSynced) return true;\n',
      },
    ],
  },
  // Redis #13793: the offset that counts as synced moves on although nothing was synced.
  // https://github.com/redis/redis/pull/13793
  {
    id: 'F202',
    tier: 2,
    violates: ['DUR', 'LC'],
    note: 'when durability is switched on, what was written before counts as synced at once',
    edits: [
      {
        file: 'src/core/wal/queue.ts',
        find: "if (state.durability === 'unsafe') state.unsafeEnd = state.end;",
        replace: "if (state.durability === 'unsafe') state.unsafeEnd = state.durableEnd;",
      },
    ],
  },
  // RocksDB #9766: recovery deletes a WAL on the word of a record that power failure has half lost.
  // https://github.com/facebook/rocksdb/pull/9766
  {
    id: 'F203',
    tier: 2,
    violates: ['DUR', 'AVAIL', 'ES'],
    note: 'recovery lets files go on the word of the last header, which may itself be torn',
    edits: [
      {
        file: JUDGEMENT,
        find: 'if (liveFrom === 0 || header.firstLive < liveFrom) liveFrom = header.firstLive;',
        replace: 'if (header.firstLive > liveFrom) liveFrom = header.firstLive;',
      },
    ],
  },
  // RocksDB #12488: records that were overwritten with zeros are taken for room that was never used.
  // https://github.com/facebook/rocksdb/issues/12488
  {
    id: 'F204',
    tier: 2,
    violates: ['ES', 'DUR', 'AVAIL'],
    also: ['monotonic', 'index-order'],
    note: 'where nothing is left of a lost flush, a vote perhaps, nothing counts as lost',
    edits: [
      {
        file: JUDGEMENT,
        find: 'const lostCount = recovery.ordinal < 0 ? 1 : ordinal - recovery.ordinal - foundCount;',
        replace:
          'const known = recovery.ordinal < 0 ? 1 : ordinal - recovery.ordinal - foundCount;\n  const lostCount = foundCount > 0 ? known : 0;',
      },
    ],
  },
  // TiKV raft-engine #142: a tombstone is rewritten behind newer entries, and takes them away.
  // https://github.com/tikv/raft-engine/issues/142
  {
    id: 'F205',
    tier: 2,
    violates: ['DUR', 'AVAIL'],
    also: ['index-order'],
    note: "a snapshot's mark that is copied forward ends the log anew where it ended when it was copied",
    edits: [{ file: LEDGER, find: '  if (logged.copied) return true;\n', replace: '' }],
  },
  // TigerBeetle #354: several replicas find damage in their logs, and none is healthy enough to help.
  // https://github.com/tigerbeetle/tigerbeetle/pull/354
  {
    id: 'F206',
    tier: 2,
    violates: ['LIVE', 'AVAIL'],
    also: ['durable-quorum'],
    note: 'whoever is damaged itself gives nobody the entries that it still has',
    edits: [
      {
        file: 'src/core/wal/repair.ts',
        find: 'if (state.recovery !== null || entry === undefined',
        replace: "if (state.phase !== 'ready' || entry === undefined",
      },
    ],
  },
  // RocketMQ #9705: a small file of settings is there after the restart, and gone after the power cut.
  // https://github.com/apache/rocketmq/pull/9706
  {
    id: 'F207',
    tier: 2,
    violates: ['ES', 'DUR', 'AVAIL', 'LIVE'],
    note: 'an identity that a dead process left in the cache counts without being synced',
    edits: [
      {
        file: 'src/core/identity/opening.ts',
        find: "    state.plan.push({ kind: 'sync', file: IDENTITY_FILE }, { kind: 'sync-directory' });\n",
        replace: '',
      },
    ],
  },
  // TiKV #10813: one corrupted snapshot keeps the collector from all files behind it.
  // https://github.com/tikv/tikv/issues/10813
  {
    id: 'F208',
    tier: 2,
    violates: ['AVAIL', 'LIVE'],
    also: ['memory-bound', 'queue-bound'],
    note: 'an old snapshot that is damaged keeps all newer ones from ever being removed',
    edits: [
      {
        file: 'src/core/snapshots/files.ts',
        find: '  for (const file of old) if (!isBeingRead(state, file)) dropFile(state, out, file);\n',
        replace: `  for (const file of old) {
    if (file.standing === 'damaged') return;
    if (!isBeingRead(state, file)) dropFile(state, out, file);
  }
`,
      },
    ],
  },
  // NuRaft (ClickHouse) #118, CorfuDB #4119: a transfer that waits for its disk is begun again, for ever.
  // https://github.com/ClickHouse/NuRaft/pull/118
  {
    id: 'F209',
    tier: 2,
    violates: ['LIVE', 'AVAIL'],
    note: 'a chunk that a slow disk is still reading is thrown away when it is time to send again',
    edits: [
      {
        file: 'src/core/snapshots/send.ts',
        find: '  if (transfer.isReading) return;\n',
        replace: '',
      },
    ],
  },
  // Redis #4697, #11534: writes overflow the buffer of a full sync, which begins again the same way.
  // https://github.com/redis/redis/issues/4697
  {
    id: 'F210',
    tier: 2,
    violates: ['LIVE', 'AVAIL'],
    also: ['memory-bound', 'queue-bound'],
    note: 'a snapshot that was given up because too much changed is tried again exactly as before',
    edits: [
      {
        file: NODE_SNAPSHOTS,
        find: '  group.sliceFactor = Math.min(group.sliceFactor * 2, SLICE_FACTOR_MAX);\n',
        replace: '',
      },
    ],
  },
  // hashicorp/raft #522: a leader that cannot read its snapshot leads on, and nobody ever catches up.
  // https://github.com/hashicorp/raft/issues/522
  {
    id: 'F211',
    tier: 2,
    violates: ['LIVE', 'AVAIL'],
    note: 'a leader whose only snapshot reads wrong takes no new one, and whoever lags waits',
    edits: [
      {
        file: NODE_SNAPSHOTS,
        find: '  if (damaged > 0) group.isSnapshotDamaged = true;\n',
        replace: '',
      },
    ],
  },
  // TiKV #11746: the files of a cancelled snapshot go, though the state on disk still names them.
  // https://github.com/tikv/tikv/issues/11746
  {
    id: 'F212',
    tier: 2,
    violates: ['DUR', 'LIVE', 'AVAIL'],
    note: 'a received snapshot that is not wanted is removed, though it has replaced our own of that name',
    edits: [
      {
        file: 'src/core/snapshots/receive.ts',
        find: `    if (file.isReplacement) file.standing = 'found';
    else dropFile(state, out, file);
`,
        replace: '    dropFile(state, out, file);\n',
      },
    ],
  },
  // Redpanda #22670, and Kafka's expiry of producer ids: the state of an idle producer is dropped, and
  // with it all that told a late batch from a new one (same class).
  // https://github.com/redpanda-data/redpanda/issues/22670
  {
    id: 'F213',
    tier: 2,
    violates: ['LIN', 'DUR'],
    note: 'a batch that was long on its way is executed again, for its sender has begun another stream meanwhile',
    edits: [
      {
        file: 'src/node/served.ts',
        find: `    if (nonce < stream.nonce) return null;
    if (nonce > stream.nonce) beginAnew(stream, nonce);
`,
        replace: '    if (nonce !== stream.nonce) beginAnew(stream, nonce);\n',
      },
    ],
  },
  // librdkafka #4953: one batch in flight fails, and those sent behind it are kept.
  // https://github.com/confluentinc/librdkafka/issues/4953
  {
    id: 'F214',
    tier: 2,
    violates: ['LIN'],
    also: ['program-order'],
    note: 'what was sent behind a request of unknown outcome goes on as if nothing had happened',
    edits: [
      {
        file: 'src/node/connections.ts',
        find: 'for (let slot = from; slot < slots.tail; slot++) {',
        replace: 'for (let slot = from; slot <= from; slot++) {',
      },
    ],
  },
  // ArcadeDB #5345, RocksDB #662: who writes little never reaches the threshold, and the log only grows.
  // https://github.com/ArcadeData/arcadedb/issues/5345
  {
    id: 'F215',
    tier: 2,
    violates: ['AVAIL', 'LIVE'],
    also: ['memory-bound', 'queue-bound'],
    note: 'a group that writes little is never asked for a snapshot, whatever its log takes on disk',
    edits: [
      {
        file: LOG_ROOM,
        find: '  return (loggedBytes(node) - snapshotAtBytes) * 4 >= logBoundBytes(node);\n',
        replace: '  return snapshotAtBytes < 0;\n',
      },
    ],
  },
  // rocksdb-js #822, RocksDB #1235: a write stall that nothing ends but a restart.
  // https://github.com/HarperFast/rocksdb-js/issues/822
  {
    id: 'F216',
    tier: 2,
    violates: ['LIVE', 'AVAIL'],
    note: 'writers that were slowed down are read again only when the log is short, not after their time',
    edits: [
      {
        file: LOG_ROOM,
        find: '  if (!isSlowing(node)) node.connections.readOn(node.now);\n',
        replace: '  if (node.slowSince === null) node.connections.readOn(node.now);\n',
      },
    ],
  },
  // Redis #10907: memory is taken faster than FLUSHALL ASYNC gives it back in the background.
  // https://github.com/redis/redis/issues/10907
  {
    id: 'F217',
    tier: 2,
    violates: ['AVAIL'],
    also: ['memory-bound', 'queue-bound'],
    note: 'whoever fills and flushes in a loop outruns the slices in which old tables are freed',
    edits: [
      {
        file: 'src/core/store/apply.ts',
        find: '  freeSome(state, FREED_PER_ENTRY + 2 * header.count);\n',
        replace: '',
      },
    ],
  },
  // ArcadeDB #7037: a full disk is to be healed by what itself needs room on it.
  // https://github.com/ArcadeData/arcadedb/issues/7037
  {
    id: 'F218',
    tier: 2,
    violates: ['AVAIL', 'LIVE'],
    note: 'the snapshot that would free the log is taken when there is no room left to write it',
    edits: [
      {
        file: 'src/node/room.ts',
        find: "if (room.level !== 'ample') wantSnapshots",
        replace: "if (room.level === 'exhausted') wantSnapshots",
      },
    ],
  },
  // Valkey #2968: the key is embedded in the object, whose layout depends on having an expiry (same class).
  // https://github.com/valkey-io/valkey/issues/2968
  {
    id: 'F219',
    tier: 2,
    violates: ['LIN', 'DUR', 'SMS'],
    note: 'a record that gains or loses its deadline in place leaves its key where it stood',
    edits: [
      {
        file: 'src/core/store/changes.ts',
        find: '  if (record.keyAt !== keyAt) {\n',
        replace: '  if (keyAt === NOWHERE) {\n',
      },
    ],
  },
  // etcd #14828: who is corrupt is decided before a quorum has told its hash.
  // https://github.com/etcd-io/etcd/pull/14828
  {
    id: 'F221',
    tier: 2,
    violates: ['AVAIL', 'LIVE'],
    note: 'two states are called a tie when a majority has answered, and the last voter is never asked again',
    edits: [
      {
        file: 'src/core/hashes/step.ts',
        find: '  return [...voters, ...outgoing].every((voter) => chainOf(state, voter) !== null);\n',
        replace: `  const hasAnswered = (voter: Member): boolean => chainOf(state, voter) !== null;
  return isMajority(voters, hasAnswered) && outgoing.every(hasAnswered);
`,
      },
    ],
  },
];

export const EXAM_STORAGE_MUTANTS = rows.map((row) => newMutant(row, 'cluster'));
