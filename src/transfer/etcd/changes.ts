/**
 * The changes of all keys of an etcd, in whole revisions and without a gap.
 *
 * Every revision changes a key, so a revision without an event shows a loss. Older versions of etcd
 * leave out the deletes of the revision that was compacted last, and report no error.
 */
import { EXIT } from '../../base/exit.ts';
import { GRPC } from '../../core/etcd/errors.ts';
import { stampOf } from '../../core/features/etcd/public.ts';
import type { Message } from '../../core/protocol/grpc/messages.ts';
import { TransferFailure } from '../failure.ts';
import { type EtcdClient, OutOfRange } from './client.ts';
import { GrpcStatus, type Responses } from './grpc-channel.ts';
import { ALL_KEYS, fieldsOf } from './keys.ts';

export type Event = Message<'Event'>;

export const isDelete = ({ type }: Event): boolean => type !== 0;

const gapAt = ({ name }: EtcdClient, revision: number): OutOfRange =>
  new OutOfRange(`${name} has compacted changes after revision ${revision}.`);

/** Whether the etcd's history has this event. It throws OutOfRange if that revision is compacted. */
export async function hasEvent(client: EtcdClient, event: Event): Promise<boolean> {
  const fields = fieldsOf(event.kv!);
  const keyAt = (revision: number) =>
    client.call('Range', { key: fields.key, revision }).then(
      ({ kvs }) => kvs[0],
      (error) => Promise.reject(error instanceof OutOfRange ? gapAt(client, revision) : error),
    );
  const found = await keyAt(fields.mod);
  if (isDelete(event)) return found === undefined && (await keyAt(fields.mod - 1)) !== undefined;
  return found !== undefined && stampOf(fieldsOf(found)) === stampOf(fields);
}

interface Start {
  /** The changes after this revision are wanted. */
  readonly after: number;
  /** The watch begins one revision early, so a compaction of the first wanted one is reported. */
  readonly overlaps?: true;
  readonly prevKv?: true;
}

export class Changes {
  /** All events up to this revision have been taken. */
  revision: number;
  /** The latest event that has been taken. */
  last: Event | null = null;
  readonly #after: number;
  readonly #client: EtcdClient;
  readonly #responses: Responses;

  private constructor(client: EtcdClient, responses: Responses, after: number) {
    this.revision = after;
    this.#after = after;
    this.#client = client;
    this.#responses = responses;
  }

  static async open(client: EtcdClient, { after, overlaps, prevKv }: Start): Promise<Changes> {
    const startRevision = overlaps ? after : after + 1;
    const responses = await client.watch({ ...ALL_KEYS, startRevision, prevKv: prevKv === true });
    return new Changes(client, responses, after);
  }

  /** Waits for a response, which may have no event. `isDue`: the source is known to have more. */
  wait(isDue: boolean): Promise<void> {
    return this.#responses.wait(isDue ? this.#client.timeoutMs : null);
  }

  /** The events that have come. It throws OutOfRange if the source no longer has the next ones. */
  take(): Event[] {
    try {
      return this.#responses.take().flatMap((bytes) => this.#eventsIn(bytes));
    } catch (error) {
      if (!(error instanceof GrpcStatus)) throw error;
      const message = `${this.#client.name} has ended the watch: ${error.message}.`;
      throw this.#client.refusalOf(error) ?? new TransferFailure(EXIT.UNAVAILABLE, message);
    }
  }

  close(): void {
    this.#responses.cancel();
  }

  #eventsIn(bytes: Uint8Array): Event[] {
    const response = this.#client.decode('WatchResponse', bytes);
    if (response.compactRevision > 0) throw gapAt(this.#client, this.revision);
    if (response.canceled) throw new GrpcStatus(GRPC.CANCELLED, response.cancelReason);
    const events = response.events.filter(({ kv }) => kv!.modRevision > this.#after);
    for (const { kv } of events) {
      const step = kv!.modRevision - this.revision;
      if (step !== 0 && step !== 1) throw gapAt(this.#client, this.revision);
      this.revision += step;
    }
    this.last = events.at(-1) ?? this.last;
    return events;
  }
}
