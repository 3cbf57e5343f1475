/**
 * availability: a node rejects work only for a reason that still holds.
 *
 * 1. A leader that reports overload has work in progress. A turn that waits for its own sync can
 *    begin and finish that work: it proposes one entry, refuses the next, and commits the first.
 * 2. A node never drops an undamaged frame as bad.
 * 3. A node that has just saved a snapshot does not report a lack of space for it.
 */
import { lastIndex } from '../../../src/core/raft/log.ts';
import type { Save } from '../../../src/core/snapshots/work.ts';
import type { Group } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';

/** A node's load at the end of its last turn. */
interface Known {
  readonly refused: number;
  /** The sum of its groups' commit indexes. */
  readonly committed: number;
  readonly isBusy: boolean;
  /** How many groups it led. */
  readonly leaderships: number;
}

export class RejectionCheck {
  readonly #known = new WeakMap<NodeState, Known>();
  readonly #saves = new WeakMap<Group, Save | null>();

  /** `isGarbled`: the run has damaged frames. */
  afterTurn(node: NodeState, isGarbled: boolean, hasSyncedInTurn: boolean): void {
    const { config, counters, groups } = node;
    if (counters.badFrames > 0 && !isGarbled) {
      violate('availability', `node ${config.id} drops a good frame as bad`);
    }
    this.#checkOverload(node, hasSyncedInTurn);
    for (const group of groups) this.#checkDiskSpace(config.id, group);
  }

  #checkOverload(node: NodeState, hasSyncedInTurn: boolean): void {
    const refused = node.counters.proposalsFailed.overloaded;
    const before = this.#known.get(node);
    const isBusy = node.groups.some(hasWork);
    let leaderships = 0;
    let committed = 0;
    for (const { raft } of node.groups) {
      if (raft.leading !== null) leaderships++;
      committed += raft.commitIndex;
    }
    const isSame = before?.isBusy === isBusy && before.leaderships === leaderships;
    if (isSame && before.refused === refused && before.committed === committed) return;
    this.#known.set(node, { refused, committed, isBusy, leaderships });
    if (refused === (before?.refused ?? 0) || isBusy || before?.isBusy === true) return;
    if (hasSyncedInTurn && before !== undefined && committed > before.committed) return;
    // The node stepped down in this turn and dropped its pending work.
    if (leaderships < (before?.leaderships ?? 0)) return;
    violate(
      'availability',
      `node ${node.config.id} has nothing to do, but rejects a write as overloaded`,
    );
  }

  #checkDiskSpace(node: number, group: Group): void {
    const { files } = group;
    const { isOutOfSpace } = group.saving;
    const before = this.#saves.get(group) ?? null;
    if (files.save === before) return;
    this.#saves.set(group, files.save);
    if (before === null || !isOutOfSpace) return;
    // The index does not tell: after a repair, a node saves the snapshot that it already has again.
    if (!files.files.some(({ valueFiles }) => valueFiles === before.valueFiles)) return;
    violate('availability', `node ${node} saved a snapshot, but reports no space for it`);
  }
}

/**
 * Whether an entry is uncommitted, awaited, or abandoned but still able to commit. Followers count
 * too, because they may have led earlier in this turn.
 */
function hasWork({ raft, proposals }: Group): boolean {
  const { waiting, lastTimedOut } = proposals;
  if (waiting.length > 0 || raft.commitIndex < lastIndex(raft.log)) return true;
  return lastTimedOut?.term === raft.currentTerm && lastTimedOut.index > raft.commitIndex;
}
