/** Seeded calls from Node's own HTTP/2 (nghttp2), with the bytes cut anywhere. */
import { once } from 'node:events';
import { type ClientHttp2Session, connect, constants, type Settings } from 'node:http2';
import { Duplex } from 'node:stream';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Search } from '../../../sim/cli/testing/search.ts';
import { GRPC } from '../../core/etcd/errors.ts';
import { type Call, OK } from '../../core/protocol/grpc/call.ts';
import { METHOD } from '../../core/protocol/grpc/methods.ts';
import { encodeMessage } from '../../core/protocol/grpc/objects.ts';
import { echo, HttpBench } from './testing/http-bench.ts';

const { APEX_FUZZ_RUNS = '40' } = process.env;

/** `cuts`: the sizes of the pieces in which the node gets the bytes, in turn. */
function open(bench: HttpBench, cuts: readonly number[] = [65_536], settings: Settings = {}) {
  const socket = bench.connect();
  let next = 0;
  const deliver = (): void => {
    for (const bytes of socket.received.splice(0)) pipe.push(bytes);
    if (socket.isClosed && !pipe.readableEnded) pipe.push(null);
  };
  const pipe: Duplex = new Duplex({
    read() {},
    write(chunk: Buffer, _, done) {
      for (let at = 0; at < chunk.length;) {
        const size = cuts[next++ % cuts.length]!;
        bench.write(socket, chunk.subarray(at, at + size));
        at += size;
      }
      setImmediate(() => {
        deliver();
        done();
      });
    },
  });
  const session = connect('http://node', {
    createConnection: () => pipe,
    settings,
    paddingStrategy:
      cuts.length % 2 === 0 ? constants.PADDING_STRATEGY_CALLBACK : constants.PADDING_STRATEGY_NONE,
  });
  return { session, socket, deliver };
}

function framed(message: Buffer): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

async function call(session: ClientHttp2Session, headers: Record<string, string>, body: Buffer) {
  const stream = session.request(
    { ':method': 'POST', 'content-type': 'application/grpc', ...headers },
    { endStream: false },
  );
  const seen: Record<string, unknown> = {};
  const chunks: Buffer[] = [];
  for (const event of ['response', 'trailers'])
    stream.on(event, (more) => Object.assign(seen, more));
  stream.on('data', (chunk: Buffer) => chunks.push(chunk));
  stream.end(body);
  await once(stream, 'end');
  const text = decodeURIComponent(`${seen['grpc-message'] ?? ''}`);
  return {
    status: seen[':status'],
    code: Number(seen['grpc-status']),
    text,
    body: Buffer.concat(chunks),
  };
}

const size = fc.oneof(
  { weight: 5, arbitrary: fc.nat(300) },
  { weight: 1, arbitrary: fc.nat(70_000) },
);
const message = fc
  .tuple(size, fc.uint8Array({ minLength: 1, maxLength: 7 }))
  .map(([bytes, fill]) => Buffer.alloc(bytes, fill));
const latin1 = (maxLength: number) =>
  fc
    .array(fc.oneof(fc.integer({ min: 0x21, max: 0x7e }), fc.integer({ min: 0x61, max: 0x7a })), {
      minLength: 1,
      maxLength,
      size: 'max',
    })
    .map((units) => String.fromCharCode(...units));

const calls = fc.array(
  fc.record({
    isStream: fc.boolean(),
    messages: fc.array(message, { minLength: 1, maxLength: 3 }),
    token: fc.oneof(fc.constantFrom('one', 'two'), latin1(40), latin1(2000)),
    needsLeader: fc.boolean(),
    timeoutMs: fc.integer({ min: 1, max: 99_999_999 }),
  }),
  { minLength: 1, maxLength: 12 },
);

const settings = fc.record({
  initialWindowSize: fc.constantFrom(700, 16_384, 65_535, 1_000_000),
  headerTableSize: fc.constantFrom(0, 100, 4096, 65_536),
});

