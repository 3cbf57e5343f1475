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
import { sameMember } from '../../../src/core/members.ts';
import { newRecordView, readRecord } from '../../../src/core/store/record.ts';
import { newStoreOut, type StoreState } from '../../../src/core/store/state.ts';
import { store as machine } from '../../../src/core/store/step.ts';
import { TableWalk } from '../../../src/core/store/walk.ts';
import type { Member } from '../../../src/core/types.ts';
import type { Group } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { isQuorum } from '../online/quorum.ts';
import { violate } from '../online/violate.ts';

type Inquest = NonNullable<Group['hashes']['inquest']>;
type Chain = Inquest['chain'];

export class VerdictCheck {
  readonly #seen = new WeakSet<Inquest>();

  afterTurn({ config, groups }: NodeState): void {
    for (const group of groups) {
      const { inquest } = group.hashes;
      if (inquest === null || this.#seen.has(inquest)) continue;
      // With a verdict everybody who has answered is told, oneself first.
      if (!inquest.testimonies[0]!.isTold) continue;
      this.#seen.add(inquest);
      if (inquest.testimonies.some(({ chain }) => isOfQuorum(group, inquest, chain))) continue;
      violate('state-hash', `node ${config.id} says which state is right, and no quorum has it`);
    }
  }
}

/** The members may have changed in this very turn, after the verdict. */
function isOfQuorum({ raft }: Group, { testimonies }: Inquest, right: Chain): boolean {
  const has = (voter: Member): boolean =>
    testimonies.some(
      ({ member, chain }) =>
        sameMember(member, voter) && chain.high === right.high && chain.low === right.low,
    );
  return raft.configurations.slice(-2).some(({ configuration }) => isQuorum(configuration, has));
}

/** Of a node whose state is right; `isAnyWrong`: there is one whose state is not. */
export function checkNoFalseDivergence({ config, groups }: NodeState, isAnyWrong: boolean): void {
  for (const { rebuild, hashes: inquiry } of groups) {
    const isTied = inquiry.tiedIndex > 0 && !isAnyWrong;
    if (rebuild?.code !== 'STATE_DIVERGED' && !isTied) continue;
    violate('state-hash', `node ${config.id} takes a state for wrong that is right`);
  }
}

/** Small, so that a pass takes several slices. */
const BUDGET = 4;
/** Value bytes that take as much of it as a record, or more. */
const VALUE_BYTES = 512;
/** Between two passes, and more. */
const REST_SLICES = 64;
const NO_NOW = 0 as Millis;

export function checkScrub(state: StoreState): void {
  if (!spoilLast(state)) return;
  const { table, config } = state;
  const passSlices = (table.keys + table.contentBytes / VALUE_BYTES) / BUDGET;
  const out = newStoreOut();
  // The pass under way may have been there already.
  for (let left = state.scrubRest + 2 * passSlices + REST_SLICES; left > 0; left--) {
    try {
      machine.step(state, { kind: 'background', budget: BUDGET }, NO_NOW, out);
    } catch (error) {
      if (error instanceof InvariantViolation && error.checker === 'state-hash') return;
      throw error;
    }
  }
  violate(
    'state-hash',
    `group ${config.group} takes no notice of a value that has changed in memory`,
  );
}

/** Changes the last value in the order in which they are read; false: there is none. */
function spoilLast({ table, slab }: StoreState): boolean {
  const record = newRecordView();
  const walk = new TableWalk(table);
  let last = 0;
  for (walk.seek(0, 0); walk.address !== 0; walk.next()) {
    readRecord(slab.bytesAt(walk.address), slab.offsetAt(walk.address), record);
    if (record.valueBytes > 0) last = walk.address;
  }
  if (last === 0) return false;
  readRecord(slab.bytesAt(last), slab.offsetAt(last), record);
  record.bytes[record.valueAt]! ^= 1;
  return true;
}
