/**
 * The entry point for one group's snapshot files and transfers.
 *
 *   file-format.ts message.ts   encoding (docs/internals/formats/snapshot.md)
 *   files.ts                    tracking and removing files
 *   temp-file.ts                bytes → a durable file
 *   save.ts receive.ts          the two sources of those bytes
 *   scan.ts load.ts             a file → verified bytes
 *   send.ts                     a file → another node
 *
 * Transfers follow Raft's InstallSnapshot (thesis, chapter 5), but the receiver sets the offset.
 * This machine treats content as opaque and does not decide when to save or send. The store writes
 * and reads the content, Raft requests transfers, and the node connects them.
 */
import { assert, unreachable } from '../../base/assert.ts';
import { type Millis, NEVER } from '../../base/units.ts';
import type { Core } from '../core.ts';
import type { DiskCompletion } from '../disk.ts';
import { checkSnapshots } from './check.ts';
import type { EventOf, SnapshotsEvent } from './event.ts';
import { dropFile, listed, open, pin, release, removed, removeReleased } from './files.ts';
import { beginLoad, loadRead } from './load.ts';
import { decodeAnswer, decodeChunk, MESSAGE_TYPE } from './message.ts';
import type { SnapshotsOut } from './out.ts';
import {
  endIncoming,
  expireIncoming,
  incomingDeadline,
  onIncomingResult,
  receiveChunk,
} from './receive.ts';
import { abortSave, beginSave, endSave, onSaveResult, saveBytes } from './save.ts';
import {
  advanceTransfers,
  askToSend,
  cancelSends,
  chunkRead,
  markDamaged,
  receiveAnswer,
  restartTransfers,
  transferDeadline,
  watchTransfers,
} from './send.ts';
import { findFile, initSnapshots, type SnapshotsConfig, type SnapshotsState } from './state.ts';
import { advanceWriter, onWriterCompletion } from './temp-file.ts';

export const snapshots: Core<SnapshotsConfig, SnapshotsState, SnapshotsEvent, SnapshotsOut> = {
  init: initSnapshots,
  step,
  deadline,
  check: checkSnapshots,
};

function step(state: SnapshotsState, event: SnapshotsEvent, now: Millis, out: SnapshotsOut): void {
  if (event.kind === 'open') open(state, out, event.mark);
  else if (event.kind === 'disk') completed(state, event.completion, now, out);
  else if (state.phase === 'open') dispatch(state, event, now, out);
  else assert(mayIgnore(state, event), 'internal', 'snapshots used before they are open');
  if (state.phase === 'open') advance(state, now, out);
  out.failed = state.failure;
}

function deadline(state: SnapshotsState): Millis {
  const isIdle = state.transfers.length === 0 && state.receiving === null;
  if (isIdle || state.phase !== 'open') return NEVER;
  return Math.min(transferDeadline(state), incomingDeadline(state)) as Millis;
}

/** Events that are safe to drop while not open, because they repeat or may be lost anyway. */
function mayIgnore({ phase }: SnapshotsState, { kind }: SnapshotsEvent): boolean {
  if (phase === 'failed') return true;
  return kind === 'tick' || kind === 'message' || kind === 'send' || kind === 'cancel-sends';
}

/** Starts the work that is possible now. Runs after every event. */
function advance(state: SnapshotsState, now: Millis, out: SnapshotsOut): void {
  advanceTransfers(state, out, now);
  removeReleased(state, out);
  advanceWriter(state, out, state.own);
  advanceWriter(state, out, state.incoming);
}

function dispatch(
  state: SnapshotsState,
  event: Exclude<SnapshotsEvent, { readonly kind: 'open' | 'disk' }>,
  now: Millis,
  out: SnapshotsOut,
): void {
  switch (event.kind) {
    case 'tick':
      watchTransfers(state, out, now);
      expireIncoming(state, now);
      break;
    case 'save-begin':
      beginSave(state, out, event.meta, event.valueFiles);
      break;
    case 'save':
      saveBytes(state, event.bytes);
      break;
    case 'save-end':
      endSave(state);
      break;
    case 'save-abort':
      abortSave(state);
      break;
    case 'discard':
      dropFile(state, out, findFile(state, event.index)!);
      break;
    case 'load':
      beginLoad(state, out, event.index);
      break;
    case 'release':
      release(state, event.index);
      break;
    case 'pin':
      pin(state, event.index, event.isPinned);
      break;
    case 'send':
      askToSend(state, out, event, now);
      break;
    case 'exported':
      event.file.exported = event.exported;
      restartTransfers(state, event.file, now);
      break;
    case 'unexportable':
      markDamaged(state, out, event.file, now);
      break;
    case 'cancel-sends':
      cancelSends(state);
      break;
    case 'message':
      receive(state, event, now, out);
      break;
    case 'installed':
    case 'skipped':
    case 'rejected':
      endIncoming(state, out, event.index, event.kind);
      break;
    default:
      unreachable(event);
  }
}

/** Drops malformed messages. */
function receive(state: SnapshotsState, event: EventOf<'message'>, now: Millis, out: SnapshotsOut) {
  const { from, type, body } = event;
  if (type === MESSAGE_TYPE.CHUNK) {
    const chunk = decodeChunk(body);
    if (chunk !== null) receiveChunk(state, out, { ...event, chunk }, now);
  } else if (type === MESSAGE_TYPE.ANSWER) {
    const answer = decodeAnswer(body);
    if (answer !== null) receiveAnswer(state, out, { from, answer }, now);
  }
}

function completed(
  state: SnapshotsState,
  completion: DiskCompletion,
  now: Millis,
  out: SnapshotsOut,
): void {
  const pending = state.pending.get(completion.ticket);
  assert(pending !== undefined, 'internal', 'a completion with an unknown ticket');
  state.pending.delete(completion.ticket);
  if (state.phase === 'failed') return;
  switch (pending.kind) {
    case 'list':
      listed(state, out, completion, pending.mark);
      break;
    case 'removal':
      removed(state, out, completion, pending.file);
      break;
    case 'writer': {
      const result = onWriterCompletion(state, pending, completion);
      if (pending.writer.kind === 'own') onSaveResult(state, out, result);
      else onIncomingResult(state, out, result);
      break;
    }
    case 'load':
      loadRead(state, out, pending.load, completion);
      break;
    case 'send':
      chunkRead(state, out, pending, completion, now);
      break;
    default:
      unreachable(pending);
  }
}
