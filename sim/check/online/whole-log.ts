/**
 * Remembers the entries that have left a node's memory, so that checkers see its whole log.
 *
 * log-matching: the outline of these entries is true, and a leader sends only what its log has now.
 */
import { compareBytes } from '../../../src/base/bytes.ts';
import { logIndex } from '../../../src/base/units.ts';
import { entryIndex, entryStamp, entryTerm } from '../../../src/core/entry.ts';
import { bytesBetween, type Log, stampAt, termAt } from '../../../src/core/raft/log.ts';
import type { RaftOut } from '../../../src/core/raft/out.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import { RECORD_HEADER_BYTES } from '../../../src/core/wal/record.ts';
import type { WalState } from '../../../src/core/wal/state.ts';
import type { SimulatedDisk } from '../../world/disk.ts';
import { violate } from './violate.ts';

interface WholeLog {
  baseIndex: number;
  unloadedIndex: number;
  readonly entries: Uint8Array[];
}

const LOGS = new WeakMap<Log, WholeLog>();

/** All entries above the log's base. */
export const entriesOf = (log: Log): readonly Uint8Array[] =>
  log.unloadedIndex > log.baseIndex ? LOGS.get(log)!.entries : log.entries;

/** Call it when a Raft machine starts. Recovery has just verified the entries on the disk. */
export function beginWholeLog(
  { log, config }: RaftState,
  wal: WalState,
  disk: SimulatedDisk,
): void {
  const { baseIndex, unloadedIndex } = log;
  const entries: Uint8Array[] = [];
  for (let index = baseIndex + 1; index <= unloadedIndex; index++) {
    const { segment, offset, recordBytes } = wal.ledger.groups
      .get(config.group)!
      .entries.get(index)!;
    const record = disk.find(segment.file)?.read(offset, recordBytes, false) ?? null;
    if (record === null) violate('durable-quorum', `recovered entry ${index} is not on the disk`);
    entries.push(record.slice(RECORD_HEADER_BYTES));
    checkOutline(log, index, entries.at(-1)!);
  }
  LOGS.set(log, { baseIndex, unloadedIndex, entries: entries.concat(log.entries) });
}

/** Call it after every step, before any other checker. */
export function followLog({ log }: RaftState, out: RaftOut): void {
  const whole = LOGS.get(log)!;
  const { entries } = whole;
  if (log.baseIndex > whole.baseIndex) entries.splice(0, log.baseIndex - whole.baseIndex);
  const unloaded = log.unloadedIndex - log.baseIndex;
  let same = Math.max(0, Math.min(entries.length - unloaded, log.entries.length));
  while (same > 0 && entries[unloaded + same - 1] !== log.entries[same - 1]) same--;
  entries.length = unloaded + same;
  for (let at = same; at < log.entries.length; at++) entries.push(log.entries[at]!);
  if (
    unloaded > 0 &&
    (whole.baseIndex !== log.baseIndex || whole.unloadedIndex !== log.unloadedIndex)
  ) {
    checkOutline(log, log.baseIndex + 1, entries[0]!);
    checkOutline(log, log.unloadedIndex, entries[unloaded - 1]!);
  }
  whole.baseIndex = log.baseIndex;
  whole.unloadedIndex = log.unloadedIndex;
  for (const message of out.sendNow)
    if (message.type === 'append') checkSent(whole, message.entries);
}

function checkOutline(log: Log, at: number, entry: Uint8Array): void {
  const index = logIndex(at);
  const isNamed = entryIndex(entry) === index && entryTerm(entry) === termAt(log, index);
  const bytes = bytesBetween(log, logIndex(at - 1), index);
  if (isNamed && stampAt(log, index) === entryStamp(entry) && bytes === entry.length) return;
  violate('log-matching', `the outline of entry ${index} differs from the entry`);
}

function checkSent({ baseIndex, entries }: WholeLog, sent: readonly Uint8Array[]): void {
  for (const entry of sent) {
    const own = entries[entryIndex(entry) - baseIndex - 1];
    if (own === entry || (own !== undefined && compareBytes(own, entry) === 0)) continue;
    violate('log-matching', `a leader sends an entry ${entryIndex(entry)} that is not in its log`);
  }
}
