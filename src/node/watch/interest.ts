/** What the watchers of the same keys share: where their changes are, and the encoded events. */

import { placeOf } from '../../base/lists.ts';
import { STORED_TYPE_NAMES } from '../../core/apply/data-types.ts';
import { WORK } from '../../core/budget/budget.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import { TYPE } from '../../core/commands/collection.ts';
import type { RespWriter } from '../../core/commands/writer.ts';
import { CHANGE } from '../../core/engine/change-lane.ts';
import { COLD_STRING, type HistoryReader, NO_VALUE_BYTES } from '../../core/engine/history.ts';
import { WAIT_WORK } from '../../core/engine/state.ts';
import type { WatchRequest } from '../../core/protocol/resp/watching.ts';
import { matchesKey, type Named } from './name-index.ts';
import type { Trail } from './trail.ts';
import { ALL_GROUPS, type Watcher } from './watcher.ts';

export const RECORD_WORK = 32 * WORK.STEP;
/** Parts of a turn's budget. With four times the bytes, a batch ends even inside a revision. */
const BATCH_BYTES_SHARE = 128;
const BATCH_WORK_SHARE = 8;

const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;

/** The start of an event's reply, by its CHANGE. */
const HEADS = ['', 'put', 'delete', 'expire', 'flush'].map((kind) => `*5\r\n${bulk(kind)}`);
/** The name of each type as a reply, by its code. */
const TYPES = STORED_TYPE_NAMES.map(bulk);

/** The events of one group between two positions of the history. */
export interface Batch {
  readonly from: number;
  readonly to: number;
  readonly count: number;
  readonly bytes: Uint8Array;
  /** The group and the revision of the batch's last event. */
  readonly group: number;
  readonly revision: number;
  /** This is false if the next batch has more events of that revision. */
  readonly isWhole: boolean;
  readonly work: number;
  /** The number of changes that were read for it. */
  readonly reads: number;
  /** Its last push without the watcher's own head, and the cursor in that. */
  frame: { readonly revisions: readonly number[]; readonly bytes: Uint8Array } | null;
}

/** What a batch is made with. */
export interface Source {
  readonly record: HistoryReader;
  readonly end: number;
  /** Later revisions are left out. */
  readonly through: number;
  /** The batch follows it, and ends when it needs a search. */
  readonly trail: Trail | null;
  readonly out: RespWriter;
  /** The value for a record of the type COLD_STRING, as `coldStringOf` returns it. */
  readonly readCold: () => Uint8Array | null | 'gone';
  readonly turnWorkMax: number;
}

export function interestName({ group, request }: Watcher): string {
  const { database, isPrefix, hasValues, name } = request;
  return `${group} ${database} ${Number(isPrefix)}${Number(hasValues)}${name}`;
}

export class Interest implements Named {
  readonly name: Uint8Array;
  readonly isPrefix: boolean;
  readonly database: number;
  readonly hasValues: boolean;
  /** The number of its watchers. `idle` has those that have had every change. */
  count = 0;
  readonly idle = new Set<Watcher>();
  /** The last batch of this turn. */
  batch: Batch | null = null;
  /** The positions of all its changes from the first of them on, while a watcher has work. */
  #matches: number[] = [];
  readonly #group: number;

  constructor(
    { name, isPrefix, database, hasValues }: Omit<WatchRequest, 'id' | 'after'>,
    group: number,
  ) {
    this.#group = group;
    this.name = latin1Bytes(name);
    this.isPrefix = isPrefix;
    this.database = database;
    this.hasValues = hasValues;
  }

  addMatch(position: number, matchesMax: number): void {
    if (this.#matches.length >= matchesMax) this.#matches = this.#matches.slice(-matchesMax >> 1);
    this.#matches.push(position);
  }

  dropMatches(): void {
    if (this.#matches.length > 0) this.#matches = [];
  }

  /** False: the changes from this position on must be searched for. */
  knows(position: number): boolean {
    return this.#matches.length > 0 && position >= this.#matches[0]!;
  }

  /** Moves a position past the changes of other keys, as far as that needs no search. */
  skip(position: number, end: number): number {
    return this.knows(position)
      ? (this.#matches[placeOf(this.#matches, position)] ?? end)
      : position;
  }

  /** Leaves out the changes through the revisions in `after`. Null: a value is gone, and the history with it. */
  read(source: Source, from: number, after: readonly number[] | null): Batch | null {
    const { record, end, through, trail, out, turnWorkMax } = source;
    const [bytesMax, workMax] = [turnWorkMax / BATCH_BYTES_SHARE, turnWorkMax / BATCH_WORK_SHARE];
    const isKnown = this.knows(from);
    let rank = isKnown ? placeOf(this.#matches, from) : 0;
    let [to, count, group, revision, reads, isWhole] = [from, 0, 0, 0, 0, true];
    let [work, waits] = [0, 0];
    while (to < end) {
      record.read(to);
      const isSame = count > 0 && record.revision === revision && record.group === group;
      const isFull = out.mark >= bytesMax || work >= workMax;
      if (!isSame && (isFull || trail?.needsSearch === true)) break;
      reads++;
      work += RECORD_WORK;
      const isNew = after === null || record.revision > after[record.group]!;
      const isOwn = isNew && record.revision <= through && (isKnown || this.#covers(record));
      trail?.count(isOwn);
      if (isOwn) {
        isWhole = !isSame || (out.mark < 4 * bytesMax && waits * WAIT_WORK < turnWorkMax);
        if (!isWhole || (count > 0 && record.group !== group)) break;
        const value = record.type === COLD_STRING && this.hasValues ? source.readCold() : null;
        if (value === 'gone') {
          out.arena.take();
          return null;
        }
        if (value !== null) [work, waits] = [work + WAIT_WORK, waits + 1];
        this.#write(record, out, value);
        count++;
        group = record.group;
        revision = record.revision;
      }
      to = isKnown ? (this.#matches[++rank] ?? end) : (trail?.skip(record.next) ?? record.next);
    }
    work += 2 * out.mark;
    const bytes = out.arena.take();
    return { from, to, count, bytes, group, revision, isWhole, work, reads, frame: null };
  }

  isInScope({ database, group }: HistoryReader): boolean {
    return database === this.database && (this.#group === ALL_GROUPS || this.#group === group);
  }

  #covers(record: HistoryReader): boolean {
    if (!this.isInScope(record)) return false;
    return record.kind === CHANGE.FLUSH || matchesKey(this, record);
  }

  #write(record: HistoryReader, out: RespWriter, coldValue: Uint8Array | null): void {
    const { kind, bytes, keyAt, keyBytes, valueBytes } = record;
    const isCold = record.type === COLD_STRING;
    out.raw(HEADS[kind]!);
    out.integer(record.revision);
    out.bulk(bytes, keyAt, keyBytes);
    out.raw(kind === CHANGE.SET ? TYPES[isCold ? TYPE.STRING : record.type]! : '_\r\n');
    if (coldValue !== null) out.bulk(coldValue, 0, coldValue.length);
    else if (isCold || valueBytes === NO_VALUE_BYTES || !this.hasValues) out.raw('_\r\n');
    else out.bulk(bytes, keyAt + keyBytes, valueBytes);
  }
}
