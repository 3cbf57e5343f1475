/** The JSON gateway, from the bytes of a request to those of its response. */
import { expect, test } from 'vitest';
import { concatBytes } from '../../base/bytes.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/text.ts';
import { millis } from '../../base/units.ts';
import { ETCD_ERROR } from '../../core/etcd/errors.ts';
import { type CallEvent, OK } from '../../core/protocol/grpc/call.ts';
import { decodeMessage, encodeMessage } from '../../core/protocol/grpc/objects.ts';
import { GATEWAY_REPLY_BYTES_MAX } from '../../core/protocol/http/limits.ts';
import { HttpBench } from './testing/http-bench.ts';

/** Answers with the request's lease id. */
function renew({ kind, call, bytes }: CallEvent): void {
  if (kind === 'message') {
    const { id } = decodeMessage('LeaseRevokeRequest', bytes)!;
    call.send(encodeMessage('LeaseKeepAliveResponse', { id }));
  }
  if (kind === 'half-close' || call.method.shape === 'unary') call.end(OK);
}

function setUp(serve: (event: CallEvent) => void = () => {}) {
  const bench = new HttpBench();
  const socket = bench.connect();
  const events: CallEvent[] = [];
  bench.serve = (event) => {
    events.push(event);
    serve(event);
  };
  const say = (text = ''): string => {
    bench.write(socket, encodeUtf8(text));
    return decodeUtf8(concatBytes(socket.received.splice(0)));
  };
  return { bench, socket, events, say };
}

const post = (path: string, body: string, headers = ''): string =>
  `POST ${path} HTTP/1.1\r\nHost: node\r\n${headers}Content-Length: ${body.length}\r\n\r\n${body}`;
const HEAD = 'HTTP/1.1 200 OK\r\nServer: apex-kv-gateway\r\nContent-Type: application/json\r\n';
const single = (body: string): string => `${HEAD}Content-Length: ${body.length}\r\n\r\n${body}`;
const bodyOf = (response: string) => JSON.parse(response.slice(response.indexOf('\r\n\r\n')));
const TTL = '/v3/lease/timetolive';

test('pipelined requests are answered in order, wherever their bytes are cut', () => {
  const chunked = `POST /v3beta/lease/timetolive HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n3;x\r\n{"I\r\n5\r\nD":2}\r\n0\r\nA: b\r\n\r\n`;
  const text = post(TTL, '{"ID":9223372036854775807}') + chunked + post(`${TTL}?a=b`, '');
  const wanted = ['{"ID":"9223372036854775807"}', '{"ID":"2"}', '{}'].map(single).join('');
  for (let cut = 0; cut < text.length; cut++) {
    const { say } = setUp(renew);
    expect(say(text.slice(0, cut)) + say(text.slice(cut))).toBe(wanted);
  }
});

test('headers give the token, the need for a leader and the deadline of one call', () => {
  const { bench, events, say } = setUp(renew);
  say(
    post(
      TTL,
      '',
      'Authorization: Bearer abc\r\nGrpc-Metadata-Hasleader: true\r\nGrpc-Timeout: 2S\r\n',
    ),
  );
  say(post(TTL, ''));
  expect(
    events.map(({ call }) => [call.token, call.needsLeader, call.deadline - bench.now]),
  ).toEqual([
    ['abc', true, 2000],
    ['', false, Number.POSITIVE_INFINITY],
  ]);
});

test('a stream has one line in one chunk for each message', () => {
  const { events, say } = setUp(renew);
  const chunk = (id: number) => `16\r\n{"result":{"ID":"${id}"}}\n\r\n`;
  expect(say(post('/v3/lease/keepalive', '{"ID":1}\n{"ID":"2"}'))).toBe(
    `${HEAD}Transfer-Encoding: chunked\r\n\r\n${chunk(1)}${chunk(2)}0\r\n\r\n`,
  );
  expect(events.map(({ kind }) => kind)).toEqual(['begin', 'message', 'message', 'half-close']);
});

