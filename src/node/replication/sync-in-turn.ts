/**
 * Lets a sole voter wait for a flush inside the turn, which then also applies and answers its writes.
 * A follower that its leader has invited does the same, and acknowledges in that turn (few-writers.ts).
 * That saves a turn and a wake-up. But the node does nothing else meanwhile, so it waits only after
 * `calmFlushesMin` *calm* flushes in a row. A flush is calm if all of these hold:
 *
 * 1. This node is the only voter of all its groups, so no election depends on its heartbeats. Or it
 *    is a follower of the only group, and no client is connected to it.
 * 2. The last few syncs were quick on average, and the previous one was recent and not slow. So a slow
 *    sync ends the waiting, and only syncs outside the turn can start it again. A node that rarely
 *    writes never waits.
 * 3. The flush is small, and few writes of few connections are open. With more, the node gains more
 *    by parsing and applying while the disk works. A node with a job queue's workers may have any number
 *    of connections. Their jobs come in many small entries otherwise, which cost more than that gains.
 * 4. No read has arrived. The first read after a calm time can wait for one sync.
 *
 * The log gets the result as an ordinary completion (docs/internals/adr/0021-fewer-bytes-and-paced-snapshots.md).
 */

import type { DiskCompletion, DiskFile, DiskSubmission } from '../../core/disk.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import type { BlockingDiskPort } from '../../ports/disk.ts';
import { totalReads } from '../common.ts';
import type { WalStepView } from './view.ts';

/** A job queue's producer and worker have about 100 writes open, on three connections. */
export const CALM_WRITES_MAX = 120;
export const CALM_WRITERS_MAX = 8;
export const CALM_BYTES_MAX = 128 * 1024;
/** A sync is recent if its flush began at most this long ago. */
const RECENT_MS = 100;
/**
 * On a busy machine, about one sync in twenty takes a few milliseconds although the disk is quick. So
 * the mean of the last few syncs decides, unless one takes this many times `quickSyncMicros`.
 */
const SLOW_FACTOR = 5;
/** The newest sync has a share of 1 / 2^MEAN_SHIFT in the mean. */
const MEAN_SHIFT = 3;

const NO_BYTES = new Uint8Array(0);
const NO_FILES: readonly DiskFile[] = [];

export interface SyncInTurn {
  readonly disk: BlockingDiskPort;
  /** The calm flushes in a row, up to `calmFlushesMin`. */
  calmFlushes: number;
  /** A moving mean of the syncs' durations. */
  meanSyncMicros: number;
  /** When the previous flush began. */
  flushedAt: number;
  /** The total of reads when they were last counted. */
  reads: number;
  /** Scratch space for counting the connections that write. */
  readonly writerIds: number[];
}

export function newSyncInTurn(disk: BlockingDiskPort | null): SyncInTurn | null {
  if (disk === null) return null;
  return { disk, calmFlushes: 0, meanSyncMicros: 0, flushedAt: 0, reads: 0, writerIds: [] };
}

/**
 * Judges the flush among the submissions of one step of the log, if there is one. Returns whether
 * the turn may wait for it. It is then the only submission, and the log has nothing else to write.
 */
export function judgeFlush(node: WalStepView, submissions: readonly DiskSubmission[]): boolean {
  const state = node.syncInTurn!;
  const isAlone = isSoleVoter(node);
  if (!isAlone && !isIdleFollower(node)) {
    state.calmFlushes = 0;
    return false;
  }
  const { flushes, queue } = node.wal!;
  const { operation } = submissions[0]!;
  // Behind another flush in flight, there is no new sync to judge by.
  if (operation.kind !== 'write' || !operation.sync || flushes.length !== 1) return false;
  const { parts, offset, end } = flushes[0]!;
  if (operation.parts !== parts) return false;
  const { calmFlushesMin } = node.config;
  const isSmall = end.offset - offset <= CALM_BYTES_MAX && !node.connections.intake.hasQueue;
  const isQuick = isDiskQuick(node, state) && node.now - state.flushedAt <= RECENT_MS;
  state.flushedAt = node.now;
  state.calmFlushes = isSmall && isQuick && hasFewWrites(node, state) ? state.calmFlushes + 1 : 0;
  if (state.calmFlushes < calmFlushesMin) return false;
  // Counting the reader's replies has a cost, so it comes last.
  const before = state.reads;
  state.reads = isAlone ? totalReads(node) : before;
  state.calmFlushes = state.reads === before ? calmFlushesMin : 0;
  if (!isAlone && !node.fewWriters.isInvited) return false;
  return state.calmFlushes > 0 && submissions.length === 1 && queue.length === 0;
}

/** Writes and syncs the flush. Null: the disk has declined, and the flush must be submitted. */
export function awaitFlush(node: WalStepView, flush: DiskSubmission): DiskCompletion | null {
  const state = node.syncInTurn!;
  const { ticket, operation } = flush;
  const code = operation.kind === 'write' ? state.disk.writeNow(operation) : null;
  if (code === null) return null;
  const micros = state.disk.lastSyncMicros();
  if (micros > SLOW_FACTOR * node.config.quickSyncMicros) state.calmFlushes = 0;
  // The latencies that this turn reports must include the sync.
  node.connections.micros += micros;
  return { ticket, code, bytes: NO_BYTES, files: NO_FILES };
}

function isSoleVoter({ groups, config }: WalStepView): boolean {
  for (const { raft } of groups) {
    if (raft.leading === null) return false;
    const { voters, outgoing } = currentConfiguration(raft);
    if (voters.length !== 1 || outgoing.length > 0 || voters[0]!.id !== config.id) return false;
  }
  return groups.length > 0;
}

const isIdleFollower = ({ groups, connections }: WalStepView): boolean =>
  groups.length === 1 && groups[0]!.raft.role === 'follower' && connections.count === 0;

/** Adds the last sync to the mean, so call it once for each flush. */
function isDiskQuick({ config }: WalStepView, state: SyncInTurn): boolean {
  const slowMicros = SLOW_FACTOR * config.quickSyncMicros;
  const micros = state.disk.lastSyncMicros();
  state.meanSyncMicros += (Math.min(micros, slowMicros) - state.meanSyncMicros) >> MEAN_SHIFT;
  return micros <= slowMicros && state.meanSyncMicros <= config.quickSyncMicros;
}

/** Counts the writes that are proposed and not yet applied, and the connections that sent them. */
function hasFewWrites({ awake, connections }: WalStepView, { writerIds }: SyncInTurn): boolean {
  let writes = 0;
  let writers = 0;
  for (const { proposals } of awake) {
    for (const entry of proposals.waiting) {
      const { count, requester } = entry.writes;
      writes += count;
      if (writes > CALM_WRITES_MAX) return false;
      if (writes > CALM_WRITERS_MAX && !connections.workers.isEmpty) continue;
      for (let row = 0; row < count; row++) {
        const { id } = requester[row]!.whole ?? requester[row]!;
        let at = 0;
        while (at < writers && writerIds[at] !== id) at++;
        if (at === CALM_WRITERS_MAX) return false;
        if (at === writers) writerIds[writers++] = id;
      }
    }
  }
  return true;
}
