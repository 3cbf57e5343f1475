/**
 * state-hash: all replicas have the same state at an index, whether they applied the whole log or
 * loaded a snapshot. That state matches the reference store (state-machine-safety).
 *
 * The hash chain covers the commands and their results. The content covers keys, values, revisions,
 * expiry times, sessions, counters and log time. Digests are compared with the records themselves
 * periodically, and in full at the end of a run.
 */

import { checkWholeStore } from '../../../src/core/apply/check.ts';
import { store as machine } from '../../../src/core/apply/step.ts';
import type { StoreState } from '../../../src/core/engine/state.ts';
import { liveKeys, logicalBytes, recordsDigest } from '../../../src/core/engine/totals.ts';
import type { Group } from '../../../src/node/group.ts';
import type { GroupRecord, Replica } from '../online/records.ts';
import { violate } from '../online/violate.ts';
import { checkScrub } from './divergence-detection.ts';
import { ageAndCopy } from './large-counters.ts';
import { checkSlabReuse } from './memory-bounds.ts';

export interface Content {
  readonly low: number;
  readonly high: number;
  readonly sessionsLow: number;
  readonly sessionsHigh: number;
  readonly keys: number;
  readonly logicalBytes: number;
  readonly revision: number;
  readonly logTime: number;
  readonly clockOffset: number;
  readonly sessionTime: number;
  readonly uses: number;
  readonly resultBytes: number;
}

/** Checking one shard costs as much as several turns. */
const SHARD_CHECK_INDICES = 8;

function contentOf(state: StoreState): Content {
  const { sessions, revision, logTime, clockOffset } = state;
  const { low, high } = recordsDigest(state);
  return {
    low,
    high,
    sessionsLow: sessions.digest.low,
    sessionsHigh: sessions.digest.high,
    keys: liveKeys(state),
    logicalBytes: logicalBytes(state),
    revision,
    logTime,
    clockOffset,
    sessionTime: sessions.time,
    uses: sessions.useCount,
    resultBytes: sessions.resultBytes,
  };
}

/** Call when `state` has applied entries since the last check. */
function checkContent({ contents, reference }: GroupRecord, state: StoreState): void {
  const { appliedIndex } = state;
  const content = contentOf(state);
  reference.checkDigest(state, content.low);
  const known = contents.get(appliedIndex);
  if (known === undefined) contents.set(appliedIndex, content);
  else compare(known, content, appliedIndex);
  if (appliedIndex % SHARD_CHECK_INDICES === 0) machine.check(state);
}

function compare(known: Content, content: Content, index: number): void {
  for (const name of Object.keys(known) as (keyof Content)[]) {
    if (known[name] === content[name]) continue;
    const values = `${known[name]} and ${content[name]}`;
    violate('state-hash', `replicas differ at ${index} in ${name}: ${values}`);
  }
}

/** Checks a whole store at the end of a run, and destroys it. `isOld` adds large-counters.ts. */
export function checkWhole(state: StoreState, isOld: boolean): void {
  checkWholeStore(state);
  const copy = isOld ? ageAndCopy(state) : null;
  if (copy !== null) compare(contentOf(state), contentOf(copy), state.appliedIndex);
  checkSlabReuse(state);
  checkScrub(state);
}

export function isNewChain({ store: { lastChecked } }: Replica, store: Group['store']): boolean {
  const { appliedIndex, chainHigh, chainLow } = store;
  if (appliedIndex === 0) return false;
  const isOld = lastChecked.chainHigh === chainHigh && lastChecked.chainLow === chainLow;
  if (isOld && lastChecked.chainIndex === appliedIndex) return false;
  lastChecked.chainIndex = appliedIndex;
  lastChecked.chainHigh = chainHigh;
  lastChecked.chainLow = chainLow;
  return true;
}

export function checkState({ group }: Replica, { store, rebuild, install }: Group): void {
  const { incoming } = install;
  checkChain(group, store);
  if (incoming === null && rebuild === null) checkContent(group, store);
}

function checkChain(group: GroupRecord, store: Group['store']): void {
  const { appliedIndex, chainHigh, chainLow } = store;
  const chain = `${chainHigh}:${chainLow}`;
  const known = group.chains.get(appliedIndex);
  if (known === undefined) group.chains.set(appliedIndex, chain);
  // The reference goes first, because it can say what differs.
  group.reference.check(store);
  if ((known ?? chain) !== chain) violate('state-hash', `replicas differ at ${appliedIndex}`);
}
