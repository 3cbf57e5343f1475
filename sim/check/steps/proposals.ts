/**
 * How a leader handles proposals, transfers and membership changes (thesis §3.5, §3.10, §4.1,
 * §4.3).
 *
 * 1. It appends a proposal at the next index, unless it is transferring leadership or overloaded.
 * 2. It transfers leadership to a voter as soon as that voter has the whole log.
 * 3. Membership changes run one at a time. Voters change through a joint configuration.
 * 4. A store is replaced only after a long silence. The replacement becomes a voter once it has the
 *    committed entries (docs/internals/architecture.md, Identity).
 */
import { isJoint, sameMember } from '../../../src/core/members.ts';
import type { RaftEvent } from '../../../src/core/raft/event.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import type { Configuration, Member } from '../../../src/core/types.ts';
import { hasVote } from '../online/quorum.ts';
import { violate } from '../online/violate.ts';
import { bytesIn, type Mirror, type ProgressCopy, termOf } from './mirror.ts';
import type { Step } from './step.ts';

/** A store counts as lost after this many election timeouts of silence. */
const SILENT_TIMEOUTS = 10;

type Change = Extract<RaftEvent, { readonly kind: 'reconfigure' }>;
type Proposed = Extract<RaftEvent, { readonly kind: 'propose' }>;

export function checkProposal({ raft, out }: Step, proposed: Proposed, before: Mirror): void {
  const { proposal } = out;
  const { id } = raft.config.self;
  const bytes = bytesIn(before.log, before.commitIndex, before.lastIndex);
  const isOver = bytes > 0 && bytes + proposed.bytes.length > raft.config.uncommittedBytesMax;
  if (proposal.kind === 'accepted') {
    if (isOver && proposed.count > 0)
      violate('queue-bound', 'an overloaded leader takes a proposal');
    if (before.role !== 'leader') violate('election-safety', `non-leader ${id} accepts a proposal`);
    if (Number.isFinite(before.transferDeadline)) {
      violate('liveness', `node ${id} accepts a proposal during a leadership transfer`);
    }
    if (proposed.count > 0 && !isFormed(raft, before)) {
      violate('durable-quorum', `node ${id} accepts commands before bootstrap is complete`);
    }
    const isNext = proposal.index === before.lastIndex + 1 && proposal.term === before.term;
    if (!isNext) violate('log-matching', `entry ${proposal.index} follows ${before.lastIndex}`);
    return;
  }
  if (proposal.kind === 'none') violate('liveness', 'a proposal is forgotten');
  const isTransferring = Number.isFinite(before.transferDeadline);
  const isDue = {
    'not-leader': before.role !== 'leader',
    transferring: isTransferring,
    overloaded: isOver && proposed.count > 0,
    'not-formed': proposed.count > 0 && !isFormed(raft, before),
    'no-such-member': false,
    'change-pending': false,
    'not-empty': false,
  }[proposal.reason];
  if (!isDue) violate('liveness', `a proposal is wrongly rejected as ${proposal.reason}`);
}

/** Bootstrap is complete when a second configuration confirms that all members have entry 1. */
const isFormed = ({ configurations }: RaftState, { log, commitIndex }: Mirror): boolean =>
  log.baseIndex > 1 || configurations.some(({ index }) => index > 1 && index <= commitIndex);

export function checkTransfer({ raft, out }: Step, target: Member, before: Mirror): void {
  if (before.role !== 'leader') return;
  // The caller must pick a voter, because a transfer blocks writes until it times out.
  if (!hasVote(before.configuration, target)) {
    violate('liveness', `transfer target ${target.id} is not a voter`);
  }
  const isPossible = !sameMember(target, raft.config.self);
  const isTaken = out.proposal.kind === 'accepted';
  if (isPossible !== isTaken) violate('liveness', 'a transfer is wrongly accepted or rejected');
  const aim = raft.leading?.transfer?.target ?? null;
  if (!isTaken || (aim !== null && sameMember(aim, target))) return;
  violate('liveness', 'an accepted transfer does not start');
}

const matchOf = ({ leading }: RaftState, peer: Member): number =>
  leading?.progress.find(({ member }) => sameMember(member, peer))?.matchIndex ?? 0;

/** A leader sends TimeoutNow exactly when the target is a voter with the whole log. */
export function checkTransferProgress({ raft, messages }: Step): void {
  const leading = raft.leading!;
  const { transfer } = leading;
  for (const { type, to } of messages) {
    if (type !== 'timeout-now') continue;
    const isVoting = hasVote(raft.configurations.at(-1)!.configuration, to);
    const isCaughtUp = matchOf(raft, to) >= lastIndex(raft.log);
    if (!isVoting || !isCaughtUp) violate('liveness', `node ${to.id} is not ready for TimeoutNow`);
  }
  if (transfer === null || transfer.isTimeoutNowSent) return;
  if (!hasVote(raft.configurations.at(-1)!.configuration, transfer.target)) {
    violate(
      'liveness',
      `a transfer waits for node ${transfer.target.id}, which is no longer a voter`,
    );
  }
  if (matchOf(raft, transfer.target) < lastIndex(raft.log)) return;
  violate('liveness', `node ${transfer.target.id} has caught up, but gets no TimeoutNow`);
}

