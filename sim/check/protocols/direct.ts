/** Invariants of direct reads. They hold between turns. */
import { assert } from '../../../src/base/assert.ts';
import { CATALOG_GROUP } from '../../../src/core/types.ts';
import { findGroup } from '../../../src/node/common.ts';
import { PERMIT_MS_MAX } from '../../../src/node/direct/permit.ts';
import { isInsideEntry } from '../../../src/node/direct/state.ts';
import type { DirectView } from '../../../src/node/direct/view.ts';

export function checkDirectReads(node: DirectView): void {
  const { source, permit, isGateOpen, waits } = node.direct;
  const isUnused = !isGateOpen && waits.length === 0;
  assert(source !== null || isUnused, 'linearizable', 'the reader goes on without the core');
  assert(isGateOpen || permit.end === 0, 'linearizable', 'a permit stands at a closed gate');
  if (!isGateOpen) return;
  const { store, raft } = findGroup(node, CATALOG_GROUP)!;
  assert(!isInsideEntry(store), 'linearizable', 'the gate is open inside an entry');
  assert(permit.horizon >= store.logTime, 'linearizable', 'the horizon is behind log time');
  if (permit.end === 0) return;
  assert(permit.end <= node.now + PERMIT_MS_MAX, 'liveness', 'a permit outlasts a stalled core');
  assert(raft.leading?.transfer === null, 'linearizable', 'a permit without a settled leader');
  const isCurrent = store.appliedIndex === raft.commitIndex;
  assert(isCurrent, 'linearizable', 'a permit stands although the table lacks a commit');
}
