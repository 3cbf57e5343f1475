/**
 * What follows the entries of each stream in a file: its counters, groups and pending entries.
 *
 * An import needs them before the entries. So a second reader goes ahead, as far as it is asked.
 */
import type { Counters, Produced, StreamId } from '../../core/rdb/parts.ts';
import { idText, type PendingEntry, type StreamHead } from '../parts.ts';
import type { RdbFile } from './rdb-file.ts';

const NO_NAME = new Uint8Array(0);

export type Pending = PendingEntry & { readonly number: StreamId };

export interface Tail {
  readonly head: StreamHead;
  /** The pending entries, with the highest id first. */
  readonly pending: Pending[];
}

/** Yields one tail for each stream. */
export async function* tailsIn(file: RdbFile): AsyncGenerator<Tail, void> {
  let counters: Counters | null = null;
  let groups: (StreamHead['groups'][number] & { consumers: Uint8Array[] })[] = [];
  let pending: Pending[] = [];
  let messages: Produced[] = [];
  let later: Pick<StreamHead, 'idempotence'> = {};
  for await (const { events } of file.batches()) {
    for (const event of events) {
      if (event.kind === 'counters') counters = event;
      else if (event.kind === 'group') {
        const entriesRead = event.entriesRead < 0n ? null : `${event.entriesRead}`;
        groups.push({ name: event.name, lastId: idText(event.lastId), entriesRead, consumers: [] });
      } else if (event.kind === 'consumer') groups.at(-1)!.consumers.push(event.name);
      else if (event.kind === 'produced') messages.push(event);
      else if (event.kind === 'window') later = { idempotence: { ...event, messages } };
      else if (event.kind === 'pending') {
        const { id: number, consumer, timeMs: deliveredAt } = event;
        const group = groups.at(-1)!.name;
        const delivery = { deliveredAt, isByCluster: true, deliveries: `${event.deliveries}` };
        const owner =
          consumer === null ? { consumer: NO_NAME, release: pending.length } : { consumer };
        pending.push({ number, id: idText(number), group, ...owner, ...delivery });
      } else if (event.kind === 'end' && counters !== null) {
        const { lastId, deletedId, added } = counters;
        const ids = { lastId: idText(lastId), maxDeletedId: idText(deletedId) };
        pending.sort((left, right) => Number(right.number - left.number));
        yield { head: { ...ids, entriesAdded: `${added}`, groups, ...later }, pending };
        [counters, groups, pending, messages, later] = [null, [], [], [], {}];
      }
    }
  }
}