export function checkChange(step: Step, change: Change, before: Mirror): void {
  const { raft, out } = step;
  const { proposal } = out;
  if (before.role !== 'leader') return;
  const isPending =
    isJoint(before.configuration) ||
    before.configurationIndex > before.commitIndex ||
    termOf(before.log, before.commitIndex) !== before.term;
  if (proposal.kind === 'refused') {
    if (proposal.reason !== 'change-pending' || isPending) return;
    violate('liveness', 'a membership change is rejected although none is pending');
  }
  if (isPending) violate('leader-completeness', 'two membership changes at a time');

  const next = raft.configurations.find(({ index }) => index === before.lastIndex + 1);
  if (next === undefined) violate('liveness', 'a membership change is lost');
  const { voters, learners } = next.configuration;
  if (!sameAll(voters, change.voters) || !sameAll(learners, change.learners)) {
    violate('leader-completeness', 'the new members differ from those requested');
  }
  checkJoint(before.configuration, next.configuration);
  for (const member of change.voters) checkReplacement(step, member, true);
  for (const member of change.learners) checkReplacement(step, member, false);
  for (const learner of before.configuration.learners) checkLearnerRemoval(step, change, learner);
}

/** A replacement stays a learner as long as it responds, unless the group is leaving its node. */
function checkLearnerRemoval(step: Step, change: Change, learner: Member): void {
  const { raft, before, now } = step;
  if (step.isMovingAway(raft, learner.id)) return;
  const next = [...change.voters, ...change.learners];
  const hasOtherStore = next.some(({ id, store }) => id === learner.id && store !== learner.store);
  const isReplaced = change.learners.some(({ id }) => id === learner.id);
  if (!hasOtherStore || isReplaced || next.some((member) => sameMember(member, learner))) return;
  const row = before.rows.find(({ member }) => sameMember(member, learner));
  const silenceMs = now - (row?.contact ?? 0);
  if (silenceMs >= SILENT_TIMEOUTS * raft.config.electionTimeoutMs) return;
  violate('liveness', `the new store of node ${learner.id} is removed although it responds`);
}

/** A replacement has caught up if it lacks only so many entries, or only those of the last `LAG_TIMEOUTS`. */
const LAG_MAX = 100;
const LAG_TIMEOUTS = 2;
const SAMPLE_MS = 50;

/** Keeps the commit index of `LAG_TIMEOUTS` ago as the first sample. */
export function sampleCommits({ raft, before: { commits }, now }: Step): void {
  if (now - (commits.at(-1)?.at ?? -SAMPLE_MS) < SAMPLE_MS) return;
  commits.push({ at: now, index: raft.commitIndex });
  const since = now - LAG_TIMEOUTS * raft.config.electionTimeoutMs;
  while (commits.length > 1 && commits[1]!.at <= since) commits.shift();
}

function checkReplacement({ raft, before, now }: Step, member: Member, votes: boolean): void {
  const { voters, learners } = before.configuration;
  const lost = voters.find(({ id, store }) => id === member.id && store !== member.store);
  const isKnown = [...voters, ...(votes ? [] : learners)].some((one) => sameMember(one, member));
  if (lost === undefined || isKnown) return;
  const rowOf = (peer: Member): ProgressCopy | undefined =>
    before.rows.find((row) => sameMember(row.member, peer));
  const silenceMs = now - (rowOf(lost)?.contact ?? now);
  if (silenceMs < SILENT_TIMEOUTS * raft.config.electionTimeoutMs) {
    violate('durable-quorum', `a store of node ${lost.id} is replaced although it responds`);
  }
  const needed = Math.min(before.commitIndex - LAG_MAX, before.commits[0]?.index ?? 0);
  if (!votes || (rowOf(member)?.matchIndex ?? 0) >= Math.max(1, needed)) return;
  violate('liveness', `the new store of node ${member.id} is promoted before it caught up`);
}

function checkJoint(before: Configuration, next: Configuration): void {
  const outgoing = sameAll(before.voters, next.voters) ? [] : before.voters;
  if (!sameAll(outgoing, next.outgoing))
    violate('election-safety', 'the joint configuration has the wrong outgoing voters');
}

const sameAll = (left: readonly Member[], right: readonly Member[]): boolean =>
  left.length === right.length &&
  left.every((member) => right.some((other) => sameMember(member, other)));

/** A configuration that the leader proposes by itself may only drop the outgoing voters. */
export function checkOwnChange({ raft }: Step, before: Mirror): void {
  const { index, configuration } = raft.configurations.at(-1)!;
  if (index <= before.configurationIndex) return;
  const { voters, learners } = before.configuration;
  const isSame = sameAll(voters, configuration.voters) && sameAll(learners, configuration.learners);
  if (!isSame || isJoint(configuration)) {
    violate('leader-completeness', 'a leader changes membership without a request');
  }
  if (isJoint(before.configuration)) return;
  // This entry completes bootstrap. From now on, a node that loses its disk is replaced.
  for (const voter of voters) {
    if (sameMember(voter, raft.config.self) || matchOf(raft, voter) >= 1) continue;
    violate('durable-quorum', `bootstrap completes although node ${voter.id} lacks entry 1`);
  }
}
