/**
 * A follower keeps the records of its next entries, and may wait a moment for one.
 *
 * 1. A record is used only for the entry with its index, term and checksum, and only on the state with
 *    its hash. So the effects of a replica that is known to differ never reach another.
 * 2. A follower waits only for entries that its leader has reported as committed and not yet applied.
 * 3. It never waits while a client could notice: when it has served one lately, or one listens for
 *    changes. An idle follower learns of a commit up to a heartbeat late anyway.
 * 4. A leader that does not catch up within the wait gets no further one until it has. So an entry is
 *    applied at most two waits late, and an election finds no backlog.
 */

import { takeFirst } from '../../base/lists.ts';
import { entryHeaderCrc, entryIndex, entryTerm } from '../../core/entry.ts';
import type { PeerFrameView } from '../../core/protocol/peer-frame.ts';
import type { Member } from '../../core/types.ts';
import { requestCount } from '../common.ts';
import type { Group } from '../group.ts';
import type { EffectsRecord, GroupEffects } from '../group-state/log-progress.ts';
import { decodeProgress, decodeRecord, EFFECTS_TYPE, type LeaderProgress } from './codec.ts';
import type { EffectsView } from './view.ts';

/** A wait lasts for this share of a heartbeat. */
const WAIT_SHARE = 1 / 5;
/** Whoever listens for changes asks the leader once in each election timeout (feeds/barrier.ts). */
const QUIET_TIMEOUTS = 2;
/** A replica that is further behind runs the scripts of the later entries. */
const RECORDS_MAX = 256;

export function receiveEffects(
  node: EffectsView,
  group: Group,
  view: PeerFrameView,
  from: Member,
): void {
  const record = view.type === EFFECTS_TYPE.RECORD ? decodeRecord(view) : null;
  const progress = view.type === EFFECTS_TYPE.PROGRESS ? decodeProgress(view) : null;
  if (record === null && progress === null) node.counters.badFrames++;
  else if (from.id !== group.raft.leader || group.rebuild !== null) return;
  else if (record !== null) keepRecord(node, group, record);
  else if (progress!.term === group.raft.currentTerm) noteProgress(node, group, progress!);
}

function keepRecord(node: EffectsView, { effects, store }: Group, record: EffectsRecord): void {
  const { records } = effects;
  dropThrough(effects, store.appliedIndex);
  const lastIndex = records.length === 0 ? store.appliedIndex : records[records.length - 1]!.index;
  const bytesMax = node.config.effectsBytesMax / node.groups.length;
  const bytes = effects.bytes + record.effects.length;
  if (record.index <= lastIndex || records.length === RECORDS_MAX || bytes > bytesMax) return;
  records.push(record);
  effects.bytes = bytes;
}

function dropThrough(effects: GroupEffects, index: number): void {
  const { records } = effects;
  while (records.length > 0 && records[0]!.index <= index) {
    effects.bytes -= takeFirst(records).effects.length;
  }
}

/** Removes the record of the entry that the store has begun, and returns its effects if rule 1 holds. */
export function takeEffects({ effects, store }: Group, entry: Uint8Array): Uint8Array | null {
  const index = entryIndex(entry);
  dropThrough(effects, index - 1);
  const record = effects.records.length === 0 ? null : effects.records[0]!;
  if (record?.index !== index) return null;
  dropThrough(effects, index);
  const isOfEntry = record.term === entryTerm(entry) && record.headerCrc === entryHeaderCrc(entry);
  const isOfState =
    record.chainLow === store.chainLow >>> 0 && record.chainHigh === store.chainHigh >>> 0;
  return isOfEntry && isOfState && record.term !== effects.distrustedTerm ? record.effects : null;
}

function noteProgress(node: EffectsView, { effects }: Group, progress: LeaderProgress): void {
  const { term, applied, commit } = progress;
  if (term !== effects.term || applied >= effects.goal) {
    effects.goal = commit;
    effects.waitUntil = node.now + Math.ceil(WAIT_SHARE * node.config.heartbeatMs);
  }
  effects.term = term;
  effects.leaderApplied = applied;
  effects.leaderCommit = commit;
  if (node.effects.requests === requestCount(node)) return;
  node.effects.requests = requestCount(node);
  node.effects.requestAt = node.now;
}

/** Whether the group's next entry waits for its record. That is never so from `waitUntil` on. */
export function awaitsRecord(node: EffectsView, group: Group): boolean {
  const { effects, raft, store } = group;
  const next = store.appliedIndex + 1;
  if (node.now >= effects.waitUntil || raft.role !== 'follower') return false;
  if (effects.term !== raft.currentTerm || effects.term === effects.distrustedTerm) return false;
  return next > effects.leaderApplied && next <= effects.leaderCommit && !isNoticed(node, group);
}

/** Rule 3. The helper answers the reads of a borrower without a turn, so they are not counted yet. */
function isNoticed(node: EffectsView, { routing }: Group): boolean {
  const { effects, connections, feeds, now, config } = node;
  const quietSince = now - QUIET_TIMEOUTS * config.electionTimeoutMs;
  if (node.stopping !== null || !connections.logins.users.isKnown) return true;
  if (effects.requests !== requestCount(node) || effects.requestAt > quietSince) return true;
  if (connections.loans.borrowers > 0 || (routing.stream?.outstanding.length ?? 0) > 0) return true;
  return feeds.subscribers.isListening || routing.feed.asker.askedAt > quietSince;
}
