/**
 * The loaded scripts. They are records of a system table, changed through the request's draft.
 * docs/internals/formats/apply.md has the rules.
 *
 *   SHA-1 in hex   u64 place · source          place 0: SCRIPT LOAD has pinned it
 *   u64 place      SHA-1 in hex                the queue of the others, oldest first
 *   `queue`        u64 first place · u64 next place · u64 pinned bytes · u64 queued bytes
 *
 * The queue lies in the table too, so snapshots and discarded drafts need no code for it.
 */

import { getU64BE, putU64BE } from '../../../base/bytes.ts';
import { asciiBytes } from '../../../base/text.ts';
import { WORK } from '../../budget/budget.ts';
import { SINCE } from '../../capabilities.ts';
import { isClosed } from '../../engine/fence.ts';
import type { StoreState } from '../../engine/state.ts';
import { recordAt } from '../../engine/stored-records.ts';
import type { Draft } from '../../engine/transactions/draft.ts';
import type { DraftKey } from '../../engine/transactions/draft-key.ts';
import { SCRIPTS } from '../../types.ts';
import { evictionOf } from '../eviction/public.ts';
import { SHA_BYTES } from './forms.ts';

export const SCRIPTS_BYTES_MAX = 64 * 1024 * 1024;
/** This much fits even on a full quota or disk. A client must load the script that frees a lock. */
export const SCRIPTS_BYTES_RESERVED = 1024 * 1024;
/** The scripts that are not pinned take at most this share of a group's memory, or the reserve. */
const QUEUED_SHARE = 64;
export const QUEUE_PLACES = 10_000;
/** What a script counts towards those limits, besides its source. */
const OVERHEAD_BYTES = 256;

export const PLACE_BYTES = 8;
const PINNED = 0;
const QUEUE_KEY = asciiBytes('queue');

interface Queue {
  first: number;
  next: number;
  pinnedBytes: number;
  queuedBytes: number;
}

export const sourceOf = ({ value, valueAt, valueBytes }: DraftKey): Uint8Array =>
  value.subarray(valueAt + PLACE_BYTES, valueAt + valueBytes);

const placeOf = ({ value, valueAt }: DraftKey): number => getU64BE(value, valueAt);
const sizeOf = ({ valueBytes }: DraftKey): number => valueBytes - PLACE_BYTES + OVERHEAD_BYTES;

/** A script's source outside any request, or null. It is valid until the store's next step. */
export function loadedSource(state: StoreState, sha: Uint8Array): Uint8Array | null {
  const record = recordAt(state, SCRIPTS, sha.subarray(0, SHA_BYTES));
  if (record === null) return null;
  return record.bytes.subarray(record.valueAt + PLACE_BYTES, record.valueAt + record.valueBytes);
}

/** A program that writes its data into each source would otherwise crowd the keys out. */
function queuedBytesMax(state: StoreState): number {
  const { settings, limitBytes } = state;
  const eviction = evictionOf(state);
  // A restore or an importer must bring every script.
  if (settings!.featureLevel < SINCE.fewQueuedScripts || isClosed(state)) return SCRIPTS_BYTES_MAX;
  const shareBytes = eviction?.shareBytes ?? limitBytes;
  return Math.max(SCRIPTS_BYTES_RESERVED, Math.floor(shareBytes / QUEUED_SHARE));
}

export class Library {
  readonly #state: StoreState;
  readonly #draft: Draft;

  constructor(state: StoreState) {
    this.#state = state;
    this.#draft = state.scratch.transaction.draft;
  }

  /** The SHA-1 is in lower case. Its bytes must last as long as the draft. */
  find(bytes: Uint8Array, at: number): DraftKey {
    return this.#find(bytes, at, SHA_BYTES);
  }

  /** Notes a use. It writes only when the script has come halfway through the queue. */
  refresh(script: DraftKey): void {
    const place = placeOf(script);
    if (place === PINNED) return;
    const { value, valueAt } = this.#queueRecord();
    if (getU64BE(value, valueAt + 8) - place > QUEUE_PLACES / 2) this.#move(script, false);
  }

  pin(script: DraftKey): void {
    if (placeOf(script) !== PINNED) this.#move(script, true);
  }

