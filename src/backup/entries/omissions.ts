/**
 * What the operator leaves out of a replay: `--skip-entry` and `--before-entry` (ADR 0035).
 *
 * 1. A skipped entry is still applied, with a placeholder for each skipped request. So its index,
 *    its time and its other requests count.
 * 2. A placeholder takes one revision, as a successful write does. Otherwise all later revisions
 *    would shift, and with them the tokens of leases and the conditions of WATCH.
 * 3. A placeholder keeps the request's session and sequence, so a retry is left out too.
 * 4. Sessions, settings, the clock and the pieces of long words are skipped only by their request's
 *    number. They change no key, and later writes may depend on them.
 * 5. A name that can have no effect is an error. Both flags may name the same entry, because
 *    REPLAY_FAILED advises a stop at an entry that fails although it is skipped.
 */

import {
  commandsOf,
  describeEntry,
  type EntryRequest,
  requestsOf,
} from '../../core/apply/entry-summary.ts';
import { STORE_COMMANDS } from '../../core/apply/table.ts';
import { COMMAND_FLAG, rewritten } from '../../core/command.ts';
import { ENTRY_HEADER_BYTES, encodeEntry, readEntryHeader } from '../../core/entry.ts';
import { encodeChanges } from '../../core/settings.ts';
import { OPERATION, type Settings } from '../../core/types.ts';
import { countText, Progress } from '../../terminal/progress.ts';
import { BackupError } from '../failure.ts';
import { listRequest, requestText } from './listing.ts';
import { type EntryName, entryNameText } from './names.ts';

const NO_BYTES = new Uint8Array(0);
const { OPEN_SESSION, CLOSE_SESSION, SETTINGS, CLOCK, ETCD } = OPERATION;
const KEPT: readonly number[] = [OPEN_SESSION, CLOSE_SESSION, SETTINGS, CLOCK];

const AFTER_SKIP =
  'warning: later writes run without what is left out. If a node had applied them, those that ' +
  'depend on its keys, on revisions or on free room may now have other results than their clients saw';
const AFTER_ETCD_SKIP =
  "warning: etcd's later revisions may be lower than they were, and a Txn that compares one then " +
  'takes its other branch. If a node had applied this entry, prefer --before-entry';
export const AFTER_STOP =
  'warning: all later writes of a stopped group are left out, even if they were acknowledged';

export class Omissions {
  /** Whether a request that was left out so far changes users or revocations. */
  hasSkippedAccess = false;
  readonly #skips: readonly EntryName[];
  readonly #stops: readonly EntryName[];
  readonly #progress: Progress;
  /** A group may be replayed several times, and each line is said once. */
  readonly #said = new Set<string>();

  constructor(names: Record<'skips' | 'stops', readonly EntryName[]>, progress: Progress) {
    const first = [...names.skips, ...names.stops].find(({ index }) => index === 1);
    if (first !== undefined) throw refusal(first, "it is the cluster's formation");
    for (const { group, index } of names.stops) {
      const later = names.skips.find((it) => it.group === group && it.index > index);
      if (later === undefined) continue;
      const cause = `--before-entry ${group}:${index} ends the replay earlier`;
      throw refusal(later, `${cause}. Remove one of the two flags`);
    }
    this.#skips = names.skips;
    this.#stops = names.stops;
    this.#progress = progress;
  }

