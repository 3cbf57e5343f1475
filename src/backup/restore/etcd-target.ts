/**
 * etcd's API of a serving cluster, as the target of a restore of some keys.
 *
 * The restore is an ordinary client there. So its writes take new revisions, reach the watchers, and
 * need only the rights on their keys.
 */

import { type Access, passwordOf, tlsOptionsOf } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import { ETCD_ERROR, type EtcdError, GRPC } from '../../core/etcd/errors.ts';
import type { EtcdLease, KeyValue } from '../../core/features/etcd/public.ts';
import { ENUMERATIONS } from '../../core/protocol/grpc/messages.ts';
import { EtcdClient } from '../../transfer/etcd/client.ts';
import type { GrpcStatus } from '../../transfer/etcd/grpc-channel.ts';
import { fieldsOf, type Interval, PRESENT, pagesOf } from '../../transfer/etcd/keys.ts';
import { BackupError, expecting } from '../failure.ts';

const MOD_REVISION = ENUMERATIONS.CompareTarget.indexOf('MOD');
const { REQUEST_TOO_LARGE, TOO_MANY_OPS, REPLY_TOO_LARGE, WRITE_REPLY_TOO_LARGE } = ETCD_ERROR;

export interface EtcdWrite {
  readonly key: Uint8Array;
  /** Null: the key is deleted. */
  readonly value: Uint8Array | null;
  readonly lease: bigint;
  /** The mod revision that the key must still have. It is 0 for a missing key. */
  readonly seen: number;
}

/** Its methods throw BackupError, with TRANSACTION_TOO_LARGE if fewer keys may succeed. */
export class EtcdTarget {
  readonly #connect: () => EtcdClient;
  #connected: EtcdClient | null = null;

  /** It connects only when it is first used. */
  constructor(nodes: readonly Address[], { tls, login }: Access, timeoutMs: number) {
    this.#connect = () => {
      const [user, password] = login === null ? ['', ''] : [login.user, passwordOf(login)];
      return new EtcdClient(
        { members: nodes, usesTls: tls !== null, user, password, tls: null, timeoutMs },
        { tlsOf: (node) => tls && tlsOptionsOf(tls, node), refusalOf },
      );
    };
  }

  get #client(): EtcdClient {
    this.#connected ??= this.#connect();
    return this.#connected;
  }

  /** Reads these keys at one revision. Null stands for a missing key. */
  async read(keys: readonly Uint8Array[]): Promise<(KeyValue | null)[]> {
    const success = keys.map((key) => ({ requestRange: { key } }));
    const { responses } = await this.#client.call('Txn', { success });
    return responses.map(({ responseRange }) => responseRange!.kvs.map(fieldsOf)[0] ?? null);
  }

  /** Makes all writes in one revision, and returns that. It returns null if a key has changed since it was read. */
  async commit(writes: readonly EtcdWrite[]): Promise<number | null> {
    const { succeeded, header } = await this.#client.call('Txn', {
      compare: writes.map(({ key, seen }) => ({ key, target: MOD_REVISION, modRevision: seen })),
      success: writes.map(({ key, value, lease }) =>
        value === null ? { requestDeleteRange: { key } } : { requestPut: { key, value, lease } },
      ),
    });
    return succeeded ? header!.revision : null;
  }

  /** Grants the lease with its whole TTL, unless it exists. */
  async ensureLease({ id, ttlSeconds }: EtcdLease): Promise<void> {
    await this.#client
      .call('LeaseGrant', { id, ttl: ttlSeconds })
      .catch(expecting('RESTORE_CONFLICT'));
  }

  /** Yields the keys of the interval, without their values. */
  async *keysIn(interval: Interval): AsyncGenerator<KeyValue> {
    for await (const { keys } of pagesOf(this.#client, interval, PRESENT, true)) yield* keys;
  }

  close(): void {
    this.#connected?.close();
  }
}

/** Null: another node, or a later attempt, may succeed. */
function refusalOf({ code, message }: GrpcStatus): BackupError | null {
  const is = (...errors: EtcdError[]): boolean => errors.some(({ text }) => text === message);
  const detail = `etcd's API refused the restore (${message})`;
  if (is(REQUEST_TOO_LARGE, TOO_MANY_OPS, REPLY_TOO_LARGE, WRITE_REPLY_TOO_LARGE)) {
    return new BackupError('TRANSACTION_TOO_LARGE', detail);
  }
  if (is(ETCD_ERROR.USER_EMPTY, ETCD_ERROR.AUTH_FAILED, ETCD_ERROR.PERMISSION_DENIED)) {
    const remedy = "name a user who may read and write these keys of etcd's API with --user";
    return new BackupError('FORBIDDEN', `${detail}; ${remedy}`);
  }
  if (is(ETCD_ERROR.NO_SPACE)) return new BackupError('QUOTA_EXCEEDED', detail);
  if (is(ETCD_ERROR.READ_ONLY)) return new BackupError('READ_ONLY', detail);
  if (is(ETCD_ERROR.RESTORING)) return new BackupError('RESTORING', detail);
  if (is(ETCD_ERROR.LEASE_EXISTS)) return new BackupError('RESTORE_CONFLICT', detail);
  const isLasting = [GRPC.INVALID_ARGUMENT, GRPC.FAILED_PRECONDITION, GRPC.NOT_FOUND].some(
    (it) => it === code,
  );
  return isLasting ? new BackupError('RESTORE_FAILED', detail) : null;
}