test('an error has the status of its code, and ends a running stream with a line', () => {
  const { events, say } = setUp();
  say(post(TTL, '{}'));
  events[0]!.call.end(ETCD_ERROR.LEASE_NOT_FOUND);
  expect(say()).toMatch(
    /^HTTP\/1.1 404 .*"code":5,"message":"etcdserver: requested lease not found"}$/s,
  );
  say(post('/v3/watch', '{}'));
  events[1]!.call.send(new Uint8Array(0));
  events[1]!.call.end(ETCD_ERROR.NO_LEADER);
  expect(say()).toMatch(/{"result":{}}\n.*{"error":{"code":14,.*no leader"}}\n\r\n0\r\n\r\n$/s);
});

test('a client that goes away cancels its watch, but one that half-closes gets its reply', () => {
  const watcher = setUp();
  watcher.say(post('/v3/watch', '{}'));
  watcher.bench.connections.halfClosed(watcher.socket.id);
  watcher.say();
  expect([watcher.events.at(-1)!.kind, watcher.socket.isClosed]).toEqual(['cancel', true]);
  const { bench, socket, events, say } = setUp();
  say(post(TTL, '{"ID":7}'));
  bench.connections.halfClosed(socket.id);
  say();
  renew({ ...events[0]!, bytes: Uint8Array.of(8, 7) });
  expect([say(), socket.isClosed]).toEqual([single('{"ID":"7"}'), true]);
});

test('a large reply is translated in several turns, and a larger one is refused', () => {
  const { bench, events, say } = setUp();
  const kvs = Array.from({ length: 3000 }, (_, version) => ({
    version,
    value: new Uint8Array(1000),
  }));
  say(post('/v3/kv/range', '{}'));
  events[0]!.call.send(encodeMessage('RangeResponse', { kvs }));
  events[0]!.call.end(OK);
  expect(bench.settle()).toBeGreaterThan(6);
  expect(bodyOf(say()).kvs.at(-1).version).toBe('2999');
  say(post('/v3/kv/range', '{}'));
  events[1]!.call.sendParts(Array(1025).fill(new Uint8Array(GATEWAY_REPLY_BYTES_MAX / 1024)));
  expect(say()).toMatch(/^HTTP\/1.1 429 .*use gRPC/s);
});

test("a stream's error has all the fields of etcd 3.4 and 3.7", () => {
  const { say } = setUp(({ call }) => call.end(ETCD_ERROR.STOPPED));
  expect(bodyOf(say(post('/v3/watch', '{}'))).error).toEqual({
    code: 14,
    grpc_code: 14,
    http_code: 503,
    http_status: 'Service Unavailable',
    message: ETCD_ERROR.STOPPED.text,
  });
});

test('a call ends with 504 at its own deadline, and not at that of an earlier call', () => {
  const { bench, events, say } = setUp();
  const sayAfter = (ms: number): string => {
    bench.now = millis(bench.now + ms);
    return say();
  };
  say(post(TTL, '', 'Grpc-Timeout: 1S\r\n'));
  renew(events.pop()!);
  say(post('/v3/lock/lock', '', 'Grpc-Timeout: 2S\r\n'));
  expect(sayAfter(1900)).toBe('');
  expect(sayAfter(100)).toMatch(/^HTTP\/1.1 504 .*"code":4,"message":"context deadline exceeded"/s);
  expect(events.map(({ kind }) => kind)).toEqual(['message', 'cancel']);
});

test.each([
  ['/health', { isFull: true }, 503, '{"health":"false","reason":"ALARM NOSPACE"}'],
  ['/health?serializable=true', { isFull: true }, 503, 'ALARM NOSPACE"}'],
  ['/health?exclude=A&exclude=NOSPACE', { isFull: true }, 200, '{"health":"true","reason":""}'],
  ['/health', { hasSpaceAlarm: true }, 503, 'ALARM NOSPACE"}'],
  ['/health?exclude=NOSPACE', { hasSpaceAlarm: true }, 200, '"reason":""}'],
  ['/health?serializable=true', { hasSpaceAlarm: true }, 200, '"reason":""}'],
  ['/health', { readError: 'late' }, 503, '"RANGE ERROR:late"}'],
  ['/readyz', { isFull: true }, 200, '\r\nok\n'],
  ['/readyz', { isLearner: true }, 503, 'ok\n[-]non_learner failed: not supported for learner\n'],
  ['/readyz?exclude=non_learner', { isLearner: true }, 200, '\r\nok\n'],
  ['/readyz/data_corruption', { isCorrupt: true }, 503, 'failed: alarm activated: CORRUPT\n'],
  ['/readyz/serializable_read', { readError: 'late' }, 200, '\r\nok\n'],
  ['/livez?verbose', { localError: 'loading' }, 200, '\r\n[+]serializable_read ok\nok\n'],
  ['/livez/non_learner', {}, 404, 'Not Found'],
])('the probe %s with %j gives %d', (path, facts, status, text) => {
  const { say } = setUp(({ call }) => {
    call.send(encodeMessage('ProbeResponse', facts));
    call.end(OK);
  });
  const response = say(`GET ${path} HTTP/1.1\r\n\r\n`);
  expect(response).toContain(`HTTP/1.1 ${status} `);
  expect(response).toContain(text);
});

test('HTTP/1.0 and `Connection: close` end the connection, and `Expect` is answered', () => {
  for (const request of ['GET /version HTTP/1.0\r\n\r\n', post(TTL, '', 'Connection: close\r\n')]) {
    const { socket, say } = setUp(renew);
    expect([say(request + request).match(/HTTP/g)?.length, socket.isClosed]).toEqual([1, true]);
  }
  const { say } = setUp(renew);
  expect(say(post(TTL, '{}', 'Expect: 100-continue\r\n').slice(0, -2))).toBe(
    'HTTP/1.1 100 Continue\r\n\r\n',
  );
  expect(say('{}')).toBe(single('{}'));
});

test.each([
  [post('/v3/kv/put', '{"key":"?"}'), 400],
  [post('/v3/kv/put', '{}{}'), 400],
  [post('/v3/cluster/member/add', '{}'), 501],
  ['GET /v3/kv/put HTTP/1.1\r\n\r\n', 405],
  ['GET /v2/keys HTTP/1.1\r\n\r\n', 404],
])('%j gets %d, and the connection stays', (request, status) => {
  const { socket, events, say } = setUp();
  expect(say(request)).toContain(`HTTP/1.1 ${status} `);
  expect([events, socket.isClosed]).toEqual([[], false]);
});

const START = 'POST /v3/kv/put HTTP/1.1\r\n';

test.each([
  ['from a web page', post('/v3/kv/put', '{}', 'oRigin: https://example.com\r\n'), 403],
  ['with two lengths', post('/v3/kv/put', '{}', 'Transfer-Encoding: chunked\r\n'), 400],
  ['with a blank before a colon', post('/v3/kv/put', '{}', 'Origin : null\r\n'), 400],
  ['with a bare line feed', `${START}A: b\n\r\n`, 400],
  ['with a signed length', `${START}Content-Length: +2\r\n\r\n{}`, 400],
  [
    'with a chunk beyond its size',
    `${START}Transfer-Encoding: chunked\r\n\r\n1\r\n{}\r\n0\r\n\r\n`,
    400,
  ],
  ['with a long body', `${START}Content-Length: ${3 * 2 ** 20 + 1}\r\n\r\n`, 413],
  ['with a long chunk', `${START}Transfer-Encoding: chunked\r\n\r\nffffff\r\n`, 413],
  ['with many headers', START + 'A: b\r\n'.repeat(3000), 431],
])('a request %s closes the connection, and nothing after it runs', (_, request, status) => {
  const { socket, events, say } = setUp();
  expect(say(request + post('/v3/kv/put', '{}')).match(/HTTP\/1.1 \d+/g)).toEqual([
    `HTTP/1.1 ${status}`,
  ]);
  expect([events, socket.isClosed]).toEqual([[], true]);
});

test.each([
  'GET /key\r\n',
  'PING\r\n',
  'GET / HTTP/2\r\n',
  `GET /${'a'.repeat(3000)} HTTP/1.1\r\n`,
])('another first line is a command of Redis (%#)', (line) => {
  const { bench, socket, say } = setUp();
  say(line.slice(0, 3));
  say(line.slice(3));
  expect(bench.connections.find(socket.id)!.protocol.mode).toBe('resp');
});