test('concurrent calls keep their headers and messages, however the bytes are cut', async () => {
  const cuts = fc.array(
    fc.oneof(fc.integer({ min: 1, max: 12 }), fc.integer({ min: 13, max: 40_000 })),
    { maxLength: 6 },
  );
  const property = fc.property(calls, cuts, settings, async (wanted, sizes, options) => {
    const bench = new HttpBench();
    const seen = new Set<Call>();
    bench.serve = (event) => {
      seen.add(event.call);
      echo(event);
    };
    const { session } = open(bench, [...sizes, 2000], options);
    const done = wanted.map(async ({ isStream, messages, token, needsLeader, timeoutMs }) => {
      const body = Buffer.concat(messages.slice(0, isStream ? 3 : 1).map(framed));
      const headers = {
        ':path': (isStream ? METHOD.Watch : METHOD.Put).path,
        token,
        hasleader: `${needsLeader}`,
        'grpc-timeout': `${timeoutMs}m`,
      };
      const result = await call(session, headers, body);
      expect([result.code, result.body.equals(body)]).toEqual([GRPC.OK, true]);
    });
    await Promise.all(done);
    const got = [...seen].map(
      ({ token, needsLeader, deadline }) => `${[token, needsLeader, deadline - bench.now]}`,
    );
    expect(got.sort()).toEqual(
      wanted
        .map(({ token, needsLeader, timeoutMs }) => `${[token, needsLeader, timeoutMs]}`)
        .sort(),
    );
    expect([bench.connections.intake.openWork, bench.connections.http.queuedBytes]).toEqual([0, 0]);
    session.destroy();
  });
  // With its own limit of time, fast-check would let a call that hangs pass as an interruption.
  const search = new Search({ seed: 70, runs: 1, share: 1 / 2 });
  for (const run of search.runs()) {
    await fc.assert(property, { seed: search.seed + run, numRuns: Number(APEX_FUZZ_RUNS) });
  }
});

test('the largest messages pass both windows of the node, and a larger one is refused', async () => {
  const { session } = open(new HttpBench());
  const body = framed(Buffer.alloc(2 * 1024 * 1024, 'large'));
  for (let round = 0; round < 9; round++) {
    expect((await call(session, { ':path': METHOD.Put.path }, body)).body.equals(body)).toBe(true);
  }
  const refused = await call(session, { ':path': METHOD.Put.path }, framed(body));
  expect(refused).toMatchObject({ code: GRPC.RESOURCE_EXHAUSTED, text: /larger than max/ });
  session.destroy();
});

test('a status keeps its code and any text', async () => {
  const bench = new HttpBench();
  const text = `100 % naïve\n${'long '.repeat(50)}.`;
  bench.serve = ({ call }) => call.end({ code: GRPC.NOT_FOUND, text });
  const { session } = open(bench);
  const result = await call(session, { ':path': METHOD.Put.path }, framed(Buffer.alloc(0)));
  expect(result).toMatchObject({ status: 200, code: GRPC.NOT_FOUND, text });
  session.destroy();
});

test.each([
  [
    'an unknown method',
    { ':path': '/etcdserverpb.Maintenance/Downgrade' },
    [0, 0, 0, 0, 0],
    200,
    GRPC.UNIMPLEMENTED,
  ],
  ['a compressed message', {}, [1, 0, 0, 0, 0], 200, GRPC.UNIMPLEMENTED],
  ['half a message', {}, [0, 0, 0, 0, 2, 1], 200, GRPC.INTERNAL],
  ['no message', {}, [], 200, GRPC.INTERNAL],
  ['a web page', { origin: 'null' }, [0, 0, 0, 0, 0], 403, GRPC.PERMISSION_DENIED],
  ['JSON', { 'content-type': 'application/json' }, [], 415, GRPC.INTERNAL],
  ['PUT', { ':method': 'PUT' }, [], 405, GRPC.INTERNAL],
])(
  '%s is refused, runs nothing, and leaves the connection open',
  async (_, headers, body, status, code) => {
    const bench = new HttpBench();
    let events = 0;
    bench.serve = (event) => {
      events++;
      echo(event);
    };
    const { session } = open(bench);
    const put = { ':path': METHOD.Put.path };
    expect(await call(session, { ...put, ...headers }, Buffer.from(body))).toMatchObject({
      status,
      code,
    });
    expect(events).toBe(0);
    expect(await call(session, put, framed(Buffer.from('x')))).toMatchObject({ code: GRPC.OK });
    session.destroy();
  },
);

