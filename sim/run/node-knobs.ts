/** Draws the limits and sizes of a run's nodes. They are small, so that runs reach them. */

import { WAL_SIZES } from '../../src/core/wal/state.ts';
import { NODE_DEFAULTS, type NodeConfig } from '../../src/node/config.ts';
import type { Stream } from '../world/streams.ts';

export type NodeKnobs = Omit<NodeConfig, 'id' | 'ids' | 'addresses' | 'server'>;

export function drawNode(stream: Stream, settings: NodeKnobs['settings']): NodeKnobs {
  const electionTimeoutMs = stream.pick([300, 500, 1_000]);
  const segmentBytes = 4_096 * stream.pick([2, 8, 16, 16, 16, 32, 32, 64, 64]);
  return {
    ...NODE_DEFAULTS,
    settings,
    saysLoadingAtStart: settings.named.outageReply === 'loading',
    electionTimeoutMs,
    heartbeatMs: Math.floor(electionTimeoutMs / stream.pick([4, 5, 6])),
    appendBytesMax: stream.pick([256, 4_096, 1_048_576]),
    appendEntriesMax: stream.pick([1, 4, 64]),
    inflightBytesMax: stream.pick([512, 16_384, 16_777_216]),
    inflightEntriesMax: stream.pick([1, 8, 1_024]),
    uncommittedBytesMax: stream.pick([2_048, 1_048_576]),
    trailingEntries: stream.pick([0, 1, 10, 100]),
    trailingBytesMax: stream.pick([0, 500, 1_000_000]),
    segmentBytes,
    flushesInFlightMax: stream.pick([1, 1, 2, 4]),
    idleMarkMs: stream.pick([200, 1_000]),
    snapshotLogBytes: stream.pick([3_000, 20_000, 50_000, 100_000, 1_000_000]),
    snapshotSliceBytes: stream.pick([2_000, 16_000, 64_000]),
    regionBytes: 65_536,
    expiredPerEntryMax: stream.pick([1, 4, 256]),
    preimageBytesMax: stream.pick([2_000, 1_000_000]),
    announceMs: stream.pick([100, 300]),
    positionsMs: 0,
    probePeriodMs: stream.pick([300, 1_000, 3_000]),
    requestTimeoutMs: stream.pick([1_500, 5_000]),
    parkedMax: stream.pick([4, 1_000]),
    clockSkewMsMax: stream.pick([200, 5_000]),
    logDiskBytesMax: segmentBytes * stream.pick([6, 16, 64]),
    limits: {
      connectionsMax: 64,
      pipelineMax: stream.pick([2, 64]),
      unsentBytesMax: stream.pick([300, 65_536]),
      // Drawn later.
      unsentTotalBytesMax: 0,
      openWorkMax: 0,
      // Enough for two of the large requests in partial-requests.ts.
      partialTotalBytesMax: 450_000,
      slowReaderMs: stream.pick([1_000, 10_000]),
    },
    hashMs: stream.pick([100, 1_000, 1_000]),
    diskReserveBytes: 1_048_576,
    redeliverMs: stream.pick([500, 2_000, NODE_DEFAULTS.redeliverMs]),
  };
}

export function withReads(node: NodeKnobs, stream: Stream): NodeKnobs {
  return {
    ...node,
    readLeaseMs: Math.floor(node.electionTimeoutMs * stream.pick([1, 1, 1, 0.5])),
    followerReadsMax: stream.pick([0, 2, node.followerReadsMax, node.followerReadsMax]),
  };
}

/** Most runs keep only a few entries in memory. With 0, even a leader applies from its disk. */
export function drawEntryMemory(stream: Stream) {
  return {
    entryMemoryBytes: stream.pick([
      0,
      300,
      300,
      1_000,
      1_000,
      4_000,
      20_000,
      NODE_DEFAULTS.entryMemoryBytes,
    ]),
    entryReadBytesMax: stream.pick([5_000, 65_536, NODE_DEFAULTS.entryReadBytesMax]),
  };
}

/** With these knobs values leave memory. Each start of a node then draws its own budget (cluster.ts). */
export function drawValueFiles(stream: Stream) {
  return {
    storeMemoryBytesMax: 0,
    coldValueBytesMin: stream.pick([8, 8, 24, 64, NODE_DEFAULTS.coldValueBytesMin]),
    valueFileBytes: stream.pick([16_384, 65_536, 262_144]),
    valueBatchBytes: stream.pick([8_192, 32_768]),
    valueSettleMs: stream.pick([100, 1_000]),
  };
}

/** The few scripts of a run would seldom be sampled at the default, and never fill a follower's memory. */
export function drawScriptEffects(stream: Stream) {
  const { effectsBytesMax } = NODE_DEFAULTS;
  return {
    scriptSampleEvery: stream.pick([2, 5, 16]),
    effectsBytesMax: stream.pick([400, effectsBytesMax, effectsBytesMax, effectsBytesMax]),
  };
}

export const LARGE_VALUE_BYTES = 40_000;

