/**
 * Answers a Range. A large one is one message that is written as fast as its client reads.
 *
 *   collect the first part → measure the rest → send the length and that part → send the rest in parts
 *
 * The fields `more` and `count` are in the first part, because protobuf's fields may come in any order.
 */
import { GRPC, ours } from '../../core/etcd/errors.ts';
import { type RangeRest, TOO_MANY_COPIES } from '../../core/features/etcd/public.ts';
import { OK } from '../../core/protocol/grpc/call.ts';
import { GRPC_REPLY_BYTES_MAX } from '../../core/protocol/http/limits.ts';
import { refuseAtLimit } from './limits.ts';
import { answer, bytesIn, endStream, openStream } from './replies.ts';
import type { Caller, Done, EtcdNode, Outcome, Response, Stream } from './state.ts';

const BEYOND_GRPC = ours(
  GRPC.RESOURCE_EXHAUSTED,
  'the reply exceeds 4 GiB, the limit of a message in gRPC; read it in pages',
);

export function answerRange(node: EtcdNode, caller: Caller, outcome: Outcome): void {
  if ('code' in outcome || !outcome.rest) answer(node, caller.call, outcome);
  else sendInParts(node, caller, outcome, outcome.rest);
}

function sendInParts(
  node: EtcdNode,
  { call, user }: Caller,
  first: Response,
  rest: RangeRest,
): void {
  const { reads, replies } = node.etcd;
  const parts = [replies.begin(node, first.revision).copy(), ...first.parts];
  const close = (): void => {
    rest.release();
    reads.resume(call);
  };
  const stream: Stream = { call, user, take: () => reads.resume(call), close };
  openStream(node, stream);
  if (bytesIn(parts) + rest.bytesLeft > GRPC_REPLY_BYTES_MAX) {
    endStream(node, stream, BEYOND_GRPC);
    return;
  }
  const sendPart = (more: readonly Uint8Array[]): void => {
    if (more.length > 0) call.sendParts(more);
  };
  const done: Done = (outcome) => {
    if ('parts' in outcome) sendPart(outcome.parts);
    else if (outcome === TOO_MANY_COPIES) refuseAtLimit(node, call, 'etcd-range-copies');
    endStream(node, stream, 'code' in outcome ? outcome : OK);
  };
  reads.largeRanges++;
  call.sendParts(parts, rest.bytesLeft);
  reads.goOn({ call, request: null, done, sendPart, job: rest });
}
