/**
 * Compares the real store with the reference under random requests. One replica pauses as often as
 * it can, reads while entries are applied, and is replaced by snapshots that were taken meanwhile.
 */

import { expect, test } from 'vitest';
import { concatBytes } from '../../../../src/base/bytes.ts';
import { checkWholeStore } from '../../../../src/core/apply/check.ts';
import {
  bytesOf,
  type Command,
  commandsEntry,
  put,
  Replica,
  SETTINGS,
} from '../../../../src/core/apply/testing/fixture.ts';
import { logicalBytes } from '../../../../src/core/engine/totals.ts';
import { checkRequest, isWrite } from '../../../../src/core/etcd/checks.ts';
import { ETCD_ERROR, type EtcdError } from '../../../../src/core/etcd/errors.ts';
import { ProtoWriter } from '../../../../src/core/etcd/protobuf.ts';
import { KIND, type Request } from '../../../../src/core/etcd/requests.ts';
import { EtcdRead } from '../../../../src/core/features/etcd/read.ts';
import { etcdSpace } from '../../../../src/core/features/etcd/share.ts';
import { USUAL_NAMED } from '../../../../src/core/named-settings.ts';
import { decodeMessage, encodeMessage } from '../../../../src/core/protocol/grpc/objects.ts';
import { OPERATION, type Settings, STATUS } from '../../../../src/core/types.ts';
import { RandomRequests } from '../../../workloads/etcd/random-requests.ts';
import { type Stream, Streams } from '../../../world/streams.ts';
import type { EtcdRequest } from '../../etcd-replies.ts';
import { ReferenceStore } from '../store.ts';
import { text } from './history.ts';
import { decide, operationsOf, rangeAt, txnAt } from './reads.ts';
import { canonical, RESPONSES } from './store.ts';

const NONE = new Uint8Array(0);
const GROUP = { group: 0 };
const NO_SESSION = { flags: 0, database: 0, session: 0, sequence: 0, lowestUnacknowledged: 0 };

interface OpenRead extends EtcdRequest {
  readonly read: EtcdRead;
  /** The revisions at which it has started. */
  readonly starts: Set<number>;
}

class Trial {
  readonly seen = new Set<string>();
  readonly #stream: Stream;
  readonly #requests: RandomRequests;
  readonly #reference: ReferenceStore;
  readonly #plain: Replica;
  #pausing: Replica;
  #reads: OpenRead[] = [];

  constructor(seed: number, keysPerFolder: number, settings: Partial<Settings>) {
    this.#stream = new Streams(`${seed}`).stream('etcd');
    this.#requests = new RandomRequests(this.#stream, 'v', keysPerFolder);
    this.#reference = new ReferenceStore({ ...SETTINGS, ...settings }, 0, 4);
    this.#plain = Replica.formed(settings, GROUP);
    this.#pausing = Replica.formed(settings, GROUP);
  }

