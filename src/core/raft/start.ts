/** A machine's initial state: from a fresh store, from recovery, or from formation. */

import { assert } from '../../base/assert.ts';
import { newPrng } from '../../base/prng.ts';
import {
  type LogIndex,
  type Millis,
  NEVER,
  NOBODY,
  type Term,
  ZERO_INDEX,
} from '../../base/units.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND, entryIndex, isControlEntry, sealEntry } from '../entry.ts';
import type { LogOutline } from '../log-outline.ts';
import { isVoter } from '../members.ts';
import { CATALOG_GROUP, type Configuration } from '../types.ts';
import { adoptConfiguration } from './configurations.ts';
import { startElection } from './election.ts';
import { appendEntry, lastIndex, newLog } from './log.ts';
import type { RaftOut } from './out.ts';
import { persistEntry, persistHardState } from './persist.ts';
import type { RaftConfig, RaftState } from './state.ts';

export function newRaft(config: RaftConfig): RaftState {
  const log = newLog(config.snapshotIndex, config.snapshotTerm);
  // No reply is sent before its term is durable.
  const mayHavePromised = config.hardState.term > 0;
  const state: RaftState = {
    config,
    currentTerm: config.hardState.term,
    votedFor: config.hardState.votedFor,
    log,
    baseStamp: config.snapshotStamp,
    snapshotIndex: config.snapshotIndex,
    configurations: [{ index: config.snapshotIndex, configuration: config.configuration }],
    lastTicket: 0,
    hardStateTicket: 0,
    durableTicket: 0,
    durableIndex: config.snapshotIndex,
    role: 'follower',
    leader: NOBODY,
    leaderMember: null,
    commitIndex: config.snapshotIndex,
    appliedIndex: config.snapshotIndex,
    electionDeadline: 0 as Millis,
    heartbeatDeadline: NEVER,
    lastLeaderContact: 0 as Millis,
    promisedUntil: (mayHavePromised ? config.startedAt + config.readLeaseMs : 0) as Millis,
    promisedTo: null,
    waivesPromises: false,
    hurriesUntil: 0 as Millis,
    passedOver: [],
    isQuarantined: false,
    isClockSkewed: false,
    durability: config.durability,
    kept: config.durability,
    demanded: 'unsafe',
    candidate: null,
    leading: null,
    prng: newPrng(config.seed),
    electionsStarted: 0,
    leaderChanges: 0,
  };
  if (config.outline !== undefined) restoreOutline(state, config.outline);
  else for (const entry of config.entries) restoreEntry(state, entry);
  state.durableIndex = lastIndex(log);
  return state;
}

function restoreOutline(state: RaftState, outline: LogOutline): void {
  const { log, config } = state;
  assert(outline.follows(log.baseTerm), 'log-matching', 'terms in a log never decrease');
  log.outline = outline;
  log.unloadedIndex = (log.baseIndex + outline.count) as LogIndex;
  log.controlEntries = config.entries.filter(isControlEntry);
  for (const control of log.controlEntries) adoptConfiguration(state, control);
}

/** Recovered entries are already durable, so they need no ticket. */
function restoreEntry(state: RaftState, entry: Uint8Array): void {
  const index = entryIndex(entry);
  if (index <= state.log.baseIndex) return;
  assert(index === lastIndex(state.log) + 1, 'log-matching', 'a recovered log has no gaps');
  appendEntry(state.log, entry, 0);
  adoptConfiguration(state, entry);
}

/**
 * Writes entry 1 of a new cluster and campaigns. Only formation sends this event, to the member
 * with the lowest id, after every listed member has reported that it is empty.
 *
 * Entry 1 of any other group than the catalog's has the same bytes wherever it is written. So a
 * member may write it even if it has voted before.
 */
export function formCluster(
  state: RaftState,
  out: RaftOut,
  form: {
    readonly configuration: Configuration;
    readonly bytes: Uint8Array;
  },
  now: Millis,
): void {
  const isNew = state.currentTerm === 0;
  const mayForm = isNew || state.config.group !== CATALOG_GROUP;
  const isEmpty = lastIndex(state.log) === ZERO_INDEX && mayForm;
  if (!isEmpty) {
    out.proposal = { kind: 'refused', reason: 'not-empty' };
    return;
  }
  assert(isVoter(form.configuration, state.config.self), 'internal', 'forming without this node');
  if (isNew) persistHardState(state, out, 1 as Term, null);
  sealEntry(form.bytes, {
    kind: ENTRY_KIND.FORMATION,
    group: state.config.group,
    term: 1 as Term,
    index: 1 as LogIndex,
    // A single clock cannot set log time: see time.ts.
    stamp: 0,
    count: 0,
  });
  assert(form.bytes.length > ENTRY_HEADER_BYTES, 'internal', 'an empty formation');
  persistEntry(state, out, form.bytes);
  out.proposal = { kind: 'accepted', index: 1 as LogIndex, term: state.currentTerm };
  if (isNew) startElection(state, out, now, false);
}
