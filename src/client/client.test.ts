import net from 'node:net';
import { afterEach, describe, expect, test } from 'vitest';
import { decodeUtf8, encodeUtf8 } from '../base/text.ts';
import { FLAG, REQUEST } from '../core/protocol/wire.ts';
import type { Address } from './address.ts';
import type { Answer } from './answer.ts';
import { Client, type RequestParts } from './client.ts';
import { type Fate, type Seen, TinyServer } from './testing/tiny-server.ts';

const toClose: { close(): unknown }[] = [];
afterEach(async () => {
  for (const it of toClose.splice(0).reverse()) await it.close();
});

async function server(fateOf?: (request: Seen) => Fate): Promise<TinyServer> {
  const opened = await TinyServer.open(fateOf);
  toClose.push(opened);
  return opened;
}

function client(addresses: readonly Address[], timeoutMs = 5000): Client {
  const made = new Client({ addresses, timeoutMs });
  toClose.push(made);
  return made;
}

/** An address that refuses connections. */
async function deadAddress(): Promise<Address> {
  const opened = await TinyServer.open();
  const { address } = opened;
  await opened.close();
  return address;
}

const key = encodeUtf8('k');
const get: RequestParts = { command: REQUEST.GET, key };
const put = (value: string): RequestParts => ({
  command: REQUEST.PUT,
  key,
  value: encodeUtf8(value),
});

function detail(answer: Answer): string {
  if (answer.kind === 'refused') return answer.code;
  return answer.kind === 'result' ? `${answer.status} ${decodeUtf8(answer.value)}` : answer.kind;
}

const closeAt =
  (command: number) =>
  (seen: Seen): Fate =>
    seen.command === command ? 'close' : 'answer';

describe('one address', () => {
  test('pipelined answers match their requests', async () => {
    const { address, seen } = await server();
    const one = client([address]);
    const values = Array.from({ length: 200 }, (_, at) => `value ${at}`);
    const answers = await Promise.all(values.flatMap((it) => [one.call(put(it)), one.call(get)]));
    expect(answers.map(detail)).toEqual(values.flatMap((it) => ['0 ', `1 ${it}`]));
    expect(seen.length).toBe(400);
    expect(seen.every(({ flags }) => (flags & FLAG.TYPED) !== 0)).toBe(true);
  });

  test('a refusal keeps its code, message and outcome', async () => {
    const { address } = await server(() => 'QUOTA_EXCEEDED');
    const answer = await client([address]).call(put('v'));
    expect(answer).toMatchObject({ code: 'QUOTA_EXCEEDED', outcome: 'not-applied' });
  });

  test('a refused connection means not applied', async () => {
    const answer = await client([await deadAddress()]).call(put('v'));
    expect(answer).toMatchObject({ code: 'UNAVAILABLE', outcome: 'not-applied' });
  });

  test('a write whose connection ends is uncertain and is not sent again', async () => {
    const { address, seen } = await server(closeAt(REQUEST.PUT));
    const answer = await client([address]).call(put('v'));
    expect(answer).toMatchObject({ code: 'UNCERTAIN', outcome: 'unknown' });
    expect(seen.length).toBe(1);
  });

  test('a write that times out is uncertain and closes the connection', async () => {
    const opened = await server(({ command }) => (command === REQUEST.PUT ? 'silence' : 'answer'));
    const one = client([opened.address], 50);
    expect(detail(await one.call(put('v')))).toBe('UNCERTAIN');
    expect(detail(await one.call(get))).toBe('2 ');
    expect(opened.connections).toBe(2);
  });

  test('a reply in another protocol fails at once', async () => {
    const other = net.createServer((socket) => {
      socket
        .on('error', () => {})
        .resume()
        .end('HTTP/1.1 400 Bad Request\r\n\r\n');
    });
    await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', resolve));
    toClose.push({ close: () => new Promise((resolve) => other.close(resolve)) });
    const { port } = other.address() as net.AddressInfo;
    const answer = await client([{ host: '127.0.0.1', port }]).call(get);
    expect(answer).toMatchObject({ code: 'UNAVAILABLE' });
    expect((answer as { message: string }).message).toContain('does not speak this protocol');
  });
});

