/**
 * state-hash: nodes detect a wrong state, and never reject a correct one.
 *
 * 1. A leader declares a hash correct only if a quorum has it, in both halves of a joint
 *    configuration. Replicas with another hash discard their state.
 * 2. A correct replica never reports divergence. A hash check ties only if some replica is wrong.
 * 3. The scrubber finds a value that changed in memory within one pass. This check runs at the end
 *    of a run, because it destroys the store.
 */

import { InvariantViolation } from '../../../src/base/assert.ts';
import type { Millis } from '../../../src/base/units.ts';
import { store as machine } from '../../../src/core/apply/step.ts';
import { newStoreOut, type StoreState } from '../../../src/core/engine/state.ts';
import { TableIterator } from '../../../src/core/engine/table/iterator.ts';
import { HEAD_ONLY, newRecordView, readRecord } from '../../../src/core/engine/table/record.ts';
import { sameMember } from '../../../src/core/members.ts';
import type { Member } from '../../../src/core/types.ts';
import type { Group } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { isQuorum } from '../online/quorum.ts';
import { violate } from '../online/violate.ts';

type HashCheck = NonNullable<Group['hashes']['hashCheck']>;
type Chain = HashCheck['chain'];

export class VerdictCheck {
  readonly #seen = new WeakSet<HashCheck>();

  afterTurn({ config, groups }: NodeState): void {
    for (const group of groups) {
      const { hashCheck } = group.hashes;
      if (hashCheck === null || this.#seen.has(hashCheck)) continue;
      // The leader announces a verdict to every responder, starting with itself.
      if (!hashCheck.responses[0]!.isVerdictSent) continue;
      this.#seen.add(hashCheck);
      if (hashCheck.responses.some(({ chain }) => isOfQuorum(group, hashCheck, chain))) continue;
      violate('state-hash', `node ${config.id} declares a hash correct, but no quorum has it`);
    }
  }
}

/** Tries the last two configurations, because membership may have changed after the verdict. */
function isOfQuorum({ raft }: Group, { responses }: HashCheck, right: Chain): boolean {
  const has = (voter: Member): boolean =>
    responses.some(
      ({ member, chain }) =>
        sameMember(member, voter) && chain.high === right.high && chain.low === right.low,
    );
  return raft.configurations.slice(-2).some(({ configuration }) => isQuorum(configuration, has));
}

/** Call for a node with a correct state. `isAnyWrong`: some other node is corrupted. */
export function checkNoFalseDivergence({ config, groups }: NodeState, isAnyWrong: boolean): void {
  for (const { rebuild, hashes: hashState } of groups) {
    const isTied = hashState.tiedIndex > 0 && !isAnyWrong;
    if (rebuild?.code !== 'STATE_DIVERGED' && !isTied) continue;
    violate('state-hash', `node ${config.id} reports a correct state as diverged`);
  }
}

/** Small, so that a pass takes several slices. */
const BUDGET = 4;
/** This many value bytes cost about as much of the budget as one record. */
const VALUE_BYTES = 512;
/** Longer than the pause between two passes. */
const REST_SLICES = 64;
const NO_NOW = 0 as Millis;

export function checkScrub(state: StoreState): void {
  if (!corruptLastValue(state)) return;
  const { tables, config } = state;
  let passSlices = 0;
  for (const { keys, contentBytes } of tables) {
    passSlices += 1 + (keys + contentBytes / VALUE_BYTES) / BUDGET;
  }
  const out = newStoreOut();
  // Allow two passes, because the current one may already be past the value.
  for (let left = state.scrubPause + 2 * passSlices + REST_SLICES; left > 0; left--) {
    try {
      machine.step(state, { kind: 'background', budget: BUDGET }, NO_NOW, out);
    } catch (error) {
      if (error instanceof InvariantViolation && error.checker === 'state-hash') return;
      throw error;
    }
  }
  violate('state-hash', `group ${config.group} does not detect a value that changed in memory`);
}

/** Corrupts the last value in scrub order. Returns false if there is none. */
function corruptLastValue({ tables, slab }: StoreState): boolean {
  const record = newRecordView();
  let last = 0;
  for (const table of tables) {
    const walk = new TableIterator(table);
    for (walk.seek(0, 0); walk.address !== 0; walk.next()) {
      readRecord(slab.bytesAt(walk.address), slab.offsetAt(walk.address), record, HEAD_ONLY);
      if (record.valueBytes > 0 && !record.isCold) last = walk.address;
    }
  }
  if (last === 0) return false;
  readRecord(slab.bytesAt(last), slab.offsetAt(last), record, HEAD_ONLY);
  record.bytes[record.valueAt]! ^= 1;
  return true;
}
