/** Reads the keys of an etcd. Names have one character for each byte, so they sort as in etcd. */
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import type { KeyValue } from '../../core/features/etcd/public.ts';
import type { Message } from '../../core/protocol/grpc/messages.ts';
import { type EtcdClient, OutOfRange } from './client.ts';
import { TOO_LARGE } from './grpc-channel.ts';

export const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
/** As the revision of a read, it stands for the latest one. */
export const PRESENT = 0;

/** etcd limits a page by keys. So the limit follows the size of the keys that have come last. */
const PAGE = { keysFirst: 100, keysMax: 2000, bytes: 8 * 1024 * 1024, growth: 4 };

/** The names from `from` on, and before `until`. Null: it has no end. */
export interface Interval {
  readonly from: string;
  readonly until: string | null;
}

export const ALL_NAMES: Interval = { from: '', until: null };

export interface Page extends Interval {
  readonly keys: readonly KeyValue[];
  /** The source's latest revision. */
  readonly revision: number;
  /** The number of keys in later pages. */
  readonly remaining: number;
}

export function fieldsOf(kv: Message<'KeyValue'>): KeyValue {
  const { key, value, createRevision: create, modRevision: mod, version: count, lease } = kv;
  return { key, value, create, mod, count, lease };
}

/** Reads the revision linearizably, so the member has caught up afterwards. */
export async function revisionOf(client: EtcdClient): Promise<number> {
  return (await client.call('Range', { key: ALL_KEYS.key, countOnly: true })).header!.revision;
}

export async function countOf(client: EtcdClient, revision = PRESENT): Promise<number> {
  return (await client.call('Range', { ...ALL_KEYS, revision, countOnly: true })).count;
}

/** Reads at this revision, or at the present one if the source does not have it. */
export const atOrNear = <Result>(revision: number, read: (at: number) => Promise<Result>) =>
  read(revision).catch((error) => {
    if (!(error instanceof OutOfRange)) throw error;
    return read(PRESENT);
  });

/** A page is read only when it is asked for. The pages cover the interval without a gap. */
export async function* pagesOf(
  client: EtcdClient,
  interval = ALL_NAMES,
  revision = PRESENT,
  keysOnly = false,
): AsyncGenerator<Page> {
  const rangeEnd = latin1Bytes(interval.until ?? '\0');
  for (let [from, limit] = [interval.from, PAGE.keysFirst]; ;) {
    const request = { key: latin1Bytes(from || '\0'), rangeEnd, limit, revision, keysOnly };
    const response = await client.call('Range', request).catch((error: Error) => {
      if (limit === 1 || !error.message.includes(TOO_LARGE.message)) throw error;
      return null;
    });
    if (response === null) {
      limit = 1;
      continue;
    }
    const { kvs, more, count, header } = response;
    const until = more ? `${latin1(kvs.at(-1)!.key)}\0` : interval.until;
    const keys = kvs.map(fieldsOf);
    yield { from, until, keys, revision: header!.revision, remaining: count - keys.length };
    if (!more) return;
    const bytes = keys.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    from = until!;
    limit = Math.min(PAGE.keysMax, Math.ceil(limit * Math.min(PAGE.growth, PAGE.bytes / bytes)));
  }
}
