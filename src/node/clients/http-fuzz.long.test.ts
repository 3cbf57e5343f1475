/**
 * Mutated input never throws, breaks an invariant, or leaves a call or a counter behind.
 * APEX_FUZZ_RUNS or APEX_TEST_SECONDS makes the run longer.
 */
import { expect, test } from 'vitest';
import { Search } from '../../../sim/cli/testing/search.ts';
import { GrpcClient } from '../../../sim/workloads/etcd/grpc-client.ts';
import { concatBytes, fromHex } from '../../base/bytes.ts';
import { Mutator } from '../../base/testing/mutator.ts';
import { encodeUtf8 } from '../../base/text.ts';
import { Arena } from '../../core/arena.ts';
import { type Call, OK } from '../../core/protocol/grpc/call.ts';
import { METHOD, METHODS } from '../../core/protocol/grpc/methods.ts';
import { decodeMessage } from '../../core/protocol/grpc/objects.ts';
import { putBytes } from '../../core/protocol/http/bytes.ts';
import { FLAG, FRAME, kindOf, putHead } from '../../core/protocol/http/frames.ts';
import { encodeHeaders } from '../../core/protocol/http/hpack.ts';
import { HttpBench } from './testing/http-bench.ts';

const { APEX_FUZZ_RUNS = '40' } = process.env;
const RUNS = 100 * Number(APEX_FUZZ_RUNS);

/** Padded data, a ping, a priority, settings, a window, and headers in two frames. */
const RARE_FRAMES = [
  '000008000800000001020000000000ffff',
  '0000080600000000000102030405060708',
  '0000050200000000010000000010',
  '00000c040000000000000100000000000400000005',
  '00000408000000000100000100',
  '000007012000000063000000001082' + '86' + '00000f0904000000638441' + '8cf1e3c2e5f23a6ba0ab90f4ff',
].map(fromHex);

function grpcInput(random: Mutator): Uint8Array {
  const client = new GrpcClient(random.pick([3, 100, 65_535]));
  const parts: Uint8Array[] = [];
  for (let count = 0; count < 5; count++) {
    const id = client.start(count === 0 ? METHOD.Watch : random.pick(METHODS), { token: 'token' });
    client.send(id, new Uint8Array(random.pick([0, 9, 200])).fill(8), random.below(3) > 0);
    parts.push(client.take());
    if (random.below(5) === 0) client.cancel(id);
  }
  for (const rare of RARE_FRAMES) if (random.below(2) === 0) parts.push(rare);
  return concatBytes(parts);
}

const TXN =
  '{"compare":[{"key":"YQ==","target":"MOD","mod_revision":12345678901234567}],"success":[{"requestTxn":{"failure":[{"request_put":{"key":"YQ","lease":"-1"}}]}}]}';
const REQUESTS = [
  `POST /v3/kv/txn HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: ${TXN.length}\r\n\r\n${TXN}`,
  'POST /v3/watch HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n22\r\n{"create_request":{"filters":[1]}}\r\n0\r\n\r\n',
  'GET /health HTTP/1.1\r\nGrpc-Timeout: 5S\r\n\r\n',
  'GET /version HTTP/1.0\r\n\r\n',
];

const gatewayInput = (random: Mutator): Uint8Array =>
  encodeUtf8([0, 1, 2].map(() => random.pick(REQUESTS)).join(''));

/** The gateway's requests as streams of HTTP/2. Some are not ended, and some are reset. */
function jsonStreamsInput(random: Mutator): Uint8Array {
  const arena = new Arena();
  const put = (kind: number, id: number, payload: Uint8Array): void => {
    putHead(arena, kind, id, payload.length);
    putBytes(arena, payload);
  };
  putBytes(arena, new GrpcClient(random.pick([3, 100, 65_535])).take());
  for (let id = 1; id < 10; id += 2) {
    const [verb, path] = random.pick(REQUESTS).split(' ') as [string, string];
    put(
      kindOf(FRAME.HEADERS, FLAG.END_HEADERS),
      id,
      encodeHeaders([
        [':method', verb],
        [':path', path],
      ]),
    );
    put(kindOf(FRAME.DATA, random.below(4) > 0 ? FLAG.END_STREAM : 0), id, encodeUtf8(TXN));
    if (random.below(4) === 0) put(kindOf(FRAME.RESET), 1, new Uint8Array(4));
  }
  return concatBytes([arena.take(), ...RARE_FRAMES.filter(() => random.below(2) === 0)]);
}

test.each([
  ['JSON over HTTP/2', jsonStreamsInput],
  ['HTTP/2', grpcInput],
  ['HTTP/1.1', gatewayInput],
])('mutated streams of %s', (_, inputOf) => {
  const search = new Search({ seed: 70, runs: RUNS, share: 1 / 6 });
  const random = new Mutator(search.seed);
  const bench = new HttpBench({ partialTotalBytesMax: 100_000, openWorkMax: 3000 });
  const known = new Set<Call>();
  let messages = 0;
  bench.serve = ({ kind, call, bytes }) => {
    known.add(call);
    if (kind !== 'message') return;
    messages++;
    decodeMessage(call.method.request, bytes);
    if (random.below(3) > 0) call.send(new Uint8Array(0));
    if (random.below(3) > 0) call.end(OK);
  };
  for (const run of search.runs()) {
    const socket = bench.connect();
    const input = random.mutate(inputOf(random));
    for (let at = 0, size = 0; at < input.length; at += size) {
      size = 1 + random.below(random.pick([20, 1000]));
      bench.write(socket, input.subarray(at, at + size));
    }
    socket.received.length = 0;
    bench.connections.closed(socket.id);
    bench.settle();
    const { intake, http, partialBytes } = bench.connections;
    const left = [...known].filter(({ isOpen }) => isOpen).length;
    if (left + intake.openWork + http.queuedBytes + partialBytes !== 0)
      expect.fail(`run ${run} leaves something`);
    known.clear();
  }
  expect(messages).toBeGreaterThan(search.count / 2);
});
