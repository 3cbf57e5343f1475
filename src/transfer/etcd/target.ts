/** etcd's keys in a cluster that copies an etcd, as FOLLOW ETCDCOPY and ETCDLIST change and show them. */

import { EXIT } from '../../base/exit.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import {
  type CopyQuery,
  type EtcdLease,
  type KeyValue,
  NO_ROOM,
  STAMPS_MAX,
  stampsIn,
} from '../../core/features/etcd/public.ts';
import { isValidKey } from '../../core/features/follow/public.ts';
import type { Stamps } from '../../core/features/holding.ts';
import type { Words } from '../../core/features/talk.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { sizeText } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';
import { Batcher, refusalIn } from '../batcher.ts';
import { TransferFailure } from '../failure.ts';
import type { Fence } from '../follow/fence.ts';
import { failureOf } from '../follow/group-writer.ts';
import type { Interval } from './keys.ts';

const LIMITS = { commands: 2000, words: Infinity, bytes: 1024 * 1024 };
const SHOWN_KEY_BYTES_MAX = 200;

export const keyText = (key: Uint8Array): string => printable(key.subarray(0, SHOWN_KEY_BYTES_MAX));

/** Why a cluster cannot store this key. Null: it can. */
export function obstacleOf(fields: KeyValue): string | null {
  if (isValidKey(fields)) return null;
  const { key, value } = fields;
  const isTooLarge = isValidKey({
    ...fields,
    key: key.subarray(0, 1),
    value: value.subarray(0, 0),
  });
  return isTooLarge
    ? `it is too large, with a name of ${sizeText(key.length)} and a value of ${sizeText(value.length)}`
    : 'its name is empty, or its revisions and version contradict each other';
}

/** Sends changes in their order. Await each call, because it waits for room. */
export class EtcdWriter {
  readonly #batcher: Batcher;
  /** The highest revision that a change has had. */
  #revision = 0;

  constructor(fence: Fence, attempt: string) {
    this.#batcher = new Batcher({
      joinsWords: true,
      limits: LIMITS,
      batchesAtOnce: 1,
      head: () => [['FOLLOW', 'ETCDCOPY', CATALOG_GROUP, attempt, this.#revision]],
      async send(payload) {
        const refusal = refusalIn(payload, await fence.call(payload));
        if (refusal === null) return;
        if (!refusal.text.endsWith(NO_ROOM)) throw failureOf(refusal);
        const cause = `QUOTA_EXCEEDED: etcd's keys do not fit into ${fence.name}.`;
        throw new TransferFailure(EXIT.ERROR, `${cause} Run \`kv config set quota SIZE\` there.`);
      },
    });
  }

  /** Removes all of etcd's keys and leases. It must be this writer's first change. */
  async clear(): Promise<void> {
    await this.#write(['CLEAR'], 0);
    await this.drain();
  }

  put(fields: KeyValue): Promise<void> | null {
    const { key, value, create, mod, count, lease } = fields;
    const obstacle = obstacleOf(fields);
    if (obstacle !== null) {
      const cause = `the key ${keyText(key)} cannot move: ${obstacle}.`;
      throw new TransferFailure(EXIT.ERROR, `${cause} Change or delete it in etcd.`);
    }
    return this.#write(['PUT', key, value, create, mod, count, `${lease}`], mod);
  }

  delete(key: Uint8Array, revision: number): Promise<void> | null {
    return this.#write(['DEL', key], revision);
  }

  grant({ id, ttlSeconds, leftMs }: EtcdLease): Promise<void> | null {
    return this.#write(['GRANT', `${id}`, ttlSeconds, Math.min(leftMs, 1000 * ttlSeconds)], 0);
  }

  /** A lease that still has keys stays. */
  drop(id: bigint): Promise<void> | null {
    return this.#write(['DROP', `${id}`], 0);
  }

  /** Waits until the cluster has stored all changes, and has at least this revision. */
  async drain(revision = 0): Promise<void> {
    if (revision > this.#revision) await this.#write([], revision);
    await this.#batcher.drain();
  }

  #write(words: Words, revision: number): Promise<void> | null {
    this.#revision = Math.max(this.#revision, revision);
    this.#batcher.write(words, 0, true);
    return this.#batcher.isFull ? this.#batcher.room() : null;
  }
}

export interface HeldPage {
  readonly revision: number;
  /** The length of the whole list. */
  readonly total: number;
  readonly stamps: Stamps;
  /** The first name of the next page, with one character for each byte. Null: this is the last page. */
  readonly next: string | null;
}

async function heldPage(
  fence: Fence,
  list: CopyQuery['list'],
  from: string,
  count = STAMPS_MAX,
): Promise<HeldPage> {
  const words = ['FOLLOW', 'ETCDLIST', `${CATALOG_GROUP}`, list, latin1Bytes(from), `${count}`];
  const [revision, total, page] = (await fence.demand(words)).items;
  const next = page!.items[0]!.value;
  return {
    revision: Number(textOf(revision!)),
    total: Number(textOf(total!)),
    stamps: stampsIn(page!),
    next: next === null ? null : latin1(next),
  };
}

/** The first page of the keys in this interval. */
export async function heldKeysIn(fence: Fence, { from, until }: Interval): Promise<HeldPage> {
  const page = await heldPage(fence, 'KEYS', from);
  if (until === null || (page.next !== null && page.next < until)) return page;
  return {
    ...page,
    stamps: new Map([...page.stamps].filter(([name]) => name < until)),
    next: null,
  };
}

/** Only the revision and the length of the list. */
export const heldTotal = (fence: Fence, list: CopyQuery['list']): Promise<HeldPage> =>
  heldPage(fence, list, '', 0);

/** The TTL of each lease in seconds, by its id. */
export async function heldLeases(fence: Fence): Promise<Map<bigint, number>> {
  const leases = new Map<bigint, number>();
  for (let from: string | null = ''; from !== null;) {
    const { stamps, next }: HeldPage = await heldPage(fence, 'LEASES', from);
    for (const [id, ttl] of stamps)
      leases.set(Buffer.from(id, 'latin1').readBigInt64BE(), Number(ttl));
    from = next;
  }
  return leases;
}
