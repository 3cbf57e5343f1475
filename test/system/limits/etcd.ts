/** Draws requests of etcd's API at its limits, and sends requests over gRPC. */
import { connect } from 'node:http2';
import type { EtcdRequest } from '../../../sim/check/etcd-replies.ts';
import { METHODS } from '../../../sim/workloads/etcd/connection.ts';
import type { Stream } from '../../../sim/world/streams.ts';
import type { Address } from '../../../src/client/address.ts';
import {
  ETCD_KEY_BYTES_MAX,
  REQUEST_BYTES_MAX,
  TTL_SECONDS_MAX,
} from '../../../src/core/etcd/checks.ts';
import { KIND, TXN_PARTS_MAX } from '../../../src/core/etcd/requests.ts';
import type { Draft } from '../../../src/core/protocol/grpc/messages.ts';
import { encodeMessage } from '../../../src/core/protocol/grpc/objects.ts';
import { TX_BYTES_MAX } from '../../../src/core/transaction.ts';
import { drawCount, drawSize, near } from './edges.ts';
import { bytesOf, type Piece, textOfPiece, wordOf } from './shapes.ts';

const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const LIST_MAX = 128;

export const DELETE_ALL: EtcdRequest = {
  kind: KIND.DELETE_RANGE,
  message: encodeMessage('DeleteRangeRequest', ALL_KEYS),
};

export const putOf = (put: Draft<'PutRequest'>): EtcdRequest => ({
  kind: KIND.PUT,
  message: encodeMessage('PutRequest', put),
});

export const compactionOf = (revision: number): EtcdRequest => ({
  kind: KIND.COMPACT,
  message: encodeMessage('CompactionRequest', { revision }),
});

const txnOf = (success: Draft<'RequestOp'>[]): EtcdRequest => ({
  kind: KIND.TXN,
  message: encodeMessage('TxnRequest', { success }),
});

export function drawEtcdPair(stream: Stream): [key: Piece, value: Piece] {
  const keyBytes = stream.pick([
    null,
    null,
    near(stream, ETCD_KEY_BYTES_MAX),
    drawSize(stream, ETCD_KEY_BYTES_MAX),
  ]);
  const rest = near(stream, REQUEST_BYTES_MAX - (keyBytes ?? 0));
  const valueBytes = stream.pick([null, rest, drawSize(stream, REQUEST_BYTES_MAX)]);
  return [
    { text: '/k', bytes: keyBytes, isNumbered: true },
    { text: 'v', bytes: valueBytes, isNumbered: false },
  ];
}

/** It writes many keys or large ones, and then sends one request that reaches all of them. */
export function drawEtcd(stream: Stream): { text: string; requests: EtcdRequest[] } {
  const [key, value] = drawEtcdPair(stream);
  const bytes = bytesOf([key, value]);
  const count = drawCount(stream, bytes, TX_BYTES_MAX);
  const id = BigInt(1 + stream.word());
  const lease = stream.pick([0n, id]);
  const ttl = stream.pick([3600, 3600, TTL_SECONDS_MAX + stream.between(-1, 1)]);
  const fitting = Math.min(LIST_MAX, Math.floor(REQUEST_BYTES_MAX / (bytes + 20)));
  const width = Math.max(1, fitting + stream.pick([-1, 0, 0, 0, 1]));
  const requests: EtcdRequest[] = [
    { kind: KIND.LEASE_GRANT, message: encodeMessage('LeaseGrantRequest', { id, ttl }) },
  ];
  for (let from = 0; from < count; from += width) {
    const puts = Array.from({ length: Math.min(width, count - from) }, (_, n) => ({
      key: wordOf(key, from + n),
      value: wordOf(value, 0),
      lease,
      prevKv: true,
    }));
    requests.push(
      width === 1 ? putOf(puts[0]!) : txnOf(puts.map((requestPut) => ({ requestPut }))),
    );
  }
  const [name, last] = drawOnAll(stream, key, id);
  const pair = `${textOfPiece(key)} ${textOfPiece(value)}`;
  return {
    text: `Put (${pair})×${count}, ${width} in a request, with lease ${lease}; ${name}`,
    requests: [...requests, last],
  };
}

function drawOnAll(stream: Stream, key: Piece, id: bigint): [string, EtcdRequest] {
  const range = { ...ALL_KEYS, sortTarget: stream.below(5), sortOrder: stream.below(3) };
  const write = { requestPut: { key: Uint8Array.of(1) } };
  const length = stream.pick([2, LIST_MAX - 1, LIST_MAX]);
  const times = (step: (n: number) => Draft<'RequestOp'>) =>
    Array.from({ length }, (_, n) => step(n));
  const depth = stream.pick([LIST_MAX, TXN_PARTS_MAX / 4]) + stream.between(-2, 1);
  let nested: Draft<'RequestOp'> = write;
  for (let level = 0; level < depth; level++) nested = { requestTxn: { success: [nested] } };
  const lease = encodeMessage('LeaseTimeToLiveRequest', { id, keys: true });
  const choices: (() => [string, EtcdRequest])[] = [
    () => [
      'Range of all keys',
      { kind: KIND.RANGE, message: encodeMessage('RangeRequest', range) },
    ],
    () => [
      `Txn of a Put and ${length} Ranges of all keys`,
      txnOf([write, ...times(() => ({ requestRange: range }))]),
    ],
    () => [
      `Txn of ${length} Puts that keep the value`,
      txnOf(times((n) => ({ requestPut: { key: wordOf(key, n), ignoreValue: true } }))),
    ],
    () => [
      'DeleteRange of all keys, with their values',
      txnOf([{ requestDeleteRange: { ...ALL_KEYS, prevKv: true } }]),
    ],
    () => [`Txn of depth ${depth}`, txnOf([nested])],
    () => ['LeaseTimeToLive', { kind: KIND.LEASE_TIME_TO_LIVE, message: lease }],
    () => ['LeaseRevoke', { kind: KIND.LEASE_REVOKE, message: lease }],
  ];
  return stream.pick(choices)();
}

/** Sends one request after the other. Returns the first error, or null. */
export async function sendEtcd(
  { host, port }: Address,
  requests: readonly EtcdRequest[],
): Promise<string | null> {
  let error: string | null = null;
  const note = ({ message }: { message: string }): void => {
    error ??= message;
  };
  const session = connect(`http://${host}:${port}`).on('error', note);
  for (const { kind, message } of requests) {
    if (session.destroyed || session.closed) return error ?? 'the node closed the connection';
    const call = session.request({
      ':method': 'POST',
      ':path': METHODS[kind - 1]!.path,
      'content-type': 'application/grpc',
    });
    for (const event of ['response', 'trailers']) {
      call.on(
        event,
        (headers) =>
          Number(headers['grpc-status']) > 0 && note({ message: headers['grpc-message'] }),
      );
    }
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(message.length, 1);
    call
      .on('error', note)
      .resume()
      .end(Buffer.concat([prefix, message]));
    await new Promise((resolve) => call.on('end', resolve).on('close', resolve));
  }
  session.destroy();
  return error;
}