  run(entries: number): void {
    for (let round = 0; round < entries / 50; round++) {
      const old = this.#pausing;
      const later: Uint8Array[] = [];
      const slices: Uint8Array[] = [];
      old.step({ kind: 'snapshot-begin', meta: old.meta() });
      for (let entry = 0; entry < 50; entry++) {
        later.push(this.#applyOne());
        this.#reads = this.#reads.filter((open) => !this.#step(open, this.#stream.below(6)));
        if (old.state.snapshot === null) continue;
        slices.push(old.step({ kind: 'snapshot-slice', bytesMax: 2048 }).snapshot!);
      }
      for (const open of this.#reads.splice(0)) this.#step(open, Number.POSITIVE_INFINITY);
      if (old.state.snapshot !== null) slices.push(old.restOfSnapshot());
      checkWholeStore(old.state);
      this.#pausing = new Replica(GROUP);
      expect(this.#pausing.load(concatBytes(slices)).failed).toBe(null);
      for (const entry of later) this.#pausing.apply(entry);
      expect(this.#pausing.state.chainLow).toBe(old.state.chainLow);
      this.#compareEvents();
    }
  }

  #applyOne(): Uint8Array {
    const { state } = this.#plain;
    const reference = this.#reference;
    const commands = Array.from({ length: this.#stream.below(8) }, () => this.#draw()).flat();
    const stamp = state.logTime + this.#stream.pick([0, 1, 20, 200, 200, 3000]);
    const entry = commandsEntry(state.appliedIndex + 1, stamp, commands, 0);
    const rows = this.#plain.apply(entry);
    expect(this.#pausing.applyInSlices(entry)).toEqual(rows);
    reference.beginEntry({ term: 1, stamp });
    for (const [row, { operation, key = NONE, value = NONE }] of commands.entries()) {
      const command = { ...NO_SESSION, operation, key: text(key), value: text(value) };
      const { name, ...expected } = reference.apply(command);
      const { status, value: bytes } = rows[row]!;
      expect({ ...rows[row], value: name ? canonical(name, bytesOf(bytes)) : bytes }).toEqual(
        expected,
      );
      if (name === 'LeaseGrantResponse')
        this.#requests.lease = decodeMessage(name, bytesOf(bytes))!.id;
      if (status === STATUS.ETCD_ERROR) this.seen.add(`error ${bytes.charCodeAt(0)}`);
    }
    reference.endEntry();
    const { revision, compacted } = etcdSpace(state);
    expect([revision, compacted]).toEqual([
      reference.etcd.history.revision,
      reference.etcd.compacted,
    ]);
    expect(logicalBytes(state)).toBe(reference.keys.logicalBytes);
    expect(this.#pausing.state.chainLow).toBe(state.chainLow);
    this.#requests.revision = revision;
    return entry;
  }

  /** A write, or nothing after it has begun a read. */
  #draw(): Command[] {
    if (this.#stream.permille(30))
      return [put(`k${this.#stream.below(3)}`, 'v'.repeat(this.#stream.below(900)))];
    const { kind, message } = this.#requests.next();
    const request = checkRequest(kind, message);
    if ('code' in request || isWrite(request)) {
      return [{ operation: OPERATION.ETCD, value: concatBytes([Uint8Array.of(kind), message]) }];
    }
    this.#begin({ kind, message }, request);
    return [];
  }

  #begin(drawn: EtcdRequest, request: Request): void {
    const { state } = this.#pausing;
    const read = new EtcdRead(state, request, {
      stampNow: state.logTime,
      isStream: false,
      bytesMax: 2 ** 30,
      firstPartBytes: null,
    });
    const open = { ...drawn, read, starts: new Set<number>() };
    if (drawn.kind <= KIND.TXN) this.#reads.push(open);
    else this.#step(open, Number.POSITIVE_INFINITY);
  }

  /** Returns whether the read has ended. */
  #step(open: OpenRead, steps: number): boolean {
    const { budget } = this.#pausing.state;
    const { read, kind } = open;
    let isDone = false;
    budget.limit = 0;
    for (let left = steps; left > 0 && !isDone; left--) isDone = read.step();
    budget.limit = Number.POSITIVE_INFINITY;
    if (steps > 0) open.starts.add(read.revision);
    if (!isDone) return false;
    if (open.starts.size === 8 && read.error === ETCD_ERROR.COMPACTED) return true;
    const result = read.error ?? canonical(RESPONSES[kind]!, concatBytes(read.takeParts()));
    expect(result).toEqual(this.#expected(open));
    if (read.revision < this.#requests.revision) this.seen.add('overtaken');
    return true;
  }

  #expected({ kind, message, read: { revision } }: OpenRead): EtcdError | string {
    const { etcd, time } = this.#reference;
    const { history, leases } = etcd;
    if (kind === KIND.LEASES) {
      const ids = [...BigUint64Array.from(leases.keys()).sort()];
      return text(encodeMessage('LeaseLeasesResponse', { leases: ids.map((id) => ({ id })) }));
    }
    if (kind === KIND.LEASE_TIME_TO_LIVE) {
      const { id } = decodeMessage('LeaseTimeToLiveRequest', message)!;
      const lease = leases.get(id);
      const ttl = lease ? Math.max(0, Math.floor((lease.deadline - time) / 1000)) : -1;
      const keys = lease ? etcd.keysOf(id).map(({ key }) => key) : [];
      return text(
        encodeMessage('LeaseTimeToLiveResponse', { id, ttl, grantedTtl: lease?.ttl ?? 0, keys }),
      );
    }
    const txn = kind === KIND.TXN ? decodeMessage('TxnRequest', message)! : null;
    const ranges = txn
      ? operationsOf(decide(history, revision, txn)).map(({ requestRange }) => requestRange!)
      : [decodeMessage('RangeRequest', message)!];
    for (const range of ranges) {
      const error =
        range.revision > revision ? ETCD_ERROR.FUTURE_REVISION : etcd.errorOfRange(range);
      if (error !== null) return error;
    }
    if (txn !== null) return text(encodeMessage('TxnResponse', txnAt(history, revision, txn)));
    return text(encodeMessage('RangeResponse', rangeAt(history, revision, ranges[0]!)));
  }

  #compareEvents(): void {
    const { version, compacted, revision } = etcdSpace(this.#pausing.state);
    for (let at = compacted; at <= revision; at++) {
      const writer = new ProtoWriter();
      for (let position = 0; at > 0 && version.load(at, position); position++)
        version.writeEvent(writer, 11, true);
      const events = this.#reference.etcd.history.revisions[at]!.map(({ kv, previous }) => ({
        type: Number(kv.version === 0),
        kv,
        prevKv: kv.version === 1 ? null : previous!.kv,
      }));
      expect(canonical('WatchResponse', writer.copy())).toBe(
        text(encodeMessage('WatchResponse', { events })),
      );
    }
  }
}

test.each([
  { keysPerFolder: 3, quotaBytes: 1e9, errors: 5 },
  { keysPerFolder: 60, quotaBytes: 1e9, errors: 5 },
  { keysPerFolder: 6, quotaBytes: 9000, errors: 6 },
])('$keysPerFolder keys in a folder and a quota of $quotaBytes act as in the reference', (size) => {
  const trial = new Trial(1, size.keysPerFolder, {
    featureLevel: 5,
    quotaBytes: size.quotaBytes,
  });
  trial.run(400);
  // Each error that can occur, and a read that writes have overtaken.
  expect(trial.seen.size).toBe(size.errors + 1);
});

test.each([{}, { maxmemory: 6000 }, { etcdReserve: 8000 }])(
  'with %j, other keys and history share the room as in the reference',
  (given) => {
    const named = { ...USUAL_NAMED, ...given };
    const trial = new Trial(2, 6, { featureLevel: 6, quotaBytes: 9000, named });
    trial.run(200);
    expect(trial.seen).toContain('error 1');
  },
);
