/** Puts the header before a response, ends calls, and counts both for the metrics. */
import { type EtcdError, GRPC } from '../../core/etcd/errors.ts';
import { ProtoWriter } from '../../core/etcd/protobuf.ts';
import { type Call, type CallStatus, OK } from '../../core/protocol/grpc/call.ts';
import { METHODS } from '../../core/protocol/grpc/methods.ts';
import { CallCounts } from '../metrics/call-counts.ts';
import { streamBytesOf } from './limits.ts';
import { type EtcdNode, groupOf, type Outcome, type Stream } from './state.ts';
import type { EtcdView } from './view.ts';

/** A smaller message is copied, because a list of parts costs more. */
const COPIED_BYTES_MAX = 8 * 1024;

export class Replies {
  /** The number of calls so far, indexed by the method's number. */
  readonly calls = METHODS.map(() => 0);
  /** The number of calls that ended with each of gRPC's error codes. */
  readonly errors = Object.values(GRPC).map(() => 0);
  readonly counts: CallCounts;
  /** This writer holds nothing between two messages. */
  readonly #writer = new ProtoWriter();
  /** The fields of a header that never change. */
  #ids: Uint8Array | null = null;

  constructor(node: EtcdView) {
    this.counts = new CallCounts(node);
  }

  /** Starts a message with its header. Pass the writer to `send`. */
  begin(node: EtcdView, revision: number): ProtoWriter {
    const writer = this.#writer.clear();
    this.#ids ??= idsOf(node);
    const start = writer.begin(1);
    writer.raw(this.#ids);
    writer.int(3, revision);
    writer.int(4, groupOf(node).raft.currentTerm);
    writer.end(start);
    return writer;
  }

  fail(call: Call, error: EtcdError): void {
    if (call.isOpen) this.errors[error.code]!++;
    this.end(call, error);
  }

  end(call: Call, status: CallStatus): void {
    if (call.isOpen) this.counts.noteEnd(call, status.code);
    call.end(status);
  }
}

/**
 * Encodes the header's ids. The member id is the node's id. The cluster id is the start of our
 * cluster's id, and never 0.
 */
function idsOf({ cluster, config }: EtcdView): Uint8Array {
  const writer = new ProtoWriter();
  writer.bigint(1, BigInt(`0x${cluster!.slice(0, 16)}`) | 1n);
  writer.int(2, config.id);
  return writer.copy();
}

export function bytesIn(parts: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const { length } of parts) bytes += length;
  return bytes;
}

/** Sends the writer's fields and the parts as one message. */
export function send(call: Call, writer: ProtoWriter, parts: readonly Uint8Array[]): void {
  if (bytesIn(parts) > COPIED_BYTES_MAX) call.sendParts([writer.copy(), ...parts]);
  else {
    for (const part of parts) writer.raw(part);
    call.send(writer.bytes, 0, writer.used);
  }
}

/** Ends a call that has one response. */
export function answer(node: EtcdNode, call: Call, outcome: Outcome): void {
  const { replies } = node.etcd;
  if ('code' in outcome) replies.fail(call, outcome);
  else {
    send(call, replies.begin(node, outcome.revision), outcome.parts);
    replies.end(call, OK);
  }
}

/**
 * Registers a stream, and counts its memory. `requestBytes` is the size of the request that the
 * stream keeps.
 */
export function openStream({ etcd }: EtcdNode, stream: Stream, requestBytes = 0): void {
  const bytes = streamBytesOf(stream.call) + requestBytes;
  stream.call.owner = stream;
  etcd.streams.set(stream, bytes);
  etcd.streamBytes += bytes;
}

/** Ends a stream, and frees its memory. `status` is null if the client has cancelled the call. */
export function endStream({ etcd }: EtcdNode, stream: Stream, status: CallStatus | null): void {
  etcd.streamBytes -= etcd.streams.get(stream) ?? 0;
  if (!etcd.streams.delete(stream)) return;
  const { call } = stream;
  call.owner = null;
  if (status === OK) etcd.replies.end(call, OK);
  else if (status !== null) etcd.replies.fail(call, status);
  stream.close(status === null);
}
