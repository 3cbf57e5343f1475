/**
 * Runs WAL recovery on a copy of a node's synced bytes. This shows what the node would find after a
 * power loss, without crashing it. The durability invariants check the result. A disk that may be
 * damaged is skipped, because the node would repair that log.
 */
import { assert } from '../../../src/base/assert.ts';
import { type GroupId, millis } from '../../../src/base/units.ts';
import type { DiskCompletion, DiskOperation } from '../../../src/core/disk.ts';
import { entryIndex, entryTerm } from '../../../src/core/entry.ts';
import { lastIndex, lastTerm, termAt } from '../../../src/core/raft/log.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import type { RecoveredGroup } from '../../../src/core/types.ts';
import { newWalOut, type WalConfig, type WalRecovery } from '../../../src/core/wal/state.ts';
import { wal } from '../../../src/core/wal/step.ts';
import type { NodeState } from '../../../src/node/state.ts';
import type { RecoveredLog } from './records.ts';

const STEPS_MAX = 100_000;
const NOTHING = new Uint8Array(0);

export interface SyncedFile {
  readonly name: string;
  readonly bytes: Uint8Array;
}

/** Recovers a WAL from `files`. Pass copies, because recovery may write to them. */
export function recoverFrom(files: readonly SyncedFile[], config: WalConfig): WalRecovery {
  const copies = new Map(files.map(({ name, bytes }) => [name, bytes]));
  const state = wal.init(config);
  const out = newWalOut();
  wal.step(state, { kind: 'open' }, millis(0), out);
  for (let step = 0; out.recovered === null; step++) {
    const submission = out.submissions.shift();
    assert(submission !== undefined && step < STEPS_MAX, 'availability', 'recovery is stalled');
    const { ticket, operation } = submission;
    const completion = { ...perform(copies, operation), ticket };
    wal.step(state, { kind: 'disk', completion }, millis(0), out);
    assert(out.failed === null, 'availability', 'recovery failed on an undamaged disk');
  }
  return out.recovered;
}

type Outcome = Omit<DiskCompletion, 'ticket'>;

const DONE: Outcome = { code: 'OK', bytes: NOTHING, files: [] };

export function perform(files: Map<string, Uint8Array>, operation: DiskOperation): Outcome {
  switch (operation.kind) {
    case 'list': {
      const listed = [...files].map(([name, bytes]) => ({ name, bytes: bytes.length }));
      return { ...DONE, files: listed };
    }
    case 'read': {
      const { file, offset, length } = operation;
      const bytes = files.get(file);
      if (bytes === undefined) return { ...DONE, code: 'ENOENT' };
      return { ...DONE, bytes: bytes.subarray(offset, offset + length) };
    }
    case 'create':
      files.set(operation.file, resized(files.get(operation.file) ?? NOTHING, operation.bytes));
      return DONE;
    case 'write':
      return write(files, operation);
    case 'rename':
      files.set(operation.target, files.get(operation.source) ?? NOTHING);
      files.delete(operation.source);
      return DONE;
    case 'remove':
      files.delete(operation.file);
      return DONE;
    default:
      return DONE;
  }
}

function write(
  files: Map<string, Uint8Array>,
  { file, offset, parts }: DiskOperation & { readonly kind: 'write' },
): Outcome {
  let end = offset;
  for (const part of parts) end += part.length;
  const bytes = resized(files.get(file) ?? NOTHING, end);
  let at = offset;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  files.set(file, bytes);
  return DONE;
}

function resized(bytes: Uint8Array, length: number): Uint8Array {
  if (bytes.length >= length) return bytes;
  const longer = new Uint8Array(length);
  longer.set(bytes);
  return longer;
}

/** The log that a recovered group would start with. */
export function logOnDisk({ entries, snapshotIndex }: RecoveredGroup): RecoveredLog {
  const first = entries[0] === undefined ? snapshotIndex + 1 : entryIndex(entries[0]);
  return {
    baseIndex: first - 1,
    lastIndex: Math.max(snapshotIndex, first + entries.length - 1),
    termAt: (index) => {
      const entry = entries[index - first];
      return entry === undefined ? null : entryTerm(entry);
    },
  };
}

const EXTRA_RECOVERIES = 3;

interface Seen {
  readonly ends: Map<GroupId, { index: number; term: number }>;
  confirmed: number;
  due: number;
}

/**
 * Schedules extra recoveries while the disk may hold truncated data: after entries were replaced
 * (their writes may still complete), and after a start that found a torn tail. Each runs right
 * after a sync.
 */
export class RecoverySchedule {
  readonly #seen = new WeakMap<NodeState, Seen>();

  afterTurn(state: NodeState): boolean {
    const { wal, groups, recovery } = state;
    if (wal === null) return false;
    let seen = this.#seen.get(state);
    if (seen === undefined) {
      seen = {
        ends: new Map(),
        confirmed: 0,
        due: recovery?.verdict === 'torn' ? EXTRA_RECOVERIES : 0,
      };
      this.#seen.set(state, seen);
    }
    for (const { id, raft } of groups) if (isReplaced(seen, id, raft)) seen.due = EXTRA_RECOVERIES;
    if (wal.durableTicket === seen.confirmed) return false;
    seen.confirmed = wal.durableTicket;
    if (seen.due === 0) return false;
    seen.due--;
    return true;
  }
}

/** Whether the previous last entry has been replaced. Records the new end of the log. */
function isReplaced({ ends }: Seen, id: GroupId, { log }: RaftState): boolean {
  let end = ends.get(id);
  if (end === undefined) {
    end = { index: 0, term: 0 };
    ends.set(id, end);
  }
  const held =
    end.index < log.baseIndex ? end.term : termAt(log, end.index as typeof log.baseIndex);
  const isGone = held !== end.term;
  end.index = lastIndex(log);
  end.term = lastTerm(log);
  return isGone;
}
