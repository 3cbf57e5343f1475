/**
 * The reference for the writes of etcd's API, from docs/internals/formats/etcd.md. It reads and
 * writes messages with the table of fields, which the real store does not use. It shares only
 * `checkRequest`.
 */
import { SINCE } from '../../../../src/core/capabilities.ts';
import { checkRequest, isWrite, limitsAt } from '../../../../src/core/etcd/checks.ts';
import { APPLY_ERRORS } from '../../../../src/core/etcd/command.ts';
import { ETCD_ERROR, type EtcdError } from '../../../../src/core/etcd/errors.ts';
import { KIND } from '../../../../src/core/etcd/requests.ts';
import type { Draft, Message, MessageName } from '../../../../src/core/protocol/grpc/messages.ts';
import { decodeMessage, encodeMessage } from '../../../../src/core/protocol/grpc/objects.ts';
import { type Settings, STATUS } from '../../../../src/core/types.ts';
import { type Answer, answer } from '../answer.ts';
import { bytesOf } from '../commands.ts';
import { ALL, EtcdHistory, type KeyValue, text } from './history.ts';
import { decide, type Operation, operationsOf, rangeAt, respond } from './reads.ts';
import { isTooLarge } from './reply-size.ts';

interface Host {
  readonly time: number;
  readonly settings: Settings;
  readonly isRestoring: boolean;
  readonly lacksMemory: boolean;
  readonly refusesEtcdWrites: boolean;
  readonly holdsEtcdLeases: boolean;
  readonly keys: { logicalBytes: number; hasHadCollections: boolean };
}

export interface EtcdLease {
  readonly ttl: number;
  /** In log time. */
  deadline: number;
}

/** One of FOLLOW ETCDAPPLY. A KeyValue of version 0 is a DEL, and a bare id is a DROP. */
export type Mirrored =
  | KeyValue
  | { readonly id: bigint; readonly ttl: number; readonly leftMs: number }
  | bigint
  | 'REVOKEALL';

/** One of FOLLOW ETCDCOPY. */
export type Copied = Exclude<Mirrored, string> | 'CLEAR';

type Outcome = EtcdError | Draft<MessageName>;

/** By KIND. */
export const RESPONSES: readonly MessageName[] = [
  ...(['ResponseHeader', 'RangeResponse', 'PutResponse', 'DeleteRangeResponse'] as const),
  ...(['TxnResponse', 'CompactionResponse', 'LeaseGrantResponse', 'LeaseRevokeResponse'] as const),
  ...(['LeaseKeepAliveResponse', 'LeaseTimeToLiveResponse', 'LeaseLeasesResponse'] as const),
];

/** The response with its fields in order, and without its header. */
export const canonical = (name: MessageName, bytes: Uint8Array): string =>
  text(encodeMessage(name, { ...decodeMessage(name, bytes)!, header: null }));

const NONE = new Uint8Array(0);
const NO_STEP = {
  requestRange: null,
  requestPut: null,
  requestDeleteRange: null,
  requestTxn: null,
};
const NO_ROOM = 'QUOTA_EXCEEDED the keys do not fit';
const COUNTERS_BYTES = 64 + 1 + 64;
const LEASE_BYTES = 64 + 9 + 16;

export class ReferenceEtcd {
  readonly history = new EtcdHistory();
  readonly leases = new Map<bigint, EtcdLease>();
  /** The valid commands so far. */
  readonly applied: { readonly command: string; readonly result: Answer }[] = [];
  compacted = 0;
  #swept = { revision: 1, position: 0 };
  #lastLeaseId = 0n;
  #addedVersions = 0;
  #hasHadLeases = false;
  #hasCounters = false;
  /** What the host's quota counts of this. */
  #countedBytes = 0;
  readonly #host: Host;
  readonly #perEntry: number;

  constructor(host: Host, expiredPerEntryMax: number) {
    this.#host = host;
    this.#perEntry = expiredPerEntryMax;
  }

  /** `value` is that of the command. */
  apply(value: string): Answer {
    const result = this.#answer(value);
    if (result.status !== STATUS.MALFORMED) this.applied.push({ command: value, result });
    return result;
  }

