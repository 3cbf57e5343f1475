/**
 * Probes for one group on one node. They compare its Raft state with the state after the previous
 * turn. This costs a few comparisons; expensive work runs only after a change.
 */

import { NOBODY } from '../../../src/base/units.ts';
import { earliestDeadline } from '../../../src/core/engine/databases.ts';
import { entryTerm } from '../../../src/core/entry.ts';
import { indexesOf } from '../../../src/core/features/ranges/key-indexes.ts';
import { searchOf } from '../../../src/core/features/search/index/search-indexes.ts';
import { isVoter } from '../../../src/core/members.ts';
import { lastIndex, lastTerm } from '../../../src/core/raft/log.ts';
import {
  configurationIndex,
  currentConfiguration,
  type RaftState,
  type Role,
} from '../../../src/core/raft/state.ts';
import type { Settings } from '../../../src/core/types.ts';
import { SCRIPTS } from '../../../src/core/types.ts';
import { isAwaitingOutcomes } from '../../../src/node/forwarding/outcomes.ts';
import type { Group } from '../../../src/node/group.ts';
import type { ForwardStream } from '../../../src/node/group-state/forward-stream.ts';
import { entriesOf } from '../online/whole-log.ts';
import type { ProbeLedger } from './ledger.ts';

/** A group's state after its last turn. */
export interface GroupSeen {
  readonly raft: RaftState;
  role: Role;
  term: number;
  /** It has been a candidate since it last knew a leader. A pre-vote lies between two campaigns. */
  hasCampaigned: boolean;
  /** Reads that waited for confirmation. */
  reads: number;
  isQuarantined: boolean;
  isSkewed: boolean;
  configuration: number;
  isSettled: boolean;
  /** The last entry, and the entry before the last term's first. Null if compacted. */
  lastIndex: number;
  last: Uint8Array | null;
  runIndex: number;
  runBefore: Uint8Array | null;
  durable: number;
  durableTicket: number;
  lastTicket: number;
  /** The last write ticket that was still unsynced at a truncation, or 0. */
  truncatedTicket: number;
  stream: ForwardStream | null;
  installedIndex: number;
  sliceFactor: number;
  saveAt: number;
  isRebuilding: boolean;
  settings: Settings | null;
  /** The earliest key deadline when this leader was elected, until it passes. */
  inheritedDeadline: number;
}

/** Access to the other nodes and the network. */
export interface ProbeContext {
  readonly probes: ProbeLedger;
  readonly isCut: (left: number, right: number) => boolean;
  readonly becameLeader: (group: Group) => void;
  /** The leader sent TimeoutNow to `target`. */
  readonly sentTimeoutNow: (group: Group, target: number) => void;
  /** The node installed a leader's snapshot. */
  readonly restored: (group: Group) => void;
  /** Its newest configuration is known to be committed. */
  readonly settled: (group: Group) => void;
}

export function newGroupSeen({ raft, rebuild, routing, saving }: Group): GroupSeen {
  const { stream } = routing;
  const { sliceFactor, retryAt } = saving;
  const seen: GroupSeen = {
    raft,
    role: raft.role,
    term: raft.currentTerm,
    hasCampaigned: false,
    reads: 0,
    isQuarantined: raft.isQuarantined,
    isSkewed: raft.isClockSkewed,
    configuration: configurationIndex(raft),
    isSettled: false,
    lastIndex: 0,
    last: null,
    runIndex: 0,
    runBefore: null,
    durable: raft.durableIndex,
    durableTicket: raft.durableTicket,
    lastTicket: raft.lastTicket,
    truncatedTicket: 0,
    stream,
    installedIndex: 0,
    sliceFactor,
    saveAt: retryAt,
    isRebuilding: rebuild?.isCatchUp === false,
    settings: null,
    inheritedDeadline: Number.POSITIVE_INFINITY,
  };
  noteLog(seen, raft);
  return seen;
}

