/** Draws requests of etcd's API on a few keys, so that they meet. Some will be refused. */
import { KIND } from '../../../src/core/etcd/requests.ts';
import type { Draft } from '../../../src/core/protocol/grpc/messages.ts';
import { encodeMessage } from '../../../src/core/protocol/grpc/objects.ts';
import type { EtcdRequest } from '../../check/etcd-replies.ts';
import { bytesOf } from '../../check/reference/commands.ts';
import type { Range } from '../../check/reference/etcd/history.ts';
import type { Stream } from '../../world/streams.ts';

/** The keys of a folder share more than a separator of the tree holds. Those of the last are blobs. */
const FOLDERS = ['a', 'a\0', '/registry/pods/a-long-namespace/', `/${'long'.repeat(60)}/`];
/** Two differ only in a bit that a double loses. */
const LEASES = [1n, -5n, 2n ** 62n + 2n, 2n ** 62n + 3n];
const NONE = new Uint8Array(0);

export class RandomRequests {
  /** The newest revision that its user has seen. */
  revision = 1;
  /** The last id that the store has chosen. */
  lease = 7n;
  /** Values are unique, and start with this. */
  readonly #name: string;
  readonly #stream: Stream;
  readonly #keysPerFolder: number;
  #values = 0;

  constructor(stream: Stream, name: string, keysPerFolder: number) {
    this.#stream = stream;
    this.#name = name;
    this.#keysPerFolder = keysPerFolder;
  }

  next(): EtcdRequest {
    const stream = this.#stream;
    const kind = 1 + stream.weighted([25, 35, 4, 25, 1, 4, 1, 2, 2, 1]);
    return { kind, message: this.#message(kind) };
  }

  staleRead(): EtcdRequest {
    const message = encodeMessage('RangeRequest', { key: this.#key(), serializable: true });
    return { kind: KIND.RANGE, message };
  }

  /** It is not empty. */
  watchedRange(): Range {
    const folder = this.#stream.pick(FOLDERS);
    return { key: bytesOf(folder), rangeEnd: bytesOf(this.#stream.pick(['', `${folder}\xff`])) };
  }

  #range(): Range {
    const stream = this.#stream;
    const key = this.#key();
    const folder = stream.pick(FOLDERS);
    switch (stream.weighted([8, 3, 2, 1])) {
      case 0:
        return { key, rangeEnd: NONE };
      case 1:
        return { key: bytesOf(folder), rangeEnd: bytesOf(`${folder}\xff`) };
      case 2:
        return { key, rangeEnd: this.#key() };
      default:
        return { key: stream.permille(500) ? key : Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
    }
  }

  /** Mostly recent, and at times in the future. */
  #someRevision(): number {
    return Math.max(1, this.revision + 1 - this.#stream.below(this.#stream.pick([4, 12, 100])));
  }

  #message(kind: number): Uint8Array {
    const stream = this.#stream;
    const id = this.#lease();
    switch (kind) {
      case KIND.RANGE:
        return encodeMessage('RangeRequest', this.#read());
      case KIND.PUT:
        return encodeMessage('PutRequest', this.#put());
      case KIND.DELETE_RANGE:
        return encodeMessage('DeleteRangeRequest', this.#delete());
      case KIND.TXN:
        return encodeMessage('TxnRequest', this.#txn(stream.permille(750), 0));
      case KIND.COMPACT:
        return encodeMessage('CompactionRequest', { revision: this.#someRevision() });
      case KIND.LEASE_GRANT:
        return encodeMessage('LeaseGrantRequest', {
          id: id === this.lease ? 0n : id,
          ttl: stream.below(6),
        });
      case KIND.LEASES:
        return NONE;
      default:
        return encodeMessage('LeaseTimeToLiveRequest', {
          id,
          keys: kind === KIND.LEASE_TIME_TO_LIVE,
        });
    }
  }

  #key(): Uint8Array {
    const number = this.#stream.below(this.#keysPerFolder);
    return bytesOf(this.#stream.pick(FOLDERS) + (number || ''));
  }

  #lease(): bigint {
    return this.#stream.pick([...LEASES, this.lease]);
  }

  #sometimes(permille: number, value: number): number {
    return this.#stream.permille(permille) ? value : 0;
  }

  #read(): Draft<'RangeRequest'> {
    const stream = this.#stream;
    return {
      ...this.#range(),
      revision: this.#sometimes(400, this.#someRevision()),
      limit: this.#sometimes(500, stream.between(-1, 4)),
      sortOrder: this.#sometimes(300, stream.below(3)),
      sortTarget: this.#sometimes(300, stream.below(5)),
      serializable: stream.permille(250),
      keysOnly: stream.permille(200),
      countOnly: stream.permille(150),
      minModRevision: this.#sometimes(80, this.#someRevision()),
      maxModRevision: this.#sometimes(80, this.#someRevision()),
      minCreateRevision: this.#sometimes(80, this.#someRevision()),
      maxCreateRevision: this.#sometimes(80, this.#someRevision()),
    };
  }

  #put(): Draft<'PutRequest'> {
    const stream = this.#stream;
    const ignoreValue = stream.permille(50);
    const ignoreLease = stream.permille(50);
    const padding = '.'.repeat([0, 200, 5000][stream.weighted([90, 9, 1])]!);
    const value = `${stream.below(4)}${this.#name}:${this.#values++}${padding}`;
    return {
      key: this.#key(),
      value: ignoreValue || stream.permille(30) ? NONE : bytesOf(value),
      lease: !ignoreLease && stream.permille(250) ? this.#lease() : 0n,
      prevKv: stream.permille(500),
      ignoreValue,
      ignoreLease,
    };
  }

  #delete(): Draft<'DeleteRangeRequest'> {
    const range = this.#stream.permille(700) ? { key: this.#key() } : this.#range();
    return { ...range, prevKv: this.#stream.permille(500) };
  }

  #compare(): Draft<'Compare'> {
    const stream = this.#stream;
    const target = stream.below(5);
    const operands = [
      { version: stream.below(3) },
      { createRevision: this.#sometimes(500, this.#someRevision()) },
      { modRevision: this.#sometimes(700, this.#someRevision()) },
      { value: bytesOf(stream.pick(['', '2'])) },
      { lease: stream.permille(500) ? 0n : this.#lease() },
    ];
    const operand = stream.permille(950) ? operands[target] : stream.pick(operands);
    return { ...this.#range(), ...operand, target, result: stream.below(4) };
  }

  #txn(mayWrite: boolean, depth: number): Draft<'TxnRequest'> {
    const stream = this.#stream;
    const step = (): Draft<'RequestOp'> => {
      const choice = stream.weighted([3, mayWrite ? 5 : 0, mayWrite ? 1 : 0, depth < 2 ? 1 : 0]);
      if (choice === 0) return { requestRange: this.#read() };
      if (choice === 1) return { requestPut: this.#put() };
      if (choice === 2) return { requestDeleteRange: this.#delete() };
      return { requestTxn: this.#txn(mayWrite, depth + 1) };
    };
    return {
      compare: Array.from({ length: stream.below(3) }, () => this.#compare()),
      success: Array.from({ length: stream.below(4) }, step),
      failure: Array.from({ length: stream.below(4) }, step),
    };
  }
}