  /** The lowest named index of a group, or Infinity. A replay needs a snapshot from before it. */
  firstIn(group: number): number {
    const own = [...this.#skips, ...this.#stops].filter((it) => it.group === group);
    return Math.min(...own.map(({ index }) => index));
  }

  stopsIn(group: number): boolean {
    return this.#stops.some((it) => it.group === group);
  }

  /** For a replay to the log's end, which skips the entries at which this one stops. It says nothing. */
  withoutStops(): Omissions {
    const skips = [...this.#skips, ...this.#stops];
    return new Omissions({ skips, stops: [] }, new Progress({ write() {} }));
  }

  /** `lastIndexes` has the end of each group's log. */
  demandWithin(lastIndexes: readonly number[]): void {
    for (const name of [...this.#skips, ...this.#stops]) {
      const { group, index } = name;
      const last = lastIndexes[group];
      if (last === undefined) throw refusal(name, `the cluster has no group ${group}`);
      if (index > last) throw refusal(name, `the log of group ${group} ends at entry ${last}`);
    }
  }

  /** Whether the replay ends before this entry. If so, it says what that means. */
  stopsBefore(group: number, index: number): boolean {
    const stop = this.#stops.find((it) => it.group === group && it.index <= index);
    if (stop === undefined) return false;
    this.#say(`group ${group}: stopping before entry ${stop.index}`);
    this.#say(AFTER_STOP);
    return true;
  }

  /** The requests of this entry that are left out. */
  skippedIn(entry: Uint8Array): EntryRequest[] {
    const { group, index, count } = readEntryHeader(entry, 0, entry.length)!;
    const names = this.#skips.filter((it) => it.group === group && it.index === index);
    if (names.length === 0) return [];
    const skipped = [...requestsOf(entry)].filter((it) =>
      names.some((name) => isNamed(entry, it, name)),
    );
    const unused = names.find((name) => !skipped.some((it) => isNamed(entry, it, name)));
    if (unused?.request === null) {
      const advice = count > 0 ? 'Name one of its requests, or use' : 'Use';
      const cause = `it holds no client's write (${describeEntry(entry)})`;
      throw refusal(unused, `${cause}. ${advice} --before-entry ${group}:${index}`);
    }
    if (unused !== undefined) throw refusal(unused, `the entry has ${countText(count, 'request')}`);
    for (const request of skipped) {
      const listed = listRequest(entry, request, false);
      this.#say(`leaving out ${group}:${index}:${listed.request}: ${requestText(listed)}`);
    }
    this.#say(AFTER_SKIP);
    this.hasSkippedAccess ||= skipped.some((request) => changesAccess(entry, request));
    if (skipped.some(({ operation }) => operation === ETCD)) this.#say(AFTER_ETCD_SKIP);
    return skipped;
  }

  #say(line: string): void {
    if (!this.#said.has(line)) this.#progress.say(line);
    this.#said.add(line);
  }
}

/** Whether `--skip-entry` without a request's number leaves this request out (rule 4). */
export const isWrite = ({ operation }: EntryRequest): boolean => !KEPT.includes(operation);

const ACCESS_COMMANDS = new Set(
  STORE_COMMANDS.filter(({ record }) => record === 'users' || record === 'revoked').map(
    ({ name }) => name,
  ),
);

/** Whether the request may change users or revocations. It is not run to find that out. */
export const changesAccess = (entry: Uint8Array, request: EntryRequest): boolean =>
  [...commandsOf(entry, request, 0)].some(({ name }) =>
    ACCESS_COMMANDS.has(name.toLowerCase().replace(' ', '|')),
  );

const isPiece = (entry: Uint8Array, request: EntryRequest): boolean =>
  commandsOf(entry, request, 0).some(
    ({ name }) => name === 'PIECES ADD' || name === 'PIECES EXCEED',
  );

const isNamed = (entry: Uint8Array, request: EntryRequest, name: EntryName): boolean =>
  name.request === null
    ? isWrite(request) && !isPiece(entry, request)
    : name.request === request.ordinal + 1;

export const refusal = (name: EntryName, cause: string): BackupError =>
  new BackupError('BAD_FLAG', `${entryNameText(name)} cannot be left out: ${cause}`);

/** A copy of the entry with placeholders. `skipped` is in the entry's order. */
export function withoutRequests(
  entry: Uint8Array,
  skipped: readonly EntryRequest[],
  { featureLevel }: Settings,
): Uint8Array {
  // At every level, this change takes a revision and does nothing else.
  const sameLevel = encodeChanges([{ name: 'featureLevel', value: featureLevel }]);
  const parts: Uint8Array[] = [];
  let at = ENTRY_HEADER_BYTES;
  for (const request of skipped) {
    // These two take no revision of the store, and neither does an empty list of changes.
    const changes =
      request.operation === ETCD || request.operation === CLOCK ? NO_BYTES : sameLevel;
    const head = { ...request, operation: SETTINGS, flags: request.flags & COMMAND_FLAG.SESSION };
    parts.push(entry.subarray(at, request.at), rewritten(head, NO_BYTES, changes));
    at = request.at + request.size;
  }
  parts.push(entry.subarray(at));
  return encodeEntry(readEntryHeader(entry, 0, entry.length)!, Buffer.concat(parts));
}