export function observeGroup(group: Group, seen: GroupSeen, context: ProbeContext): void {
  const { raft } = group;
  if (raft.role !== seen.role || raft.currentTerm !== seen.term) changedRole(group, seen, context);
  if (raft.leader !== NOBODY) seen.hasCampaigned = false;
  if (raft.leading !== null) observeLeader(group, seen, context);
  else seen.reads = 0;
  observeLog(raft, seen, context);
  observeConfiguration(group, seen, context);
  observeState(group, seen, context);
  for (const { changed } of searchOf(group.store).postponed.kept)
    context.probes.sometimes('search-outlasted-write', changed.size > 0);
}

function changedRole(group: Group, seen: GroupSeen, context: ProbeContext): void {
  const { raft } = group;
  const { probes } = context;
  const { role, currentTerm } = raft;
  const wasLeading = seen.role === 'leader';
  if (wasLeading && role !== 'leader' && currentTerm === seen.term) {
    const isOut = !isVoter(currentConfiguration(raft), raft.config.self);
    probes.sometimes('leader-voted-out', isOut);
    probes.sometimes('read-refused-cut-off', !isOut && !raft.isQuarantined && seen.reads > 0);
  }
  probes.sometimes('read-over-leader-change', currentTerm > seen.term && seen.reads > 0);
  probes.sometimes('candidate-again', seen.hasCampaigned && role === 'candidate');
  seen.hasCampaigned ||= role === 'candidate';
  const isDenied = seen.role === 'pre-candidate' && role === 'follower';
  probes.sometimes('pre-vote-in-vain', isDenied);
  seen.inheritedDeadline = Number.POSITIVE_INFINITY;
  seen.role = role;
  seen.term = currentTerm;
  if (raft.leading === null) return;
  probes.sometimes('inherited-uncommitted', raft.leading.noopIndex - 1 > raft.commitIndex);
  seen.inheritedDeadline = earliestDeadline(group.store);
  context.becameLeader(group);
}

function observeLeader(group: Group, seen: GroupSeen, context: ProbeContext): void {
  const { probes, isCut } = context;
  const { raft, store } = group;
  const { reads, transfer } = raft.leading!;
  seen.reads = reads.length;
  probes.sometimes('committed-before-own-disk', raft.commitIndex > raft.durableIndex);
  if (store.logTime >= seen.inheritedDeadline) {
    probes.sometimes('expiry-over-failover', true);
    seen.inheritedDeadline = Number.POSITIVE_INFINITY;
  }
  if (store.tables.some((it) => it.expiredFields > 0))
    probes.sometimes('fields-expired-in-parts', true);
  if (store.clockOffset > 0) probes.sometimes('clock-offset', true);
  if (transfer === null) return;
  const [self, target] = [raft.config.self.id, transfer.target.id];
  probes.sometimes('transfer-under-partition', isCut(self, target) || isCut(target, self));
  if (transfer.isTimeoutNowSent) context.sentTimeoutNow(group, target);
}

function observeLog(raft: RaftState, seen: GroupSeen, context: ProbeContext): void {
  const { log, durableTicket } = raft;
  if (isTruncated(raft, seen)) truncated(raft, seen, context.probes);
  else if (seen.truncatedTicket > 0 && durableTicket > seen.durableTicket) {
    context.probes.sometimes('sync-after-truncation', true);
    seen.truncatedTicket = 0;
  }
  seen.durable = raft.durableIndex;
  seen.durableTicket = durableTicket;
  seen.lastTicket = raft.lastTicket;
  if (lastIndex(log) !== seen.lastIndex || entriesOf(log).at(-1) !== seen.last) noteLog(seen, raft);
}

/** Whether the previous last entry was truncated. */
function isTruncated({ log }: RaftState, { last, lastIndex: index }: GroupSeen): boolean {
  if (last === null || index <= log.baseIndex) return false;
  return entriesOf(log)[index - log.baseIndex - 1] !== last;
}

function truncated({ log }: RaftState, seen: GroupSeen, probes: ProbeLedger): void {
  probes.sometimes('truncation', true);
  const { runIndex, runBefore } = seen;
  const isHeld = runBefore === null || runIndex - 1 <= log.baseIndex;
  const before = isHeld ? null : entriesOf(log)[runIndex - 2 - log.baseIndex];
  probes.sometimes('conflict-over-terms', !isHeld && before !== runBefore);
  if (seen.lastIndex > seen.durable) seen.truncatedTicket = seen.lastTicket;
}

