/**
 * A leader sends the records of its entries, and tells its followers when some are still to come.
 *
 * 1. Neither message causes a frame. A follower needs them only with the commit index, which comes in one.
 * 2. The followers can commit an entry before the leader's own sync has ended. They then learn of the
 *    commit before its record exists. So a leader that has just sent records reports how far it has applied.
 * 3. A follower gets no records while it is silent or catches up, or beyond a limit for each round trip.
 *    So records never fill a link that entries need.
 */
import { entryIndex, entryTerm } from '../../core/entry.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import { lastIndex } from '../../core/raft/log.ts';
import type { Progress } from '../../core/raft/state.ts';
import type { Group } from '../group.ts';
import { EFFECTS_TYPE, encodeProgress, encodeRecord } from './codec.ts';
import type { EffectsView } from './view.ts';

const SILENT_HEARTBEATS = 2;
const UNCONFIRMED_BYTES_MAX = 1024 * 1024;

/** The followers have probably applied the entries of earlier terms. */
export function mayRecord(node: EffectsView, group: Group, entry: Uint8Array): boolean {
  const { leading, currentTerm } = group.raft;
  if (leading === null || entryTerm(entry) !== currentTerm) return false;
  for (const progress of leading.progress) if (isReceiver(node, progress)) return true;
  return false;
}

function isReceiver(
  { now, config }: EffectsView,
  { mode, lastContact, member }: Progress,
): boolean {
  if (mode !== 'replicate' || member.id === config.id) return false;
  return now - lastContact <= SILENT_HEARTBEATS * config.heartbeatMs;
}

/** Call it when the entry is applied, and has left effects in the writer. */
export function sendRecord(node: EffectsView, group: Group, entry: Uint8Array): void {
  const { effects, now, config } = node;
  const { leading, log } = group.raft;
  if (leading === null) return;
  const { bytes, used } = effects.entry.writer;
  const head = { channel: CHANNEL.EFFECTS, type: EFFECTS_TYPE.RECORD, group: group.id };
  const parts = encodeRecord(entry, effects.chain, bytes.subarray(0, used));
  for (const progress of leading.progress) {
    if (!isReceiver(node, progress) || progress.nextIndex <= entryIndex(entry)) continue;
    const unconfirmed = effects.unconfirmed.get(progress) ?? { bytes: 0, index: 0 };
    if (unconfirmed.index === 0) effects.unconfirmed.set(progress, unconfirmed);
    if (progress.matchIndex >= unconfirmed.index) {
      unconfirmed.bytes = 0;
      unconfirmed.index = lastIndex(log) + 1;
    }
    if (unconfirmed.bytes + used > UNCONFIRMED_BYTES_MAX) continue;
    unconfirmed.bytes += used;
    node.peers!.sendWithNext(progress.member, head, parts);
  }
  group.effects.reportsUntil = now + config.heartbeatMs;
  effects.isReporting = true;
}

/**
 * Tells the followers how far this leader has applied (rule 2). Call it after the stores have run,
 * while `isReporting`.
 */
export function reportProgress(node: EffectsView): void {
  node.effects.isReporting = false;
  for (const group of node.awake) {
    const { effects, raft, store } = group;
    if (effects.reportsUntil === 0) continue;
    const wasBehind = effects.reportedApplied < effects.reportedCommit;
    if (raft.leading === null || (node.now >= effects.reportsUntil && !wasBehind)) {
      effects.reportsUntil = 0;
      continue;
    }
    node.effects.isReporting = true;
    const isNews =
      store.appliedIndex !== effects.reportedApplied || raft.commitIndex !== effects.reportedCommit;
    if (isNews && (wasBehind || store.appliedIndex < raft.commitIndex)) sendProgress(node, group);
  }
}

function sendProgress(node: EffectsView, { id, effects, raft, store }: Group): void {
  const { appliedIndex: applied } = store;
  // Once its entries have no records any more, the leader ends the wait for good.
  const commit = node.now < effects.reportsUntil ? raft.commitIndex : applied;
  effects.reportedApplied = applied;
  effects.reportedCommit = commit;
  const head = { channel: CHANNEL.EFFECTS, type: EFFECTS_TYPE.PROGRESS, group: id };
  const parts = encodeProgress({ term: raft.currentTerm, applied, commit });
  for (const progress of raft.leading!.progress) {
    if (isReceiver(node, progress)) node.peers!.sendWithNext(progress.member, head, parts);
  }
}