test('a ping is answered, and a stopping node names the last stream that it has seen', async () => {
  const bench = new HttpBench();
  const { session, deliver } = open(bench);
  await call(session, { ':path': METHOD.Put.path }, framed(Buffer.from('x')));
  const pong = await new Promise((done) =>
    session.ping(Buffer.from('8 bytes!'), (_, __, bytes) => done(`${bytes}`)),
  );
  expect(pong).toBe('8 bytes!');
  const goAway = once(session, 'goaway');
  bench.connections.closeIdle(bench.now);
  bench.settle();
  deliver();
  expect((await goAway).slice(0, 2)).toEqual([constants.NGHTTP2_NO_ERROR, 1]);
  session.destroy();
});

test.each([7, 65_535])(
  'the gateway works over HTTP/2, with windows of %d bytes',
  async (initialWindowSize) => {
    const bench = new HttpBench();
    const { session } = open(bench, [5000], { initialWindowSize });
    await once(session, 'localSettings');
    bench.serve = ({ kind, call, bytes }) => {
      if (kind === 'message')
        call.send(encodeMessage('LeaseKeepAliveResponse', { ttl: bytes.length }));
      if (kind === 'half-close' || call.method.shape === 'unary') call.end(OK);
    };
    const ask = async (path: string, text: string, verb = 'POST'): Promise<string> => {
      const headers = { ':path': path, ':method': verb, 'content-type': 'text/plain' };
      const { status, body } = await call(session, headers, Buffer.from(text));
      return `${status} ${body}`;
    };
    expect(
      await Promise.all([
        ask('/v3/lease/timetolive', '{"ID":1}'.padEnd(1_200_000)),
        ask('/v3/lease/keepalive', '{"ID":1}{"ID":200}'),
        ask('/livez?a', '', 'GET'),
        ask('/v3/kv/put', '{'),
        ask('/v3/kv/put', ' '.repeat(3 * 2 ** 20 + 1)),
      ]),
    ).toEqual([
      '200 {"TTL":"2"}',
      '200 {"result":{"TTL":"2"}}\n{"result":{"TTL":"3"}}\n',
      '200 ok\n',
      expect.stringMatching(/^400 {"error"/),
      expect.stringMatching(/^413 {"error"/),
    ]);
    expect(bench.connections.out.call.activity.clients.list()).toMatchObject([{ openRequests: 0 }]);
    session.destroy();
  },
);

test('over HTTP/2 too, the gateway takes headers with Grpc-Metadata-, and answers Expect', async () => {
  const bench = new HttpBench();
  const { session } = open(bench);
  const seen: unknown[] = [];
  bench.serve = ({ call }) => {
    seen.push(call.token, call.needsLeader);
    call.send(encodeMessage('PutResponse', {}));
    call.end(OK);
  };
  const stream = session.request({
    ':method': 'POST',
    ':path': '/v3/kv/put',
    'grpc-metadata-token': 'secret',
    'grpc-metadata-hasleader': 'true',
    expect: '100-continue',
  });
  await once(stream, 'continue');
  const [headers] = await once(stream.end('{}'), 'response');
  expect([headers[':status'], ...seen]).toEqual([200, 'secret', true]);
  session.destroy();
});

test('a body of JSON that is too long gets its 413 only after its end', async () => {
  const { session } = open(new HttpBench());
  const stream = session.request({ ':method': 'POST', ':path': '/v3/kv/put' });
  const response = once(stream, 'response');
  const sent = new Promise((resolve) => stream.write(Buffer.alloc(8 * 1024 * 1024), resolve));
  expect(await Promise.race([sent.then(() => 'sent'), response])).toBe('sent');
  stream.end();
  expect((await response)[0][':status']).toBe(413);
  session.destroy();
});
