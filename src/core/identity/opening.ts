/**
 * Reads or creates the identity of a data directory, and binds it to one cluster.
 *
 *   list ─▶ no file, no data ─▶ draft ─▶ sync ─▶ rename ─▶ sync directory ─▶ identity
 *        └▶ file ─▶ read ─▶ (bad: reread, uncached) ─▶ sync, sync directory ─▶ identity
 *
 * 1. A directory is formatted once. One that has data but no identity is never formatted.
 * 2. The file is replaced atomically: a crash leaves the old one or the new one.
 * 3. A crashed process may have left the file unsynced, so it is synced before use.
 * 4. A store adopts one cluster id and refuses any other. The log exists by then, and the file
 *    records that. A file of an earlier version is rewritten with the same id.
 * 5. Discarding a store changes its id first, atomically. Every log file carries the old store id,
 *    so the new store never reads one as its own, even after a crash.
 */
import { assert } from '../../base/assert.ts';
import type { ErrorCode } from '../../base/errors.ts';
import type { ClusterId, StoreId } from '../../base/units.ts';
import type { DiskCompletion, DiskFile, DiskOperation } from '../disk.ts';
import { decodeIdentity, encodeIdentity, IDENTITY_BYTES } from './format.ts';
import type { Identity, IdentityOut, IdentityState } from './state.ts';
import { IDENTITY_DRAFT, IDENTITY_FILE } from './state.ts';

const NEW_STORE = { clusterId: null, hasLog: false, isSetBack: false } as const;

export function openIdentity(
  state: IdentityState,
  storeWords: readonly number[],
  out: IdentityOut,
): void {
  assert(state.phase === 'closed', 'internal', 'an identity is opened once');
  assert(storeWords.length === 4, 'internal', 'a store id takes four words');
  state.phase = 'opening';
  state.storeWords = storeWords;
  submit(state, { kind: 'list' }, out);
}

function submit(state: IdentityState, operation: DiskOperation, out: IdentityOut): void {
  state.pending = { ticket: state.nextDiskTicket++, operation };
  out.submissions.push(state.pending);
}

function fail(state: IdentityState, code: ErrorCode, detail: string, out: IdentityOut): void {
  state.phase = 'failed';
  state.failure = { code, detail };
  state.plan.length = 0;
  out.failed = state.failure;
}

export function onCompletion(
  state: IdentityState,
  completion: DiskCompletion,
  out: IdentityOut,
): void {
  const { pending } = state;
  if (pending === null || completion.ticket !== pending.ticket) return;
  state.pending = null;
  const { kind } = pending.operation;
  if (completion.code !== 'OK') {
    fail(state, 'DISK_FAILED', `${completion.code} in ${kind} of the identity file`, out);
  } else if (kind === 'list') onListed(state, completion.files, out);
  else if (kind === 'read') onRead(state, completion.bytes, out);
  else runPlan(state, out);
}

function onListed(state: IdentityState, files: readonly DiskFile[], out: IdentityOut): void {
  if (files.some(({ name }) => name === IDENTITY_FILE)) {
    readFile(state, out);
    return;
  }
  const { dataPrefixes, nodeId } = state.config;
  const isData = ({ name }: DiskFile): boolean =>
    dataPrefixes.some((prefix) => name.startsWith(prefix));
  if (files.some(isData)) {
    fail(state, 'DATA_DIR_FOREIGN', 'there is data, but no identity file', out);
    return;
  }
  const storeId = storeIdOf(state.storeWords);
  replaceFile(state, { nodeId, storeId, ...NEW_STORE }, out);
}

function storeIdOf(words: readonly number[]): StoreId {
  let text = '';
  for (const word of words) text += (word >>> 0).toString(16).padStart(8, '0');
  return text as StoreId;
}

function readFile(state: IdentityState, out: IdentityOut): void {
  const file = IDENTITY_FILE;
  // Read one extra byte to detect a file that is too long.
  const length = IDENTITY_BYTES + 1;
  submit(state, { kind: 'read', file, offset: 0, length, fresh: state.isReadAgain }, out);
}

function onRead(state: IdentityState, bytes: Uint8Array, out: IdentityOut): void {
  const reading = decodeIdentity(bytes);
  if (reading.kind === 'newer') {
    fail(state, 'DATA_DIR_TOO_NEW', `identity of version ${reading.version}`, out);
  } else if (reading.kind === 'damaged') {
    if (state.isReadAgain) {
      fail(state, 'DATA_DIR_FOREIGN', 'the identity file cannot be read', out);
      return;
    }
    state.isReadAgain = true;
    readFile(state, out);
  } else if (reading.identity.nodeId !== state.config.nodeId) {
    const { nodeId } = reading.identity;
    fail(state, 'DATA_DIR_FOREIGN', `the data belongs to node ${nodeId}`, out);
  } else {
    state.draft = reading.identity;
    state.plan.push({ kind: 'sync', file: IDENTITY_FILE }, { kind: 'sync-directory' });
    runPlan(state, out);
  }
}

function replaceFile(state: IdentityState, draft: Identity, out: IdentityOut): void {
  const file = IDENTITY_DRAFT;
  state.draft = draft;
  state.plan.push(
    { kind: 'create', file, bytes: IDENTITY_BYTES },
    { kind: 'write', file, offset: 0, parts: [encodeIdentity(draft)], sync: true },
    { kind: 'rename', source: file, target: IDENTITY_FILE },
    { kind: 'sync-directory' },
  );
  runPlan(state, out);
}

/** Takes the next step; after the last one the draft is the identity. */
function runPlan(state: IdentityState, out: IdentityOut): void {
  const operation = state.plan.shift();
  if (operation !== undefined) {
    submit(state, operation, out);
    return;
  }
  state.phase = 'open';
  state.identity = state.draft;
  state.draft = null;
  out.identity = state.identity;
}

export function adopt(state: IdentityState, clusterId: ClusterId, out: IdentityOut): void {
  if (state.phase === 'failed') {
    out.failed = state.failure;
    return;
  }
  const { identity } = state;
  assert(identity !== null, 'effect-order', 'adopt before the identity is known');
  const { clusterId: known, hasLog } = state.draft ?? identity;
  if (known !== null && known !== clusterId) {
    out.refused = { code: 'WRONG_CLUSTER', detail: `this store belongs to cluster ${known}` };
  } else if (!hasLog) {
    replaceFile(state, { ...identity, clusterId, hasLog: true }, out);
  } else if (state.draft === null) {
    out.identity = identity;
  }
}

export function markSetBack(state: IdentityState, out: IdentityOut): void {
  const { identity } = state;
  assert(identity !== null && state.draft === null, 'effect-order', 'no store to mark yet');
  replaceFile(state, { ...identity, isSetBack: true }, out);
}

export function reformat(
  state: IdentityState,
  storeWords: readonly number[],
  out: IdentityOut,
): void {
  if (state.phase === 'failed') {
    out.failed = state.failure;
    return;
  }
  const { identity } = state;
  assert(identity !== null && state.draft === null, 'effect-order', 'no store to discard yet');
  assert(storeWords.length === 4, 'internal', 'a store id takes four words');
  const storeId = storeIdOf(storeWords);
  assert(storeId !== identity.storeId, 'internal', 'a new store with the old id');
  state.identity = null;
  replaceFile(state, { nodeId: identity.nodeId, storeId, ...NEW_STORE }, out);
}
