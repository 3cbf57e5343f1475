/**
 * Keeps the replicas of a group from taking their snapshots at the same time, when no quorum would
 * be fast. They apply the same entries, so their snapshots would fall due together.
 *
 * The leader divides the span between its own snapshots among the voters, and cues each follower
 * when its part begins. A cue only makes a snapshot early, so the limits of the log hold without it.
 */
import { sameMember } from '../../core/members.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { isSaving } from '../../core/snapshots/state.ts';
import type { Member } from '../../core/types.ts';
import { wake } from '../common.ts';
import type { Group } from '../group.ts';
import { dueShare } from '../storage/log-limits.ts';
import type { SnapshotsView } from './view.ts';

/** An empty message on the SNAPSHOT channel. */
export const CUE_TYPE = 16;
/** A follower ignores a cue if its last snapshot is less than this much of one part ago. */
const PART_MIN = 0.75;

/** Runs on a leader, and looks once for each heartbeat. */
export function cueFollowers(node: SnapshotsView, group: Group): void {
  const { raft } = group;
  const { cues } = group.saving;
  if (cues.heartbeat === raft.heartbeatDeadline) return;
  const share = dueShare(node, group);
  const before = cues.term === raft.currentTerm ? cues.share : share;
  cues.heartbeat = raft.heartbeatDeadline;
  cues.term = raft.currentTerm;
  cues.share = share;
  if (share <= before) return;
  const { voters } = currentConfiguration(raft);
  const own = placeOf(voters, raft.config.self);
  for (let part = 1; part < voters.length && own >= 0; part++) {
    const start = part / voters.length;
    if (start <= before || start > share) continue;
    const head = { channel: CHANNEL.SNAPSHOT, type: CUE_TYPE, group: group.id };
    node.peers!.send(voters[(own + part) % voters.length]!, head, []);
  }
}

const placeOf = (voters: readonly Member[], member: Member): number =>
  voters.findIndex((voter) => sameMember(voter, member));

export function receiveCue(node: SnapshotsView, group: Group): void {
  const parts = currentConfiguration(group.raft).voters.length;
  if (isSaving(group.files) || dueShare(node, group) * parts < PART_MIN) return;
  group.saving.cuedAfter = group.raft.snapshotIndex;
  wake(node, group);
}