  #answer(value: string): Answer {
    const kind = value.charCodeAt(0);
    const message = bytesOf(value.slice(1));
    const request =
      value === ''
        ? ETCD_ERROR.MALFORMED
        : checkRequest(kind, message, limitsAt(this.#host.settings.featureLevel));
    if ('code' in request || !isWrite(request)) return answer(STATUS.MALFORMED);
    if (this.#host.isRestoring) return answer(STATUS.RESTORING);
    if (this.#host.refusesEtcdWrites) return answer(STATUS.READ_ONLY);
    this.#host.keys.hasHadCollections = true;
    const outcome = this.#run(kind, message);
    const { revision } = this.history;
    this.#count();
    if ('code' in outcome) {
      return answer(
        STATUS.ETCD_ERROR,
        revision,
        String.fromCharCode(APPLY_ERRORS.indexOf(outcome)),
      );
    }
    const name = RESPONSES[kind]!;
    const response = canonical(name, encodeMessage(name, outcome));
    return { ...answer(response === '' ? STATUS.OK : STATUS.VALUE, revision, response), name };
  }

  /** False: the quota lacks the room. */
  mirror(floor: number, changes: readonly Mirrored[]): boolean {
    const { history, leases } = this;
    let growth = 0;
    for (const it of changes) {
      if (typeof it !== 'object') continue;
      if ('id' in it) growth += 256;
      else if (it.version > 0) growth += 2 * it.key.length + it.value.length + 384;
    }
    if (growth > 0 && growth > this.#room + history.bytes - history.presentBytes) return false;
    this.#host.keys.hasHadCollections = true;
    const { revision } = history;
    const isBare = this.compacted === revision && !this.#isSweeping;
    if (!isBare || history.bytes > history.presentBytes) leases.clear();
    history.compactTo(Math.max(revision + 1, floor) + 1);
    this.compacted = history.revision;
    this.#swept = { revision: history.revision, position: 0 };
    for (const it of changes) {
      if (it === 'REVOKEALL') {
        for (const id of leases.keys())
          for (const kv of this.keysOf(id)) history.replace({ ...kv, version: 0 });
        leases.clear();
      } else if (typeof it === 'bigint') {
        if (this.keysOf(it).length === 0) leases.delete(it);
      } else if ('id' in it)
        leases.set(it.id, { ttl: it.ttl, deadline: this.#host.time + it.leftMs });
      else history.replace(it.lease === 0n || leases.has(it.lease) ? it : { ...it, version: 0 });
    }
    this.#count();
    return true;
  }

  /** Returns why it is refused, or null. */
  copy(revision: number, changes: readonly Copied[]): string | null {
    const { history, leases } = this;
    if (this.#swept.revision <= history.revision && changes[0] !== 'CLEAR')
      return 'a copy must begin with CLEAR';
    let growth = 0;
    for (const it of changes) {
      if (typeof it !== 'object') continue;
      if ('id' in it || it.lease !== 0n) growth += 256;
      if ('key' in it && it.version > 0) growth += 2 * it.key.length + it.value.length + 384;
    }
    if (growth > 0 && growth > this.#room) return NO_ROOM;
    this.#host.keys.hasHadCollections = true;
    history.compactTo(revision);
    this.compacted = history.revision + 1;
    this.#swept = { revision: this.compacted, position: 0 };
    for (const it of changes) {
      if (it === 'CLEAR') {
        for (const kv of history.at(history.revision, ALL)) history.replace({ ...kv, version: 0 });
        leases.clear();
      } else if (typeof it === 'bigint') {
        if (this.keysOf(it).length === 0) leases.delete(it);
      } else if ('id' in it) {
        leases.set(it.id, { ttl: it.ttl, deadline: this.#host.time + it.leftMs });
      } else {
        if (it.lease !== 0n && !leases.has(it.lease))
          leases.set(it.lease, { ttl: 1, deadline: this.#host.time });
        history.replace(it);
      }
    }
    this.#count();
    return null;
  }

  /** BACKUP ETCDBEGIN. */
  beginRestore(floor: number): void {
    const { history } = this;
    this.#host.keys.hasHadCollections = true;
    for (const kv of history.at(history.revision, ALL)) history.replace({ ...kv, version: 0 });
    this.leases.clear();
    history.compactTo(Math.max(history.revision, floor) + 1);
    this.compacted = history.revision;
    this.#swept = { revision: history.revision, position: 0 };
    this.#lastLeaseId = 0n;
    this.#count();
  }

  /** Adds a key of BACKUP ETCDFILL or ETCDLEASE. Returns why it is refused, or null. */
  restoreKey(kv: KeyValue): string | null {
    if (kv.modRevision >= this.compacted)
      return 'the revision of a key is not below the restored one';
    if (this.#find(kv.key) !== null) return 'a key comes twice';
    if (2 * kv.key.length + kv.value.length + 384 > this.#room) return NO_ROOM;
    this.history.replace(kv);
    this.#count();
    return null;
  }

  /** Starts the lease of BACKUP ETCDLEASE. Returns why it is refused, or null. */
  restoreLease(id: bigint, ttl: number): string | null {
    if (!this.leases.has(id) && this.#room < 256) return NO_ROOM;
    this.leases.set(id, { ttl, deadline: this.#host.time + 1000 * ttl });
    this.#count();
    return null;
  }

  get isEmpty(): boolean {
    return this.history.presentBytes === 0;
  }

  extendLeases(ms: number): void {
    for (const lease of this.leases.values()) lease.deadline += ms;
  }

  keysOf(lease: bigint): KeyValue[] {
    return this.history.at(this.history.revision, ALL).filter((kv) => kv.lease === lease);
  }

  errorOfRange({ revision }: Message<'RangeRequest'>): EtcdError | null {
    const present = this.history.revision;
    if (revision > present) return ETCD_ERROR.FUTURE_REVISION;
    return revision > 0 && revision < Math.min(this.compacted, present)
      ? ETCD_ERROR.COMPACTED
      : null;
  }

  endEntry(): void {
    if (this.history.revision === 1 && this.compacted === 0 && !this.#hasHadLeases) return;
    this.#expire();
    const { quotaBytes, featureLevel, groupCount, named } = this.#host.settings;
    const hasMaxMemory =
      featureLevel >= SINCE.etcdHistoryRoom && groupCount === 1 && named.maxmemory > 0;
    const limit = hasMaxMemory ? Math.min(quotaBytes, named.maxmemory) : quotaBytes;
    const old = this.#oldBytes;
    const kept = Math.max(limit / 64, Math.min(quotaBytes / 64, 2 ** 20));
    const isShort = old > kept && this.#roomUnder(limit) < Math.min(limit / 16, old);
    if (isShort && !this.#isSweeping) this.#compactHalf();
    for (let points = 2 * (this.#perEntry + this.#addedVersions); points > 0 && this.#isSweeping;) {
      const before = this.history.bytes;
      this.#sweepOne();
      points -= 1 + Math.floor((before - this.history.bytes) / 4096);
    }
    while (
      featureLevel >= SINCE.etcdHistoryRoom &&
      Math.min(this.#oldBytes, -this.#room) > quotaBytes / 64
    ) {
      if (this.#isSweeping) this.#sweepOne();
      else this.#compactHalf();
    }
    this.#addedVersions = 0;
    this.#hasCounters = true;
    this.#count();
  }

  /** The size of the whole group up to which other keys may grow, if their limit is `limit`. */
  ceilingOfOthers(limit: number): number {
    const { featureLevel, quotaBytes } = this.#host.settings;
    if (featureLevel < SINCE.etcdHistoryRoom) return limit;
    const old = this.#oldBytes;
    return old + Math.min(limit, quotaBytes - Math.max(0, this.#reserve - (this.#bytes - old)));
  }

  /** What does not count against the other keys of a copy. */
  get excessBytes(): number {
    return this.#oldBytes + Math.min(this.#reserve, this.#bytes - this.#oldBytes);
  }

  get #reserve(): number {
    const { groupCount, quotaBytes, named } = this.#host.settings;
    return groupCount === 1 ? Math.min(named.etcdReserve, quotaBytes) : 0;
  }

  get #oldBytes(): number {
    return this.history.bytes - this.history.presentBytes;
  }

  get #bytes(): number {
    const counters = this.#hasCounters ? COUNTERS_BYTES : 0;
    return this.history.bytes + this.leases.size * LEASE_BYTES + counters;
  }

  get #room(): number {
    return this.#roomUnder(this.#host.settings.quotaBytes);
  }

  #roomUnder(limit: number): number {
    this.#count();
    const left = limit - this.#host.keys.logicalBytes;
    return this.#reserve > 0 ? Math.max(left, this.#reserve - this.#bytes) : left;
  }

  get #isSweeping(): boolean {
    return this.#swept.revision < this.compacted;
  }

  #count(): void {
    this.#host.keys.logicalBytes += this.#bytes - this.#countedBytes;
    this.#countedBytes = this.#bytes;
  }

  #run(kind: number, message: Uint8Array): Outcome {
    switch (kind) {
      case KIND.COMPACT:
        return this.#compact(decodeMessage('CompactionRequest', message)!.revision);
      case KIND.LEASE_GRANT:
        return this.#grant(decodeMessage('LeaseGrantRequest', message)!);
      case KIND.LEASE_REVOKE:
        return this.#revoke(decodeMessage('LeaseRevokeRequest', message)!.id);
      case KIND.LEASE_RENEW: {
        const { id } = decodeMessage('LeaseKeepAliveRequest', message)!;
        const lease = this.leases.get(id);
        if (lease !== undefined) lease.deadline = this.#host.time + 1000 * lease.ttl;
        return { id, ttl: lease?.ttl ?? 0 };
      }
      case KIND.TXN:
        return this.#transact(decodeMessage('TxnRequest', message)!);
      case KIND.PUT:
        return this.#alone({ ...NO_STEP, requestPut: decodeMessage('PutRequest', message) });
      default:
        return this.#alone({
          ...NO_STEP,
          requestDeleteRange: decodeMessage('DeleteRangeRequest', message),
        });
    }
  }

  #alone(operation: Operation): Outcome {
    const outcome = this.#transact({ compare: [], success: [operation], failure: [] });
    if ('code' in outcome) return outcome;
    const response = outcome.responses![0] as Draft<'ResponseOp'>;
    return (response.responsePut ?? response.responseDeleteRange) as Draft<MessageName>;
  }

  #transact(txn: Message<'TxnRequest'>): EtcdError | Draft<'TxnResponse'> {
    const { history } = this;
    const decided = decide(history, history.revision, txn);
    const operations = operationsOf(decided);
    const firstError = () => operations.map((it) => this.#errorOf(it)).find((it) => it !== null);
    const isMeasured =
      this.#host.settings.featureLevel >= SINCE.measuredEtcdReplies && firstError() === undefined;
    if (isMeasured && isTooLarge(history, decided)) return ETCD_ERROR.WRITE_REPLY_TOO_LARGE;
    let growth = 0;
    for (const { requestPut: put } of operations) {
      const value = put?.ignoreValue === true ? this.#find(put.key)?.value : put?.value;
      if (put !== null) growth += 2 * put.key.length + (value?.length ?? 0) + 384;
    }
    if (growth > 0 && this.#host.lacksMemory) return firstError() ?? ETCD_ERROR.NO_SPACE;
    const error =
      firstError() ?? (growth === 0 || this.#makeRoom(growth) ? firstError() : ETCD_ERROR.NO_SPACE);
    const next = history.revision + 1;
    return error ?? respond(decided, (operation) => this.#perform(operation, next));
  }

  #errorOf({ requestRange, requestPut: put }: Operation): EtcdError | null {
    if (put === null) return requestRange === null ? null : this.errorOfRange(requestRange);
    if (put.lease !== 0n && !this.leases.has(put.lease)) return ETCD_ERROR.LEASE_NOT_FOUND;
    const needsKey = put.ignoreValue || put.ignoreLease;
    return needsKey && this.#find(put.key) === null ? ETCD_ERROR.KEY_NOT_FOUND : null;
  }

  #find(key: Uint8Array): KeyValue | null {
    return this.history.at(this.history.revision, { key, rangeEnd: NONE })[0] ?? null;
  }

  #perform(operation: Operation, next: number): Draft<'ResponseOp'> {
    const { history } = this;
    const { requestRange, requestPut: put, requestDeleteRange: range } = operation;
    if (put !== null) {
      const old = this.#find(put.key);
      this.#addedVersions++;
      history.add({
        key: put.key,
        value: put.ignoreValue ? (old?.value ?? NONE) : put.value,
        lease: put.ignoreLease ? (old?.lease ?? 0n) : put.lease,
        createRevision: old?.createRevision ?? next,
        modRevision: next,
        version: (old?.version ?? 0) + 1,
      });
      return { responsePut: { header: { revision: next }, prevKv: put.prevKv ? old : null } };
    }
    const deleted = range === null ? [] : history.at(history.revision, range);
    this.#delete(deleted, next);
    const header = { revision: history.revision };
    if (range === null)
      return { responseRange: { ...rangeAt(history, history.revision, requestRange!), header } };
    return {
      responseDeleteRange: {
        header,
        deleted: deleted.length,
        prevKvs: range.prevKv ? deleted : [],
      },
    };
  }

  #delete(kvs: readonly KeyValue[], modRevision: number): void {
    this.#addedVersions += kvs.length;
    for (const { key } of kvs) {
      this.history.add({ key, modRevision, value: NONE, lease: 0n, createRevision: 0, version: 0 });
    }
  }

  #compact(revision: number): Outcome {
    if (revision > this.history.revision) return ETCD_ERROR.FUTURE_REVISION;
    if (revision <= this.compacted && (revision < 0 || this.compacted > 0))
      return ETCD_ERROR.COMPACTED;
    this.compacted = revision;
    return {};
  }

  #compactHalf(): void {
    this.compacted = Math.ceil((this.compacted + this.history.revision + 1) / 2);
  }

  #makeRoom(bytes: number): boolean {
    if (this.#room + this.history.bytes - this.history.presentBytes < bytes) return false;
    while (this.#room < bytes) {
      if (this.#isSweeping) this.#sweepOne();
      else this.#compactHalf();
    }
    return true;
  }

  #sweepOne(): void {
    const { revision, position } = this.#swept;
    const changes = this.history.revisions[revision]!;
    if (position < changes.length) this.history.sweep(changes[position]!);
    const isLast = position + 1 >= changes.length;
    this.#swept = isLast
      ? { revision: revision + 1, position: 0 }
      : { revision, position: position + 1 };
  }

  #grant(request: Message<'LeaseGrantRequest'>): Outcome {
    if (this.leases.has(request.id)) return ETCD_ERROR.LEASE_EXISTS;
    if (!this.#makeRoom(256)) return ETCD_ERROR.NO_SPACE;
    let { id } = request;
    if (id === 0n) {
      const least = BigInt.asUintN(62, BigInt(this.#host.time) * 2n ** 20n);
      id = (least > this.#lastLeaseId ? least : this.#lastLeaseId) + 1n;
      while (this.leases.has(id)) id++;
      this.#lastLeaseId = id;
    }
    const { electionTimeoutMs } = this.#host.settings.named;
    const ttl = Math.max(2, request.ttl, Math.ceil((3 * electionTimeoutMs) / 2000));
    this.leases.set(id, { ttl, deadline: this.#host.time + 1000 * ttl });
    this.#hasHadLeases = true;
    return { id, ttl };
  }

  #revoke(id: bigint): Outcome {
    if (!this.leases.delete(id)) return ETCD_ERROR.LEASE_NOT_FOUND;
    this.#delete(this.keysOf(id), this.history.revision + 1);
    return {};
  }

  #expire(): void {
    const time = this.#host.holdsEtcdLeases ? 0 : this.#host.time;
    const due = [...this.leases].filter(([, { deadline }]) => deadline < time);
    const unsigned = (id: bigint): bigint => BigInt.asUintN(64, id);
    due.sort(
      ([a, left], [b, right]) =>
        left.deadline - right.deadline || Number(unsigned(a) - unsigned(b)),
    );
    let left = this.#perEntry;
    for (const [id] of due) {
      if (left <= 0) return;
      left -= 1 + this.keysOf(id).length;
      this.#revoke(id);
    }
  }
}