/** Small sizes split writes, reads and messages into many pieces. */
export function drawSizes(stream: Stream, appendBytesMax: number) {
  const chunkBytesMax = stream.pick([300, 2_000, 262_144]);
  const sizes = {
    readsMax: stream.pick([8, 4_096, 4_096]),
    forwardsMax: stream.pick([2, 256, 256]),
    logSizes: {
      ...WAL_SIZES,
      zeroedAheadMax: stream.pick([0, 1, 1] as const),
      flushBytesMax: stream.pick([1_000, 20_000, 4_194_304]),
      // The longest append must fit into an empty queue.
      queueBytesMax: stream.pick([appendBytesMax + 262_144, 67_108_864]),
      readBytesMax: stream.pick([4_096, 32_768, 1_048_576]),
    },
    snapshotSizes: {
      chunkBytesMax,
      windowBytesMax: chunkBytesMax * stream.pick([1, 2, 4]),
      bufferBytesMax: stream.pick([1_000, 16_384, 4_194_304]),
      writeBytesMax: stream.pick([500, 8_192, 1_048_576]),
      unsyncedBytesMax: stream.pick([2_000, 65_536, 8_388_608]),
      readBytesMax: stream.pick([1_000, 16_384, 4_194_304]),
      sendsMax: stream.pick([1, 2]),
    },
    // Any value alone fits, and a burst of large ones does not.
    forwardReplyBytesMax: stream.pick([32_768, NODE_DEFAULTS.forwardReplyBytesMax]),
    turnValueBytesMax: stream.pick([1_000, 30_000, 1_000_000]),
    reclaimMs: stream.pick([1, 10, 100, 100, 300]),
    reclaimRecords: stream.pick([1, 64, 64]),
    forwardIdleMs: stream.pick([6_000, 30_000]),
    waitingBytesMax: stream.pick([262_144, NODE_DEFAULTS.waitingBytesMax]),
    snapshotLogEntries: stream.pick([300, NODE_DEFAULTS.snapshotLogEntries]),
    forwardRowsMax: stream.pick([3, NODE_DEFAULTS.forwardRowsMax]),
  };
  // With 1, every small flush that follows another closely waits.
  const missCredit = stream.pick([1, 4, WAL_SIZES.missCredit]);
  const messageBytesMax = stream.pick([12_000, NODE_DEFAULTS.messageBytesMax]);
  const historyBytesMax = stream.pick([4_096, 65_536, 4 * 1024 * 1024]);
  const waitAppendsMin = missCredit === WAL_SIZES.missCredit ? WAL_SIZES.waitAppendsMin : 0;
  const logSizes = { ...sizes.logSizes, missCredit, waitAppendsMin };
  const snapshotLogWork = stream.pick([100_000, 500_000, NODE_DEFAULTS.snapshotLogWork]);
  // The workloads' collections are small, so few of their entries are costly at the default.
  const paidWorkPerByte = stream.pick([1, NODE_DEFAULTS.paidWorkPerByte]);
  // At the defaults, the few clients and slow links of a run would never let a leader gather writes.
  const gathering = stream.pick([{}, { gatheredWritersMin: 2, quickCommitMs: 20 }]);
  return {
    ...sizes,
    ...gathering,
    messageBytesMax,
    historyBytesMax,
    logSizes,
    snapshotLogWork,
    paidWorkPerByte,
  };
}

/** At the defaults, a run's reads and slow disks would rarely let a sole voter sync inside the turn. */
export function drawSyncInTurn(stream: Stream) {
  return {
    calmFlushesMin: stream.pick([1, 1, 1, 2, NODE_DEFAULTS.calmFlushesMin]),
    quickSyncMicros: stream.pick([NODE_DEFAULTS.quickSyncMicros, 20_000, 1_000_000]),
  };
}

/** With 0, writers are never few. The links of a run are too slow for the default of a quick commit.
 * Long intervals let many faults meet a frame that waits. */
export const drawFewWriters = (stream: Stream) => ({
  fewWritesMax: stream.pick([0, 2, NODE_DEFAULTS.fewWritesMax, 64]),
  spareMs: stream.pick([2, NODE_DEFAULTS.spareMs, 30]),
  ...stream.pick([{}, { quickCommitMs: 20 }, { quickCommitMs: 50 }]),
  lateCommitMs: stream.pick([NODE_DEFAULTS.lateCommitMs, 30]),
});

/** The smallest budget is two or three keys, so most entries and transactions take several turns. */
export function drawBudgets(stream: Stream) {
  const { turnWorkMax, limits } = NODE_DEFAULTS;
  return {
    turnWorkMax: stream.pick([1_500, 6_000, 30_000, turnWorkMax, turnWorkMax]),
    openWorkMax: stream.pick([3_000, 30_000, limits.openWorkMax, limits.openWorkMax]),
  };
}

/** Most runs send even the small ranges of etcd's API in parts. */
export const drawRangeParts = (stream: Stream) => ({
  rangePartBytes: stream.pick([1, 1, 100, NODE_DEFAULTS.rangePartBytes]),
  rangeKeptBytesMax: stream.pick([0, NODE_DEFAULTS.rangeKeptBytesMax]),
});
