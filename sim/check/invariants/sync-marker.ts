/**
 * durable-quorum: an idle WAL ends with a sync marker (docs/internals/formats/wal.md). Without a
 * later header, recovery would mistake a damaged last flush for a torn tail and drop acknowledged
 * data.
 *
 * The check reads the durable bytes of the file and does not trust the WAL's own state.
 */
import {
  BLOCK_BYTES,
  comparePositions,
  flushBytes,
  readFlushHeader,
} from '../../../src/core/wal/flush.ts';
import { tailOf, type WalState } from '../../../src/core/wal/state.ts';
import { violate } from '../online/violate.ts';

/** Time allowed for writing a marker after it is due. */
const GRACE_MS = 500;

export interface DurableFile {
  readonly name: string;
  readonly bytes: Uint8Array;
}

export class SyncMarkerCheck {
  #ended: WalState['end'] | null = null;
  #sinceMs = 0;
  #isChecked = false;

  /** `filesOf` copies the files, so it is called only once per idle period. */
  afterTurn(log: WalState, now: number, filesOf: () => readonly DurableFile[]): void {
    const { end, config } = log;
    const isIdle = log.phase === 'ready' && log.flushes.length === 0 && !log.isMarkWaiting;
    if (!isIdle || this.#ended === null || comparePositions(end, this.#ended) !== 0) {
      this.#ended = isIdle ? end : null;
      this.#sinceMs = now;
      this.#isChecked = false;
      return;
    }
    if (this.#isChecked || now - this.#sinceMs <= config.idleMarkMs + GRACE_MS) return;
    this.#isChecked = true;
    const tail = tailOf(log);
    const file = tail === null ? undefined : filesOf().find(({ name }) => name === tail.file);
    if (tail === null || file === undefined || end.sequence !== tail.sequence) return;
    if (lastCount(file.bytes, config.storeId, { sequence: tail.sequence, end: end.offset }) > 0) {
      violate('durable-quorum', 'the last flush of an idle WAL has no sync marker');
    }
  }
}

/** The record count of the last flush. 0 for a sync marker, or if no flush is readable. */
function lastCount(
  bytes: Uint8Array,
  storeId: string,
  { sequence, end }: { readonly sequence: number; readonly end: number },
): number {
  const store = Uint8Array.fromHex(storeId);
  let count = 0;
  for (let at = 0; at < end;) {
    const header = readFlushHeader(bytes, at, store, sequence);
    if (header === null) {
      at += BLOCK_BYTES;
      continue;
    }
    count = header.count;
    at += flushBytes(header.payloadBytes);
  }
  return count;
}
