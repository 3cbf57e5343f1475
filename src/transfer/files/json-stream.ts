/** Reads the lines of one stream. It refuses all that the cluster would refuse halfway. */

import { I64_MAX } from '../../base/text.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import { DEFAULT_WINDOW, WINDOW_MAX } from '../../core/rdb/parts.ts';
import {
  type Idempotence,
  idNumber,
  idText,
  type PendingEntry,
  type StreamEntry,
  type StreamGroup,
  type StreamHead,
  type StreamPart,
} from '../parts.ts';
import { bytesOf, Fields, fieldsAndValuesOf, type Json, listOf } from './json-values.ts';
import { FileFault, type Note, shown, timeIn } from './records.ts';

export class StreamLines {
  readonly #note: Note;
  #head: StreamHead | null = null;
  #groups = new Set<string>();
  /** The highest id of the earlier lines. */
  #top = 0n;
  #entries = 0;

  constructor(note: Note) {
    this.#note = note;
  }

  read(line: Fields): StreamPart {
    const entries = listOf(line.required('value'), 'the value of a stream').map(entryOf);
    const pending = line.list('pending').map((each) => this.#pendingOf(each));
    const top = this.#checkOrder(entries, pending);
    const head = this.#head === null ? headOf(line, top) : null;
    if (head !== null) this.#begin(head);
    this.#top = top;
    this.#entries += entries.length;
    const { lastId, entriesAdded } = this.#head!;
    if (top > idNumber(lastId)) throw new FileFault(`the id ${idText(top)} is beyond "lastId"`);
    if (entriesAdded !== null && BigInt(entriesAdded) < this.#entries) {
      throw new FileFault('"entriesAdded" is less than the number of entries');
    }
    const stray = pending.find(({ group }) => !this.#groups.has(latin1(group)));
    if (stray !== undefined) throw new FileFault(`the group of ${stray.id} is not in "groups"`);
    return { type: 'stream', head, entries, pending };
  }

  #begin(head: StreamHead): void {
    this.#head = head;
    this.#groups = new Set(head.groups.map(({ name }) => latin1(name)));
    if (this.#groups.size < head.groups.length) throw new FileFault('two groups have one name');
    if (idNumber(head.maxDeletedId ?? '0-0') > idNumber(head.lastId)) {
      throw new FileFault('"maxDeletedId" is beyond "lastId"');
    }
  }

  /** Returns the highest id so far. */
  #checkOrder(entries: readonly StreamEntry[], pending: readonly PendingEntry[]): bigint {
    const above = (id: string, floor: bigint): bigint => {
      if (idNumber(id) > floor) return idNumber(id);
      throw new FileFault(`ids must rise, but ${id} follows ${idText(floor)}`);
    };
    let top = entries.reduce((floor, { id }) => above(id, floor), this.#top);
    for (const { id } of pending) if (above(id, this.#top) > top) top = idNumber(id);
    return top;
  }

  #pendingOf(json: Json): PendingEntry {
    const fields = new Fields(json, 'a pending entry');
    const time = fields.text('deliveredAt');
    return {
      id: idOf(fields.required('id')),
      group: bytesOf(fields.required('group'), 'a group'),
      consumer: bytesOf(fields.required('consumer'), 'a consumer'),
      deliveredAt: time === '' ? Date.now() : timeIn(time, this.#note),
      deliveries: countOf(fields, 'deliveries') ?? '1',
      ...(fields.flag('released') ? { release: 0 } : {}),
    };
  }
}

function entryOf(json: Json): StreamEntry {
  const entry = new Fields(json, 'an entry');
  const id = idOf(entry.required('id'));
  // RIOT calls the fields `body`.
  const fields = fieldsAndValuesOf(entry.optional('body') ?? entry.required('fields'), '"fields"');
  if (fields.length === 0) throw new FileFault(`the entry ${id} has no field`);
  return { id, fields };
}

function headOf(line: Fields, top: bigint): StreamHead {
  const deleted = line.optional('maxDeletedId');
  const idempotence = line.optional('idempotence');
  return {
    lastId: idOf(line.optional('lastId') ?? idText(top)),
    entriesAdded: countOf(line, 'entriesAdded'),
    maxDeletedId: deleted === null ? null : idOf(deleted),
    groups: line.list('groups').map(groupOf),
    ...(idempotence === null ? {} : { idempotence: idempotenceOf(idempotence) }),
  };
}

function idempotenceOf(json: Json): Idempotence {
  const fields = new Fields(json, '"idempotence"');
  const setting = (name: 'seconds' | 'size'): number => {
    const value = Number(countOf(fields, name) ?? DEFAULT_WINDOW[name]);
    if (value >= 1 && value <= WINDOW_MAX[name]) return value;
    throw new FileFault(`"${name}" must be from 1 to ${WINDOW_MAX[name]}`);
  };
  const counter = (name: string): bigint => BigInt(countOf(fields, name) ?? 0);
  const counters = { added: counter('added'), duplicates: counter('duplicates') };
  return { seconds: setting('seconds'), size: setting('size'), ...counters, messages: [] };
}

function groupOf(json: Json): StreamGroup {
  const group = new Fields(json, 'a group');
  return {
    name: bytesOf(group.required('name'), "a group's name"),
    lastId: idOf(group.required('lastId')),
    entriesRead: countOf(group, 'entriesRead'),
    consumers: group.list('consumers').map((name) => bytesOf(name, 'a consumer')),
  };
}

function idOf(json: Json): string {
  const [, ms, sequence = '0'] = /^(\d{1,20})(?:-(\d{1,20}))?$/.exec(`${json}`) ?? [];
  const fits = ms !== undefined && (BigInt(ms) | BigInt(sequence)) >> 64n === 0n;
  if (fits) return `${BigInt(ms)}-${BigInt(sequence)}`;
  throw new FileFault(`${shown(`${json}`)} is not an id such as 1700000000000-0`);
}

function countOf(fields: Fields, name: string): string | null {
  const text = fields.text(name);
  if (text === '') return null;
  if (/^\d{1,19}$/.test(text) && BigInt(text) <= I64_MAX) return `${BigInt(text)}`;
  throw new FileFault(`"${name}" must be a whole number from 0 on`);
}