describe('several addresses', () => {
  test('a dead address is skipped, for writes too: nothing was sent to it', async () => {
    const { address, store } = await server();
    const answer = await client([await deadAddress(), address]).call(put('v'));
    expect(detail(answer)).toBe('0 ');
    expect(store.get('k')).toBe('v');
  });

  test('a read on a lost connection is retried at the next node', async () => {
    const first = await server(closeAt(REQUEST.GET));
    const second = await server();
    second.store.set('k', 'there');
    expect(detail(await client([first.address, second.address]).call(get))).toBe('1 there');
  });

  test('a write on a lost connection is not retried', async () => {
    const first = await server(closeAt(REQUEST.PUT));
    const second = await server();
    const one = client([first.address, second.address]);
    expect(detail(await one.call(put('v')))).toBe('UNCERTAIN');
    expect(second.seen).toEqual([]);
  });

  test('nodes that do not serve are skipped, and each is tried once', async () => {
    const first = await server(() => 'NO_LEADER');
    const second = await server(() => 'UNAVAILABLE');
    const third = await server();
    const all = [first.address, second.address, third.address];
    expect(detail(await client(all).call(put('v')))).toBe('0 ');
    const two = await client(all.slice(0, 2)).call(put('v'));
    expect(detail(two)).toBe('UNAVAILABLE');
    expect([first.seen.length, second.seen.length]).toEqual([2, 2]);
  });

  test('a read followed by a write is not retried: it could see that write', async () => {
    const first = await server(closeAt(REQUEST.PUT));
    const second = await server();
    const one = client([first.address, second.address]);
    // The read's answer is lost with the connection.
    const silent = await server(({ command }) => (command === REQUEST.GET ? 'silence' : 'close'));
    const two = client([silent.address, second.address]);
    const lost = await Promise.all([two.call(get), two.call(put('v'))]);
    expect(lost.map(detail)).toEqual(['UNAVAILABLE', 'UNCERTAIN']);
    const answered = await Promise.all([one.call(get), one.call(put('v'))]);
    expect(answered.map(detail)[1]).toBe('UNCERTAIN');
    expect(second.seen).toEqual([]);
  });

  test('after a failure later requests go on elsewhere, in their order', async () => {
    let isUp = true;
    const first = await server(() => (isUp ? 'answer' : 'close'));
    const second = await server();
    const one = client([first.address, second.address]);
    expect(detail(await one.call(put('a')))).toBe('0 ');
    isUp = false;
    expect(detail(await one.call(put('b')))).toBe('UNCERTAIN');
    await first.close();
    toClose.splice(toClose.indexOf(first), 1);
    const answers = await Promise.all(
      ['c', 'd', 'e'].flatMap((it) => [one.call(put(it)), one.call(get)]),
    );
    expect(answers.map(detail)).toEqual(['0 ', '1 c', '0 ', '1 d', '0 ', '1 e']);
  });
});

describe('the client fails over from a node that does not serve', () => {
  test('though other requests were refused with it', async () => {
    const [first, second] = [await server(() => 'UNAVAILABLE'), await server()];
    const one = client([first.address, second.address]);
    const early = await Promise.all([one.call(put('a')), one.call(put('b'))]);
    expect(early.map(detail)).toEqual(['0 ', '0 ']);
    expect(detail(await one.call(put('c')))).toBe('0 ');
    const asked = first.seen.length;
    expect(detail(await one.call(put('d')))).toBe('0 ');
    expect(first.seen.length).toBe(asked);
  });

  test('when a write had no answer', async () => {
    const [first, second] = [await server(() => 'silence'), await server()];
    const one = client([first.address, second.address], 50);
    expect(detail(await one.call(put('a')))).toBe('UNCERTAIN');
    expect(detail(await one.call(put('b')))).toBe('0 ');
  });
});

describe('a pipeline fails over', () => {
  async function run(fateOf: (request: Seen) => Fate, requests: readonly RequestParts[]) {
    const [first, second] = [await server(fateOf), await server()];
    const one = client([first.address, second.address]);
    const answers = await Promise.all(requests.map((request) => one.call(request)));
    return { answers: answers.map(detail), retried: second.seen.map(({ value }) => value) };
  }

  test('with all reads that a lost connection left unanswered', async () => {
    expect((await run(() => 'close', [get, get, get])).answers).toEqual(['2 ', '2 ', '2 ']);
  });

  test('with an answered read, which must see the retried write before it', async () => {
    const fateOf = ({ value }: Seen): Fate => (value === 'a' ? 'NO_LEADER' : 'answer');
    expect((await run(fateOf, [put('a'), get])).answers).toEqual(['0 ', '1 a']);
  });

  test.each([
    ['answer', '0 '],
    ['UNCERTAIN', 'UNCERTAIN'],
  ] as const)('only behind the last write that may be applied: %s', async (fate, answer) => {
    const fateOf = ({ value }: Seen): Fate => (value === 'b' ? fate : 'UNAVAILABLE');
    expect(await run(fateOf, ['a', 'b', 'c', 'd'].map(put))).toEqual({
      answers: ['UNAVAILABLE', answer, '0 ', '0 '],
      retried: ['c', 'd'],
    });
  });

  test('ahead of calls that are made meanwhile', async () => {
    const first = await server(({ value }) => (value === 'a' ? 'UNCERTAIN' : 'UNAVAILABLE'));
    const second = await server();
    const one = client([first.address, second.address]);
    const late = one.call(put('a')).then(() => one.call(put('d')));
    await Promise.all([one.call(put('b')), one.call(put('c')), late]);
    expect(second.seen.map(({ value }) => value)).toEqual(['b', 'c', 'd']);
  });
});

test('the only node that is up is asked once, and its refusal is the answer', async () => {
  const { address, seen } = await server(() => 'NO_LEADER');
  const one = client([await deadAddress(), address, await deadAddress()]);
  expect([detail(await one.call(get)), seen.length]).toEqual(['NO_LEADER', 1]);
});

test.each([
  ['key', 'KEY_TOO_LARGE'],
  ['value', 'VALUE_TOO_LARGE'],
  ['expected', 'VALUE_TOO_LARGE'],
])('70 MB as %s is %s, and the next request is served', async (field, code) => {
  const one = client([(await server()).address]);
  const large = { command: REQUEST.COMPARE_AND_SWAP, key, [field]: new Uint8Array(70e6) };
  const answers = await Promise.all([one.call(large), one.call(put('v'))]);
  expect(answers.map(detail)).toEqual([code, '0 ']);
});
