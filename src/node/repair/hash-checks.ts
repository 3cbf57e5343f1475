/**
 * Drives the hash checks that compare the replicas' states, and acts on their results.
 *
 * A replica in the minority is quarantined and rebuilds its state (rebuild.ts). In a tie the leader
 * stops serving. It takes no snapshot either, because its state may be the wrong one.
 */

import { ZERO_INDEX } from '../../base/units.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { CHANNEL, type PeerFrameView } from '../../core/protocol/peer-frame.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { decodeChain, encodeChain, HASH_TYPE } from '../../core/state-hashes/codec.ts';
import { type ChainAt, type HashesEvent, newHashesOut } from '../../core/state-hashes/state.ts';
import { hashes } from '../../core/state-hashes/step.ts';
import type { Member } from '../../core/types.ts';
import { wake } from '../common.ts';
import { type Group, isLeading } from '../group.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { afterJob } from '../requests/store-jobs.ts';
import { beginRebuild } from './rebuild.ts';
import type { HashCheckView, RepairView } from './view.ts';

const chainAt = ({ appliedIndex: index, chainLow: low, chainHigh: high }: StoreState): ChainAt => ({
  index,
  low,
  high,
});

/** Null if this node did not compute the hash chain: it came with a snapshot, or is lost. */
function chainOf({ store, rebuild, install }: Group): ChainAt | null {
  const { lastIndex } = install;
  return rebuild !== null || store.appliedIndex <= lastIndex ? null : chainAt(store);
}

function stepHashes(node: HashCheckView, group: Group, event: HashesEvent): void {
  wake(node, group);
  const out = newHashesOut();
  hashes.step(group.hashes, event, node.now, out);
  node.counters.stateHashMismatches += out.mismatches;
  for (const { to, type, chain } of out.messages) {
    const head = { channel: CHANNEL.HASH, type, group: group.id };
    node.peers!.send(to, head, [encodeChain(chain)]);
  }
  if (out.messages.some(({ type }) => type === HASH_TYPE.CHAIN)) broadcastCommit(node, group);
  if (out.minority === null) return;
  const detail = `at index ${out.minority.index} most voters have another state`;
  afterJob(node, group, () => {
    if (group.rebuild === null) beginRebuild(node, group, 'STATE_DIVERGED', detail);
  });
}

/**
 * A follower responds once it has applied the index. In an idle group it would learn of the commit
 * only with the next heartbeat. A read round without requests tells it now.
 */
function broadcastCommit(node: HashCheckView, group: Group): void {
  stepRaft(node, group, { kind: 'read', id: group.readRounds.nextId++, minIndex: ZERO_INDEX });
}

/** Requests a hash check of the current state, and returns the chain to be confirmed. */
export function requestHashCheck(node: HashCheckView, group: Group): ChainAt {
  const chain = chainAt(group.store);
  const leader = group.raft.leaderMember;
  stepHashes(node, group, { kind: 'early-check', chain, leader });
  return chain;
}

/** An installed snapshot counts as confirmed, because a majority confirmed it to its sender. */
export function noteInstalled(node: HashCheckView, group: Group): void {
  stepHashes(node, group, { kind: 'installed', chain: chainAt(group.store) });
}

/** Runs after each applied entry, because a hash check may wait for exactly that index. */
export function noteApplied(node: RepairView, group: Group): void {
  const { awaited } = group.hashes;
  if (awaited === null || group.store.appliedIndex < awaited.chain.index) return;
  const chain = chainOf(group);
  if (chain !== null) stepHashes(node, group, { kind: 'applied', chain });
}

export function tickHashes(node: RepairView): void {
  for (const group of node.awake) {
    if (isLeading(group)) {
      if (node.now < group.hashes.askAt) continue;
      const configuration = currentConfiguration(group.raft);
      stepHashes(node, group, { kind: 'tick', applied: chainOf(group), configuration });
    } else if (group.hashes.hashCheck !== null) stepHashes(node, group, { kind: 'deposed' });
  }
}

export function receiveHash(
  node: RepairView,
  group: Group,
  view: PeerFrameView,
  from: Member,
): void {
  const chain = decodeChain(view.bytes.subarray(view.bodyAt, view.bodyAt + view.bodyBytes));
  if (chain === null) {
    node.counters.badFrames++;
    return;
  }
  const configuration = currentConfiguration(group.raft);
  const applied = chainOf(group);
  const { type } = view;
  stepHashes(node, group, { kind: 'message', from, type, chain, applied, configuration });
}
