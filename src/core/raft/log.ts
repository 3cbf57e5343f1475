/**
 * A group's log: entries (baseIndex, lastIndex].
 *
 *   baseIndex ── only on disk (`outline`) ── unloadedIndex ── in memory (`entries`) ── lastIndex
 *
 * 1. Entries are immutable bytes in the format of entry.ts, stored as received.
 * 2. `tickets[i]` identifies the disk write of entry i. Tickets complete in order, so an entry is
 *    durable exactly when its ticket is. If an index is truncated and rewritten, the completion of
 *    the old write has an older ticket and does not cover the new bytes (the ABA case).
 * 3. Committed entries are never truncated.
 * 4. Only durable entries are unloaded. Their terms, stamps and sizes stay, so only sending and
 *    applying an entry need the disk.
 */
import { assert } from '../../base/assert.ts';
import type { LogIndex, Term } from '../../base/units.ts';
import { entryIndex, entryStamp, entryTerm, isControlEntry } from '../entry.ts';
import { LogOutline } from '../log-outline.ts';

export interface Log {
  /** The entry before the first one held; its term is known so that appends can be matched. */
  baseIndex: LogIndex;
  baseTerm: Term;
  /** The write that must be durable before the base counts as held. */
  baseTicket: number;
  /** The last entry that is only on disk, or else the base. */
  unloadedIndex: LogIndex;
  outline: LogOutline;
  /** The control entries among the unloaded ones, in order. */
  controlEntries: Uint8Array[];
  entries: Uint8Array[];
  tickets: number[];
  /** The bytes of `entries`. */
  loadedBytes: number;
}

/** The memory of the objects around an entry that is not unloaded. */
export const ENTRY_OVERHEAD_BYTES = 128;

/** The size of a range of the log. When used as a limit, both fields apply. */
export interface LogSize {
  readonly entries: number;
  readonly bytes: number;
}

export function newLog(baseIndex: LogIndex, baseTerm: Term): Log {
  return {
    baseIndex,
    baseTerm,
    baseTicket: 0,
    unloadedIndex: baseIndex,
    outline: new LogOutline(),
    controlEntries: [],
    entries: [],
    tickets: [],
    loadedBytes: 0,
  };
}

export const lastIndex = (log: Log): LogIndex =>
  (log.unloadedIndex + log.entries.length) as LogIndex;

export function lastTerm(log: Log): Term {
  const { entries } = log;
  return entries.length === 0
    ? termAt(log, log.unloadedIndex)!
    : entryTerm(entries[entries.length - 1]!);
}

/** The term of the entry at `index`; null when it was compacted or does not exist yet. */
export function termAt(log: Log, index: LogIndex): Term | null {
  if (index === log.baseIndex) return log.baseTerm;
  if (index < log.baseIndex) return null;
  if (index <= log.unloadedIndex) return log.outline.termAt(index - log.baseIndex - 1);
  const entry = log.entries[index - log.unloadedIndex - 1];
  return entry === undefined ? null : entryTerm(entry);
}

/** The stamp of the entry at `index`, which must be above the base. */
export function stampAt(log: Log, index: LogIndex): number {
  if (index <= log.unloadedIndex) return log.outline.stampAt(index - log.baseIndex - 1);
  return entryStamp(entryAt(log, index));
}

/** The entry at `index`, which must be in memory. */
export function entryAt(log: Log, index: LogIndex): Uint8Array {
  const entry = log.entries[index - log.unloadedIndex - 1];
  assert(entry !== undefined, 'internal', 'entry not in memory');
  return entry;
}

/**
 * Whether an entry that was read from disk is still part of the log. Index and term identify an
 * entry (the Log Matching Property), so this is false if it was truncated or compacted meanwhile.
 */
export function isInLog(log: Log, entry: Uint8Array): boolean {
  const index = entryIndex(entry);
  return index > log.baseIndex && termAt(log, index) === entryTerm(entry);
}

/** The control entries above `after`, in order. */
export function controlEntriesAfter(log: Log, after: LogIndex): Uint8Array[] {
  const unloaded = log.controlEntries.filter((entry) => entryIndex(entry) > after);
  const loaded = log.entries.slice(Math.max(0, after - log.unloadedIndex));
  return unloaded.concat(loaded.filter(isControlEntry));
}

/** The write that the entry at `index` waits for. At or below the base, that of the base. */
export function ticketAt(log: Log, index: LogIndex): number {
  if (index <= log.baseIndex) return log.baseTicket;
  return index <= log.unloadedIndex ? 0 : log.tickets[index - log.unloadedIndex - 1]!;
}

