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
import type { EtcdError } from '../../core/etcd/errors.ts';
import { ProtoWriter } from '../../core/etcd/protobuf.ts';
import { KIND, type LeaseRequest, type Range, type Request } from '../../core/etcd/requests.ts';
import { OK } from '../../core/protocol/grpc/call.ts';
import { decodeMessage } from '../../core/protocol/grpc/objects.ts';
import { noteWrite } from '../proposals/throttle.ts';
import { deny } from './logins.ts';
import { bytesIn, endStream, openStream } from './replies.ts';
import { allowsAllKeys, allowsRange } from './rights.ts';
import type { Caller, Done, EtcdNode, Stream } from './state.ts';

const NONE = new Uint8Array(0);

/** `message` is copied. */
export function submit(
  node: EtcdNode,
  caller: Caller,
  { kind, message }: { readonly kind: number; readonly message: Uint8Array },
  done: Done,
): void {
  // The request has views into it, and a read outlives the turn.
  const bytes = kind === KIND.PUT ? message : new Uint8Array(message);
  const request = checkRequest(kind, bytes);
  if ('code' in request) done(request);
  else if (allowsAllKeys(caller.user)) start(node, caller, request, bytes, done);
  else if (!allows(caller.user, request)) done(deny(node, caller));
  else if (!usesLeasedKeys(request)) start(node, caller, request, bytes, done);
  else {
    checkLeasedKeys(node, caller, request, (error) =>
      error === null ? start(node, caller, request, bytes, done) : done(error),
    );
  }
}

function start(node: EtcdNode, { call }: Caller, request: Request, bytes: Uint8Array, done: Done) {
  const { etcd, connections, throttle, counters } = node;
  if (isWrite(request)) {
    const connection = connections.find(call.connection);
    if (connection !== null) noteWrite(throttle.turn, connection, bytes.length);
    etcd.writes.add(request, bytes, done);
  } else {
    counters.gets++;
    etcd.reads.add({ call, request, done, sendPart: null, job: null }, isSerializable(request));
  }
}

function allows(user: User, request: Request): boolean {
  if (request.kind === KIND.COMPACT) return allowsAllKeys(user, ACCESS.WRITE);
  // Any user who knows a lease's id can renew it.
  if (request.kind === KIND.LEASES) return allowsAllKeys(user, ACCESS.READ);
  if (request.kind > KIND.TXN) return user.etcdKeys.length > 0;
  return everyRange(request, (key, end, isWritten) =>
    allowsRange(user, isWritten ? ACCESS.WRITE : ACCESS.READ, { key, end }),
  );
}

const usesLeasedKeys = (request: Request): request is LeaseRequest =>
  request.kind === KIND.LEASE_REVOKE ||
  (request.kind === KIND.LEASE_TIME_TO_LIVE && request.wantsKeys);

/** Revoking a lease deletes its keys, and asking for them shows their names. */
function checkLeasedKeys(
  node: EtcdNode,
  caller: Caller,
  lease: LeaseRequest,
  checked: (error: EtcdError | null) => void,
): void {
  const access = lease.kind === KIND.LEASE_REVOKE ? ACCESS.WRITE : ACCESS.READ;
  const request = { ...lease, kind: KIND.LEASE_TIME_TO_LIVE, wantsKeys: true };
  start(node, caller, request, NONE, (outcome) => {
    if ('code' in outcome) return checked(outcome);
    const { keys } = decodeMessage('LeaseTimeToLiveResponse', concatBytes(outcome.parts))!;
    const isAllowed = keys.every((key) => allowsRange(caller.user, access, { key, end: NONE }));
    checked(isAllowed ? null : deny(node, caller));
  });
}

/** RangeStream. Only its last message has a header. */
export function streamRange(node: EtcdNode, caller: Caller, message: Uint8Array): void {
  const { call, user } = caller;
  const { reads, replies } = node.etcd;
  const request = checkRequest(KIND.RANGE, new Uint8Array(message)) as Range | EtcdError;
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
  openStream(node, stream);
  node.counters.gets++;
  reads.add({ call, request, done, sendPart, job: null }, request.isSerializable);
}
