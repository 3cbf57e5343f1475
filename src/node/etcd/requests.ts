/** Checks a request of the services KV and Lease, and starts it as a read or a write. */
import { concatBytes } from '../../base/bytes.ts';
import { ACCESS } from '../../core/access/rights.ts';
import type { User } from '../../core/access/users.ts';
import {
  checkRequest,
  checkStream,
  everyRange,
  isSerializable,
  isWrite,
} from '../../core/etcd/checks.ts';
import { ETCD_ERROR, type EtcdError } from '../../core/etcd/errors.ts';
import { ProtoWriter } from '../../core/etcd/protobuf.ts';
import { KIND, type Range, type Request } from '../../core/etcd/requests.ts';
import { OK } from '../../core/protocol/grpc/call.ts';
import { decodeMessage } from '../../core/protocol/grpc/objects.ts';
import { noteWrite } from '../proposals/throttle.ts';
import { deny } from './logins.ts';
import { bytesIn, endStream, openStream } from './replies.ts';
import { allowsAllKeys, allowsRange } from './rights.ts';
import {
  type Caller,
  type Done,
  type EtcdNode,
  type Outcome,
  type Stream,
  storeOf,
} from './state.ts';

const NONE = new Uint8Array(0);
/** The memory of a read of one lease's keys, before it runs. */
const CHECK_BYTES = 512;

/** Checks a request and the caller's rights, and starts the request. `message` is copied. */
export function submit(
  node: EtcdNode,
  caller: Caller,
  { kind, message }: { readonly kind: number; readonly message: Uint8Array },
  done: Done,
): void {
  // The message is copied, because the request has views into it and a read outlives the turn.
  const bytes = kind === KIND.PUT ? message : new Uint8Array(message);
  const request = checkRequest(kind, bytes, storeOf(node).settings?.named);
  if ('code' in request) done(request);
  else if (allowsAllKeys(caller.user)) start(node, caller, request, bytes, done);
  else if (!allows(caller.user, request)) done(deny(node, caller));
  else if (request.kind === KIND.LEASE_TIME_TO_LIVE && request.wantsKeys) {
    start(node, caller, request, bytes, (outcome) =>
      done(errorInLease(node, caller, outcome, ACCESS.READ) ?? outcome),
    );
  } else startWithLeases(node, caller, request, bytes, done);
}

function start(node: EtcdNode, { call }: Caller, request: Request, bytes: Uint8Array, done: Done) {
  const { etcd, connections, throttle, counters } = node;
  if (isWrite(request)) {
    const connection = connections.find(call.connection);
    if (connection !== null) noteWrite(throttle.turn, connection, bytes.length);
    call.countsAs = 'write';
    etcd.writes.add(request, bytes, done);
  } else {
    const isStale = isSerializable(request);
    call.countsAs = isStale ? 'staleRead' : 'read';
    counters.gets++;
    etcd.reads.add({ call, request, done, sendPart: null, job: null }, isStale);
  }
}

function allows(user: User, request: Request): boolean {
  if (request.kind === KIND.COMPACT) return allowsAllKeys(user, ACCESS.WRITE);
  if (request.kind === KIND.LEASES) return allowsAllKeys(user, ACCESS.READ);
  if (request.kind > KIND.TXN) return user.etcdKeys.length > 0;
  return everyRange(request, (key, end, isWritten) =>
    allowsRange(user, isWritten ? ACCESS.WRITE : ACCESS.READ, { key, end }),
  );
}

/** The leases that the request revokes, renews or may put a key on. */
function leasesIn(request: Request): bigint[] {
  if (request.kind === KIND.TXN) return [...request.success, ...request.failure].flatMap(leasesIn);
  if (request.kind === KIND.PUT) return request.lease === 0n ? [] : [request.lease];
  return request.kind === KIND.LEASE_REVOKE || request.kind === KIND.LEASE_RENEW
    ? [request.id]
    : [];
}

/** `outcome` lists a lease's keys. Returns null if the caller has the right to them all. */
function errorInLease(node: EtcdNode, caller: Caller, outcome: Outcome, access: number) {
  if ('code' in outcome) return outcome;
  const { keys } = decodeMessage('LeaseTimeToLiveResponse', concatBytes(outcome.parts))!;
  const isAllowed = keys.every((key) => allowsRange(caller.user, access, { key, end: NONE }));
  return isAllowed ? null : deny(node, caller);
}

/**
 * Whoever uses a lease decides when its keys go, so it needs the right to write them all. The keys
 * are read first. For a renewal that read may be stale, as in etcd, so it adds no round trip.
 */
function startWithLeases(
  node: EtcdNode,
  caller: Caller,
  request: Request,
  bytes: Uint8Array,
  done: Done,
): void {
  const { etcd, config } = node;
  const ids = new Set(leasesIn(request));
  const heldBytes = bytes.length + CHECK_BYTES * ids.size;
  if (ids.size === 0) start(node, caller, request, bytes, done);
  else if (etcd.checkedBytes > config.waitingBytesMax) done(ETCD_ERROR.TOO_MANY_REQUESTS);
  else {
    // A Put's message has not been copied yet. Of its request, only the kind is used later.
    const kept = request.kind === KIND.PUT ? new Uint8Array(bytes) : bytes;
    let left = ids.size;
    let error: EtcdError | null = null;
    const checked: Done = (outcome) => {
      error ??= errorInLease(node, caller, outcome, ACCESS.WRITE);
      if (--left > 0) return;
      etcd.checkedBytes -= heldBytes;
      if (error === null) start(node, caller, request, kept, done);
      else done(error);
    };
    etcd.checkedBytes += heldBytes;
    for (const id of ids) {
      const listing = { kind: KIND.LEASE_TIME_TO_LIVE, id, ttlSeconds: 0, wantsKeys: true };
      const read = {
        call: caller.call,
        request: listing,
        done: checked,
        sendPart: null,
        job: null,
      };
      etcd.reads.add(read, request.kind === KIND.LEASE_RENEW);
    }
  }
}

/** Answers a RangeStream. Only its last message has a header. */
export function streamRange(node: EtcdNode, caller: Caller, message: Uint8Array): void {
  const { call, user } = caller;
  const { reads, replies } = node.etcd;
  const request = checkRequest(
    KIND.RANGE,
    new Uint8Array(message),
    storeOf(node).settings?.named,
  ) as Range | EtcdError;
  if ('code' in request) {
    replies.fail(call, request);
    return;
  }
  const error = allows(user, request) ? checkStream(request) : deny(node, caller);
  if (error !== null) {
    replies.fail(call, error);
    return;
  }
  const resume = (): void => reads.resume(call);
  const stream: Stream = { call, user, take: resume, close: resume };
  const sendPart = (parts: readonly Uint8Array[]): void => {
    if (parts.length === 0) return;
    const head = new ProtoWriter();
    head.head(1, bytesIn(parts));
    call.sendParts([head.copy(), ...parts]);
  };
  const done: Done = (outcome) => {
    if ('parts' in outcome)
      sendPart([replies.begin(node, outcome.revision).copy(), ...outcome.parts]);
    endStream(node, stream, 'code' in outcome ? outcome : OK);
  };
  openStream(node, stream, message.length);
  node.counters.gets++;
  reads.add({ call, request, done, sendPart, job: null }, request.isSerializable);
}
