/**
 * liveness: a snapshot that was started gets finished. A node that starts over for each newer
 * snapshot never finishes under load, and no other check notices.
 *
 * 1. A node does not abandon the snapshot that it is saving for the next one.
 * 2. A leader keeps sending the same file while that file is intact. Progress resets the timeout,
 *    so a large file may take as long as it needs.
 * 3. A follower verifies a fully received file and does not abandon it for the next leader's.
 * 4. Raft, the group and the snapshot machine agree on what is in progress. Otherwise one waits
 *    forever for work that another has ended.
 */
import type { Save, SnapshotFile, TempFile, Transfer } from '../../../src/core/snapshots/work.ts';
import type { Group } from '../../../src/node/group.ts';
import { nodeDeadline } from '../../../src/node/housekeeping.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';

export class SnapshotProgressCheck {
  /** The save in progress at the end of each group's last turn. */
  readonly #saves = new WeakMap<Group, Save | null>();
  readonly #sent = new WeakMap<Transfer, SnapshotFile | null>();
  readonly #acked = new WeakMap<Transfer, Pick<Transfer, 'round' | 'ackedBytes'>>();
  /** Files that were fully received but not yet renamed. */
  readonly #whole = new WeakMap<Group, TempFile>();

  afterTurn(node: NodeState): void {
    const { config, groups, now } = node;
    for (const group of groups) {
      const { save, transfers } = group.files;
      const before = this.#saves.get(group) ?? null;
      if (save !== before) {
        if (save !== null && before !== null) checkSaved(config.id, group, before);
        this.#saves.set(group, save);
      }
      for (const transfer of transfers) {
        this.#checkTransfer(config.id, group, transfer);
        this.#checkTimeoutReset(transfer, now);
      }
      this.#checkIncoming(config.id, group);
      this.#checkStage(node, group);
    }
  }

  /** Outside the load itself, an install may wait only for committed entries to become durable. */
  #checkStage(node: NodeState, { install: { incoming }, raft }: Group): void {
    if (incoming === null || incoming.stage === 'loading') return;
    if (incoming.stage === 'loaded' && raft.durableIndex < raft.commitIndex) return;
    if (nodeDeadline(node) <= node.now) return;
    violate('liveness', `node ${node.config.id} sleeps with a snapshot in stage ${incoming.stage}`);
  }

  #checkTimeoutReset(transfer: Transfer, now: number): void {
    const { file, to, round, ackedBytes, progressAt } = transfer;
    if (file === null) {
      this.#acked.delete(transfer);
      return;
    }
    const before = this.#acked.get(transfer);
    this.#acked.set(transfer, { round, ackedBytes });
    if (
      before !== undefined &&
      before.round === round &&
      ackedBytes > before.ackedBytes &&
      progressAt !== now
    ) {
      violate('liveness', `the snapshot for node ${to.id} advanced, but its timeout was not reset`);
    }
  }

  #checkIncoming(node: number, group: Group): void {
    const { tempFile } = group.files.incoming;
    const before = this.#whole.get(group);
    if (before === tempFile) return;
    if (before !== undefined) {
      if (tempFile !== null) checkEnded(node, group, before);
      this.#whole.delete(group);
    }
    if (tempFile?.isComplete === true) this.#whole.set(group, tempFile);
  }

  #checkTransfer(node: number, { files }: Group, transfer: Transfer): void {
    const { file, to } = transfer;
    const before = this.#sent.get(transfer) ?? null;
    if (file === before) return;
    this.#sent.set(transfer, file);
    if (file === null || before === null || before.status !== 'whole') return;
    if (!files.files.includes(before)) return;
    const message = `node ${node} sends node ${to.id} snapshot ${file.index}, and not the rest of`;
    violate('liveness', `${message} ${before.index}`);
  }
}

/** A new save may start once the previous one is complete or a leader's snapshot covers it. */
function checkSaved(node: number, { files }: Group, { meta }: Save): void {
  if (files.files.some(({ index }) => index >= meta.index)) return;
  violate('liveness', `node ${node} abandons snapshot ${meta.index} for the next one`);
}

/** A file that was rejected or completed has no pending disk operation. */
function checkEnded(node: number, { files, raft }: Group, before: TempFile): void {
  const { index } = before;
  if (index <= raft.commitIndex) return;
  for (const pending of files.pending.values()) {
    if (pending.kind !== 'writer' || pending.tempFile !== before) continue;
    violate('liveness', `node ${node} has all of snapshot ${index}, and begins with another`);
  }
}

/** Runs after a turn of a serving node. */
export function checkSnapshotStatesAgree({ config, groups }: NodeState): void {
  for (const { id, raft, rebuild, files, install, store } of groups) {
    const { incoming } = install;
    const subject = `group ${id} of node ${config.id}`;
    if (raft.isQuarantined !== (rebuild !== null)) {
      const what =
        rebuild === null ? 'is quarantined without a rebuild' : 'rebuilds without quarantine';
      violate('liveness', `${subject} ${what}`);
    }
    for (const { tempFile, isBusy, mayHaveFile } of [files.own, files.incoming]) {
      if (tempFile !== null || isBusy || !mayHaveFile) continue;
      violate('memory-bound', `${subject} keeps the file of an abandoned snapshot`);
    }
    if (rebuild?.isCatchUp === true && incoming === null) {
      violate('liveness', `${subject} has freed its state, and neither loads nor requests another`);
    }
    // A loaded snapshot waits for the end of a paused job.
    if (incoming?.stage === 'loading' && files.load === null && store.paused === null) {
      violate('liveness', `${subject} waits for a snapshot that is not being loaded`);
    }
  }
}