/** Where the log ends now, and where its last term begins. */
function noteLog(seen: GroupSeen, { log }: RaftState): void {
  const { baseIndex } = log;
  const entries = entriesOf(log);
  const isSameTerm = seen.last !== null && entryTerm(seen.last) === lastTerm(log);
  const isGrown = isSameTerm && entries[seen.lastIndex - baseIndex - 1] === seen.last;
  seen.lastIndex = lastIndex(log);
  seen.last = entries.at(-1) ?? null;
  if (isGrown) return;
  let run = entries.length;
  while (run > 0 && entryTerm(entries[run - 1]!) === lastTerm(log)) run--;
  seen.runIndex = baseIndex + run + 1;
  seen.runBefore = entries[run - 1] ?? null;
}

function observeConfiguration(group: Group, seen: GroupSeen, context: ProbeContext): void {
  const { raft } = group;
  const index = configurationIndex(raft);
  const isSettled = raft.commitIndex >= index;
  if (index === seen.configuration && isSettled === seen.isSettled) return;
  // A member that lost its state may have had a wrong configuration.
  const isBack = index < seen.configuration && !seen.isQuarantined;
  context.probes.sometimes('configuration-truncated', isBack);
  seen.configuration = index;
  seen.isSettled = isSettled;
  if (isSettled) context.settled(group);
}

function observeState(group: Group, seen: GroupSeen, context: ProbeContext): void {
  const { probes } = context;
  const { raft, rebuild } = group;
  const { stream } = group.routing;
  seen.isQuarantined = raft.isQuarantined;
  if (group.routing.parkedCount > 0) probes.sometimes('request-parked', true);
  const { settings } = group.store;
  if (settings !== seen.settings) {
    probes.sometimes('settings-changed', seen.settings !== null && raft.commitIndex > 1);
    const [before, after] = [seen.settings?.featureLevel, settings?.featureLevel];
    const isRaised = before !== undefined && after !== undefined && after > before;
    probes.sometimes('level-raised', isRaised && Number.isFinite(earliestDeadline(group.store)));
    seen.settings = settings;
  }
  if (rebuild?.isCatchUp === true) probes.sometimes('state-freed', true);
  const isRebuilding = rebuild?.isCatchUp === false;
  if (isRebuilding !== seen.isRebuilding) {
    probes.sometimes('state-rebuilt', !isRebuilding);
    seen.isRebuilding = isRebuilding;
  }
  if (group.install.lastIndex !== seen.installedIndex) {
    probes.sometimes('snapshot-installed', true);
    const scripts = group.store.tables.find(({ database }) => database === SCRIPTS);
    probes.sometimes('scripts-installed', (scripts?.keys ?? 0) > 0);
    probes.sometimes('index-installed', indexesOf(group.store).isUsed);
    seen.installedIndex = group.install.lastIndex;
    context.restored(group);
  }
  if (group.saving.sliceFactor !== seen.sliceFactor) {
    probes.sometimes('snapshot-abandoned', group.saving.sliceFactor > seen.sliceFactor);
    seen.sliceFactor = group.saving.sliceFactor;
  }
  if (group.saving.retryAt !== seen.saveAt) {
    probes.sometimes('snapshot-save-failed', true);
    seen.saveAt = group.saving.retryAt;
  }
  if (raft.isClockSkewed !== seen.isSkewed) {
    seen.isSkewed = raft.isClockSkewed;
    probes.sometimes('clock-skew-seen', seen.isSkewed);
  }
  if (isAwaitingOutcomes(group.route) && raft.leader !== NOBODY) {
    probes.sometimes('forward-outlived-term', true);
  }
  if (stream !== seen.stream) {
    probes.sometimes('forward-lost', (seen.stream?.outstanding.length ?? 0) > 0);
    seen.stream = stream;
  }
}
