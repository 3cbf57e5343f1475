/**
 * availability: a node rejects work only for a reason that still holds.
 *
 * 1. A leader that reports overload has work in progress.
 * 2. A node never drops an undamaged frame as bad.
 * 3. A node that has just saved a snapshot does not report a lack of space for it.
 */
import { lastIndex } from '../../../src/core/raft/log.ts';
import type { Save } from '../../../src/core/snapshots/work.ts';
import type { Group } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';

/** When a node's last turn ended. */
interface Known {
  readonly refused: number;
  readonly isBusy: boolean;
  /** How many groups it led. */
  readonly offices: number;
}

export class PretextCheck {
  readonly #known = new WeakMap<NodeState, Known>();
  readonly #saves = new WeakMap<Group, Save | null>();

  /** `isGarbled`: frames come damaged. */
  afterTurn(node: NodeState, isGarbled: boolean): void {
    const { config, counters, groups } = node;
    if (counters.badFrames > 0 && !isGarbled) {
      violate('availability', `node ${config.id} drops a good frame, and calls it bad`);
    }
    this.#checkOverload(node);
    for (const group of groups) this.#checkRoom(config.id, group);
  }

  #checkOverload(node: NodeState): void {
    const refused = node.counters.proposalsFailed.overloaded;
    const before = this.#known.get(node);
    const isBusy = node.groups.some(isAtWork);
    let offices = 0;
    for (const { raft } of node.groups) if (raft.leading !== null) offices++;
    const isSame = before?.isBusy === isBusy && before.offices === offices;
    if (isSame && before.refused === refused) return;
    this.#known.set(node, { refused, isBusy, offices });
    if (refused === (before?.refused ?? 0) || isBusy || before?.isBusy === true) return;
    // What it had to do went with its office, in this very turn.
    if (offices < (before?.offices ?? 0)) return;
    violate(
      'availability',
      `node ${node.config.id} has nothing to do, and is too busy for a write`,
    );
  }

  #checkRoom(node: number, group: Group): void {
    const { files, isSnapshotRoomless } = group;
    const before = this.#saves.get(group) ?? null;
    if (files.save === before) return;
    this.#saves.set(group, files.save);
    if (before === null || !isSnapshotRoomless) return;
    if (!files.files.some(({ index }) => index === before.meta.index)) return;
    violate(
      'availability',
      `node ${node} has kept a snapshot, and says that there is no room for it`,
    );
  }
}

/**
 * Something is not committed, or is waited for, or was given up and may still come. Whoever follows now may have led
 * in this very turn.
 */
function isAtWork({ raft, waiting, givenUp }: Group): boolean {
  if (waiting.length > 0 || raft.commitIndex < lastIndex(raft.log)) return true;
  return givenUp?.term === raft.currentTerm && givenUp.index > raft.commitIndex;
}