export function appendEntry(log: Log, entry: Uint8Array, ticket: number): void {
  assert(entryTerm(entry) >= lastTerm(log), 'log-matching', 'terms in a log never decrease');
  log.entries.push(entry);
  log.tickets.push(ticket);
  log.loadedBytes += entry.length;
}

/** Frees the bytes of the entries through `index`, which must be durable. */
export function unloadThrough(log: Log, index: LogIndex): void {
  const count = index - log.unloadedIndex;
  if (count <= 0) return;
  for (const entry of log.entries.splice(0, count)) {
    log.outline.push(entryTerm(entry), entryStamp(entry), entry.length);
    // A view would keep the buffer of its neighbours alive.
    if (isControlEntry(entry)) log.controlEntries.push(new Uint8Array(entry));
    log.loadedBytes -= entry.length;
  }
  log.tickets.splice(0, count);
  log.unloadedIndex = index;
}

/** Removes the entries from `from` on. */
export function truncateLog(log: Log, from: LogIndex): void {
  assert(from > log.baseIndex, 'committed-immutable', 'truncation below the base');
  if (from <= log.unloadedIndex) {
    log.unloadedIndex = (from - 1) as LogIndex;
    log.outline.keepFirst(from - log.baseIndex - 1);
    log.controlEntries = log.controlEntries.filter((entry) => entryIndex(entry) < from);
  }
  const keep = from - log.unloadedIndex - 1;
  for (const entry of log.entries.splice(keep)) log.loadedBytes -= entry.length;
  log.tickets.length = keep;
}

/**
 * Drops the entries through `index`, which becomes the base. `ticket` is the write that covers it.
 */
export function compactLog(log: Log, index: LogIndex, ticket: number): void {
  if (index <= log.baseIndex) return;
  const term = termAt(log, index);
  assert(term !== null, 'index-order', 'compaction beyond the log');
  unloadThrough(log, index);
  log.outline.dropFirst(index - log.baseIndex);
  log.controlEntries = log.controlEntries.filter((entry) => entryIndex(entry) > index);
  log.baseIndex = index;
  log.baseTerm = term;
  log.baseTicket = ticket;
}

/** Restarts the log after a snapshot at (index, term), whose mark was written under `ticket`. */
export function resetLog(
  log: Log,
  { index, term }: { readonly index: LogIndex; readonly term: Term },
  ticket: number,
): void {
  log.baseIndex = index;
  log.baseTerm = term;
  log.baseTicket = ticket;
  log.unloadedIndex = index;
  log.outline = new LogOutline();
  log.controlEntries = [];
  log.entries = [];
  log.tickets = [];
  log.loadedBytes = 0;
}

/**
 * The largest index at or below `index` whose term is at most `term`: where two logs may still
 * agree, found in one exchange instead of one per entry (§5.3 of the Raft paper, "fast backup").
 */
export function findConflictByTerm(log: Log, index: LogIndex, term: Term): LogIndex {
  let at = Math.min(index, lastIndex(log)) as LogIndex;
  while (at > log.baseIndex && termAt(log, at)! > term) at = (at - 1) as LogIndex;
  return at;
}

/** Consecutive entries in memory. The first is the one after `unloadedIndex`. */
export interface LoadedEntries {
  readonly unloadedIndex: LogIndex;
  readonly entries: readonly Uint8Array[];
}

/** The entries of (after, …] that fit both bounds; at least one if there is one. */
export function entriesAfter(
  log: LoadedEntries,
  after: LogIndex,
  entriesMax: number,
  bytesMax: number,
): Uint8Array[] {
  assert(after >= log.unloadedIndex, 'internal', 'entries are not in memory');
  const from = after - log.unloadedIndex;
  let end = from;
  let bytes = 0;
  while (end < log.entries.length && end - from < entriesMax) {
    bytes += log.entries[end]!.length;
    if (end > from && bytes > bytesMax) break;
    end++;
  }
  return log.entries.slice(from, end);
}

/** Bytes of the entries in (after, through]. */
export function bytesBetween(log: Log, after: LogIndex, through: LogIndex): number {
  const { baseIndex, unloadedIndex, entries } = log;
  const first = Math.max(after, baseIndex);
  const split = Math.min(through, unloadedIndex);
  let bytes = first < split ? log.outline.bytesIn(first - baseIndex, split - baseIndex) : 0;
  const from = Math.max(0, after - unloadedIndex);
  for (let at = from; at < through - unloadedIndex; at++) bytes += entries[at]!.length;
  return bytes;
}