  /** `spareBytes`: what the quota and the disk still allow. False: it cannot fit. */
  add(script: DraftKey, source: Uint8Array, isPinned: boolean, spareBytes: number): boolean {
    const queue = this.#readQueue();
    const size = source.length + OVERHEAD_BYTES;
    const held = queue.pinnedBytes + queue.queuedBytes;
    const limit = size <= spareBytes ? SCRIPTS_BYTES_MAX : Math.max(SCRIPTS_BYTES_RESERVED, held);
    if (queue.pinnedBytes + size > limit) return false;
    while (queue.pinnedBytes + queue.queuedBytes + size > limit) this.#evictFirst(queue);
    const queuedMax = isPinned ? SCRIPTS_BYTES_MAX : queuedBytesMax(this.#state);
    while (queue.queuedBytes > 0 && queue.queuedBytes + size > queuedMax) this.#evictFirst(queue);
    this.#store(queue, script, source, isPinned);
    return true;
  }

  flush(): void {
    const draft = this.#draft;
    if (!this.#queueRecord().exists) return;
    const before = draft.addedBytes;
    draft.flush(SCRIPTS);
    draft.scriptBytes += draft.addedBytes - before;
  }

  #move(script: DraftKey, isPinned: boolean): void {
    const queue = this.#readQueue();
    this.#write(this.#placeRecord(placeOf(script)), null);
    queue.queuedBytes -= sizeOf(script);
    this.#store(queue, script, sourceOf(script), isPinned);
  }

  #store(queue: Queue, script: DraftKey, source: Uint8Array, isPinned: boolean): void {
    const value = new Uint8Array(PLACE_BYTES + source.length);
    value.set(source, PLACE_BYTES);
    this.#draft.budget.spent += source.length;
    if (!isPinned) {
      if (queue.next - queue.first === QUEUE_PLACES) this.#evictFirst(queue);
      putU64BE(value, 0, queue.next);
      const sha = script.key.slice(script.keyAt, script.keyAt + SHA_BYTES);
      this.#write(this.#placeRecord(queue.next++), sha);
    }
    this.#write(script, value);
    queue[isPinned ? 'pinnedBytes' : 'queuedBytes'] += sizeOf(script);
    const record = new Uint8Array(32);
    const fields = [queue.first, queue.next, queue.pinnedBytes, queue.queuedBytes];
    for (const [n, field] of fields.entries()) putU64BE(record, 8 * n, field);
    this.#write(this.#queueRecord(), record);
  }

  /** The place is empty if its script has moved. */
  #evictFirst(queue: Queue): void {
    const place = this.#placeRecord(queue.first++);
    if (!place.exists) return;
    // The commit frees the record that holds these bytes.
    const script = this.find(place.value.slice(place.valueAt, place.valueAt + SHA_BYTES), 0);
    queue.queuedBytes -= sizeOf(script);
    this.#write(script, null);
    this.#write(place, null);
  }

  #readQueue(): Queue {
    const { exists, value, valueAt } = this.#queueRecord();
    if (!exists) return { first: 1, next: 1, pinnedBytes: 0, queuedBytes: 0 };
    const field = (n: number): number => getU64BE(value, valueAt + 8 * n);
    return { first: field(0), next: field(1), pinnedBytes: field(2), queuedBytes: field(3) };
  }

  #queueRecord(): DraftKey {
    return this.#find(QUEUE_KEY, 0, QUEUE_KEY.length);
  }

  #placeRecord(place: number): DraftKey {
    const key = new Uint8Array(PLACE_BYTES);
    putU64BE(key, 0, place);
    return this.#find(key, 0, PLACE_BYTES);
  }

  #find(bytes: Uint8Array, at: number, length: number): DraftKey {
    this.#draft.budget.spent += WORK.KEY;
    return this.#draft.find(bytes, at, length, SCRIPTS);
  }

  #write(key: DraftKey, value: Uint8Array | null): void {
    const draft = this.#draft;
    const before = draft.addedBytes;
    if (value === null) draft.remove(key);
    else draft.setValue(key, value, 0, value.length);
    draft.scriptBytes += draft.addedBytes - before;
  }
}
