/** What the shared scripts cannot test: JavaScript's own types and habits, against a real node. */
const assert = require('node:assert/strict');
const { execFile, spawn } = require('node:child_process');
const dns = require('node:dns');
const { getEventListeners, once } = require('node:events');
const net = require('node:net');
const { resolve } = require('node:path');
const { after, before, describe, test } = require('node:test');
const { inspect, promisify } = require('node:util');
const { ApexClient, NotAppliedError, ResultLostError } = require('../apex_kv.js');

const ROOT = resolve(__dirname, '../../..');
const SERVE = `const node = await (await import('./src/embedded/node.ts')).startNode();
  console.log(node.address);
  process.stdin.on('end', node.stop).resume();`;
const BAD_ARGUMENT = { name: 'NotAppliedError', code: 'BAD_ARGUMENT' };

/** Lets a test pass what the types forbid. @param {unknown} value */
const wrong = (value) => /** @type {never} */ (value);

test('import and require give the same classes', async () => {
  assert.deepEqual({ ...(await import('../apex_kv.mjs')) }, { ...require('../apex_kv.js') });
});

test('addresses come as text, as a list, or as host and port', () => {
  assert.equal(new ApexClient(' a:1 , b:2').address, 'a:1');
  assert.equal(new ApexClient([{ host: '::1', port: 2 }, 'b:3']).address, '[::1]:2');
  assert.equal(new ApexClient('::1', 7001, { poolSize: 2 }).address, '[::1]:7001');
  for (const addresses of ['', 'a', 'a:0', 'a:65536', 'http://a:1', [], wrong(undefined)]) {
    assert.throws(() => new ApexClient(addresses), BAD_ARGUMENT);
  }
  for (const options of [{ timeout: 1 }, { timeoutMs: 0 }, { attempts: 1.5 }, { sessions: 'no' }]) {
    assert.throws(() => new ApexClient('a:1', wrong(options)), BAD_ARGUMENT);
  }
});

test('no password shows in a client, its options or its errors', () => {
  const login = { user: 'app', password: 'hunter2' };
  const { checkOptions } = require('../src/options.js');
  for (const shown of [new ApexClient('a:1', login), checkOptions(login)]) {
    assert.doesNotMatch(
      inspect(shown, { depth: null, showHidden: true }) + JSON.stringify(shown),
      /hunter2/,
    );
  }
  const refused = () => new ApexClient('a:1', wrong({ password: ['hunter2'] }));
  assert.throws(refused, { message: 'BAD_ARGUMENT password must be a string' });
});

describe('with a node', () => {
  const node = spawn(process.execPath, ['--input-type=module', '-e', SERVE], {
    cwd: ROOT,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  let address = '';
  /** @type {ApexClient} */
  let client;
  before(async () => {
    address = `${await once(node.stdout, 'data')}`.trim();
    client = new ApexClient(address, { timeoutMs: 120_000 });
  });
  after(async () => {
    await client.close();
    node.stdin.end();
  });

  test('call returns text and numbers, or bytes and bigints', async () => {
    assert.equal(await client.call(['SET', 'word', 2n ** 53n - 2n]), 'OK');
    assert.equal(await client.call(['INCR', 'word']), 2 ** 53 - 1);
    assert.equal(await client.call(['INCRBY', 'word', 2]), 2n ** 53n + 1n);
    assert.deepEqual(await client.call(['MGET', 'word', 'none']), ['9007199254740993', null]);
    assert.equal(await client.call(['STRLEN', 'word'], { raw: true }), 16n);
    await client.put('word', Buffer.of(0xff));
    assert.deepEqual(await client.call(['GET', 'word'], { raw: true }), Buffer.of(0xff));
    await assert.rejects(client.call(['GET', 'word']), {
      code: 'NOT_TEXT',
      outcome: 'not-applied',
    });
    await assert.rejects(client.call(['GETDEL', 'word']), { code: 'NOT_TEXT', outcome: 'applied' });
    await assert.rejects(client.call(['GET', wrong(null)]), BAD_ARGUMENT);
  });

  test('closing a subscription ends its loop, and so does `break`', async () => {
    const [first, second] = [
      await client.subscribe({ channels: ['c'] }),
      await client.subscribe({ channels: ['c'] }),
    ];
    await client.publish('c', 'one');
    for await (const item of first) {
      assert.deepEqual(item, {
        kind: 'message',
        channel: 'c',
        pattern: null,
        data: Buffer.from('one'),
      });
      break;
    }
    assert.equal((await first.next()).done, true);
    const [one, none] = [second.next(), second.next()];
    assert.equal((await one).done, false);
    second.close();
    assert.equal((await none).done, true);
    const controller = new AbortController();
    const cancelled = client.subscribe({ patterns: ['*'] }, { signal: controller.signal });
    controller.abort();
    await assert.rejects(cancelled, { code: 'CANCELLED', operation: 'subscribe' });
  });

  test('callAll is one transaction with conditions, in the database of the call', async () => {
    const revision = await client.put('all', 'text', { db: 3 });
    const commands = [
      ['INCR', 'all'],
      ['APPEND', 'all', '!'],
    ];
    const options = { db: 3, conditions: [{ key: 'all', revision }] };
    const [error, length] = (await client.callAll(commands, options)) ?? [];
    assert(error instanceof NotAppliedError);
    assert.deepEqual([error.detail, length], ['ERR value is not an integer or out of range', 5]);
    assert.equal(await client.callAll(commands, options), null);
    const refused = client.callAll([['DEL', 'all'], ['GET']], { db: 3 });
    await assert.rejects(refused, { code: 'COMMAND_FAILED', operation: 'callAll' });
    assert.deepEqual(
      [await client.get('all', { db: 3 }), await client.get('all')],
      ['text!', null],
    );
    await assert.rejects(client.get('all', { db: 16 }), BAD_ARGUMENT);
  });

  test('a wrong argument rejects, and writes nothing', async () => {
    const calls = [
      client.put('k', wrong(1)),
      client.put('k', wrong(undefined)),
      client.put('k', 'v', wrong({ ttl: 5 })),
      client.put('k', 'v', wrong(5000)),
      client.put('k', 'v', { ttlMs: Number.NaN }),
      client.put('k', 'v', { ttlMs: 0 }),
      client.put('k', 'v', { ttlMs: -1n }),
      client.put('k', 'v', { ttlMs: 0.5 }),
      client.put('k', 'v', { expiresAtMs: 0 }),
      client.putIf('k', 'v', { is: 'absent' }, { ttlMs: 0 }),
      client.expire('k', 0),
      client.transaction([], [{ op: 'put', key: 'k', value: 'v', ttlMs: 0 }]),
      client.put('k\ud800', 'v'),
      client.put('k', '\udc00'),
      client.compareAndSwap('k', '\ud800', 'v'),
      client.getMany(['\ud800']),
      client.scanPage(0n, { prefix: '😀'.slice(0, 1) }),
      client.put('k', 'v', { ttlMs: 1, keepTtl: true }),
      client.put('k', 'v', wrong({ stale: true })),
      client.putIf('k', 'v', wrong(undefined)),
      client.putIf('k', 'v', wrong({ is: 'value' })),
      client.increment('k', 0.5),
      client.increment('k', 2n ** 63n),
      client.transaction([], []),
      client.transaction([], [wrong({ op: 'set', key: 'k', value: 'v' })]),
      client.transaction([], [wrong({ op: 'put', key: 'k', value: 'v', unless: {} })]),
      client.scanPage(wrong('0')),
    ];
    await Promise.all(calls.map((call) => assert.rejects(call, BAD_ARGUMENT)));
    assert.equal(await client.get('k'), null);
  });

  test('a call copies its bytes at once', async () => {
    const bytes = Buffer.from('old');
    const written = client.put('copied', bytes);
    bytes.write('new');
    await written;
    assert.equal(await client.get('copied'), 'old');
  });

  test('a sum beyond 2^53 is exact as a bigint, and never rounded', async () => {
    assert.equal(await client.increment('large', Number.MAX_SAFE_INTEGER), 2 ** 53 - 1);
    await assert.rejects(client.increment('large', 2), ResultLostError);
    assert.equal(await client.increment('large', 0n), 2n ** 53n + 1n);
  });

  test('every command of a transaction reaches the store', async () => {
    const [a, b] = ['tx:a', 'tx:b'];
    /** @type {[import('../apex_kv.js').Command, string][]} */
    const steps = [
      [{ op: 'flush' }, 'OK'],
      [{ op: 'put', key: a, value: 'hello', expiresAtMs: 2 ** 52 }, 'OK'],
      [
        { op: 'put', key: a, value: 'x', if: { is: 'notValue', value: 'hello' } },
        'CONDITION_FAILED',
      ],
      [{ op: 'put', key: a, value: 'hallo', keepTtl: true }, 'OK'],
      [{ op: 'expireTime', key: a }, `${2 ** 52}`],
      [{ op: 'expire', key: a, ttlMs: 1000, ifLater: true }, 'CONDITION_FAILED'],
      [{ op: 'expire', key: a, ttlMs: 1000, ifNoExpiry: true }, 'CONDITION_FAILED'],
      [{ op: 'expire', key: a, ttlMs: 60_000, ifEarlier: true, ifExpiry: true }, 'OK'],
      [{ op: 'ttl', key: a }, '60000'],
      [{ op: 'persist', key: a }, 'OK'],
      [{ op: 'setRange', key: a, offset: 1, value: 'u' }, '5'],
      [{ op: 'append', key: a, value: '!' }, '6'],
      [{ op: 'getRange', key: a, start: 1, end: -2 }, 'ullo'],
      [{ op: 'randomKey' }, a],
      [{ op: 'copy', key: a, to: b }, 'OK'],
      [{ op: 'rename', key: a, to: b, ifNew: true }, 'CONDITION_FAILED'],
      [{ op: 'check', key: a, if: { is: 'absent' }, skip: 1 }, 'CONDITION_FAILED'],
      [{ op: 'delete', key: a }, 'SKIPPED'],
      [{ op: 'increment', key: a, by: 1 }, 'NOT_AN_INTEGER'],
      [{ op: 'rename', key: a, to: b }, 'OK'],
      [{ op: 'incrementFloat', key: a, by: '0.5' }, '0.5'],
      [{ op: 'length', key: b }, '6'],
      [{ op: 'count' }, '2'],
    ];
    const { results } = await client.transaction(
      [],
      steps.map(([command]) => command),
      { partial: true },
    );
    const answers = results.map(({ status, value }) => `${value ?? status}`);
    assert.deepEqual(
      answers,
      steps.map(([, answer]) => answer),
    );
    const failed = await client.transaction(
      [
        { key: a, is: 'present' },
        { key: b, is: 'absent' },
      ],
      [],
    );
    assert.deepEqual([failed.succeeded, failed.failedCondition], [false, 1]);
  });

  test('many calls share one listener of a signal, and remove it', async () => {
    const controller = new AbortController();
    const { signal } = controller;
    await Promise.all(Array.from({ length: 50 }, () => client.get('k', { signal })));
    assert.equal(getEventListeners(signal, 'abort').length, 0);
    const calls = Array.from({ length: 50 }, () => client.put('cancelled', 'v', { signal }));
    assert.equal(getEventListeners(signal, 'abort').length, 1);
    controller.abort('enough');
    calls.push(client.put('cancelled', 'v', { signal }));
    const expected = { constructor: NotAppliedError, code: 'CANCELLED', cause: 'enough' };
    await Promise.all(calls.map((call) => assert.rejects(call, expected)));
    assert.equal(await client.get('cancelled'), null);
  });

  test('a hook that throws changes nothing', async () => {
    const hooked = new ApexClient(address, { onEvent: () => assert.fail('the hook') });
    assert.equal(await hooked.increment('hooked'), 1);
    await hooked.close();
  });

  test('a hook that rejects changes nothing', async () => {
    const program = `const onEvent = async () => { throw new Error('the hook'); };
      const client = new (require('./clients/js/apex_kv').ApexClient)('${address}', { onEvent });
      client.increment('rejected', 1, { timeoutMs: 120_000 }).then(console.log);`;
    const { stdout } = await promisify(execFile)(process.execPath, ['-e', program], { cwd: ROOT });
    assert.equal(stdout, '1\n');
  });

  test('the end of `await using` closes the client', async () => {
    const scoped = new ApexClient(address, { timeoutMs: 120_000 });
    const written = scoped.increment('scoped');
    await scoped[Symbol.asyncDispose]();
    assert.equal(await written, 1);
    await assert.rejects(scoped.get('scoped'), { code: 'CLOSED' });
  });

  test('an error names the call, and its stack has the caller', async () => {
    await client.put('text', Buffer.of(0xff));
    async function countVisit() {
      await client.increment('text');
    }
    await assert.rejects(countVisit(), {
      operation: 'increment',
      message: /^NOT_AN_INTEGER .* \(in increment\)$/,
      stack: /\(in increment\)\n.*countVisit/s,
    });
    await assert.rejects(client.get('text'), { code: 'NOT_TEXT', operation: 'get' });
    await assert.rejects(client.put('k', wrong(1)), { operation: 'put' });
    await assert.rejects(client.getBytes(wrong(1)), { operation: 'getBytes' });
    await assert.rejects(client.scan({ count: 0 }).next(), { operation: 'scan' });
    // @ts-expect-error: the compiler knows the codes
    await client.get('text').catch((/** @type {NotAppliedError} */ e) => e.code === 'NO_TEXT');
  });

  test('a silent address of a name does not hide the next', async (context) => {
    const port = Number(address.split(':')[1]);
    const silent = net.createServer((socket) => socket.resume()).listen(port, '127.0.0.2');
    context.after(() => silent.close());
    await once(silent, 'listening');
    const found = ['127.0.0.2', '127.0.0.1'].map((one) => ({ address: one, family: 4 }));
    /** @param {string} _name @param {object} _options @param {Function} done */
    const lookup = (_name, _options, done) => setImmediate(() => done(null, found));
    context.mock.method(dns, 'lookup', lookup);
    const named = new ApexClient('kv.test', port, { connectTimeoutMs: 300 });
    assert.equal(await named.increment('named'), 1);
    await named.close();
  });

  test('a signal ends a wait for a lock, and leaves no listener', async () => {
    const lease = await client.lock('wanted', { ttlMs: 600_000 });
    const stop = new AbortController();
    const { signal } = stop;
    const observer = client.observe('wanted', { signal });
    assert.equal((await observer.next()).value?.token, lease.token);
    const waits = [client.lock('wanted', { signal }), observer.next()];
    await client.holder('wanted');
    stop.abort();
    await Promise.all(waits.map((wait) => assert.rejects(wait, { code: /CANCELLED|UNCERTAIN/ })));
    assert.deepEqual(getEventListeners(signal, 'abort'), []);
    await lease[Symbol.asyncDispose]();
    assert.equal(lease.signal.reason.code, 'LEASE_LOST');
    assert.equal(await client.holder('wanted'), null);
    for (const options of [{ ttlMs: 0 }, { waitMs: -1 }, { ttl: 1 }, { value: 1 }]) {
      await assert.rejects(client.tryLock('wanted', wrong(options)), BAD_ARGUMENT);
    }
  });

  test('a released lock and a closed mirror let the process end', async () => {
    const program = `const client = new (require('./clients/js/apex_kv').ApexClient)(
      '${address}', { timeoutMs: 2 ** 31 - 1 });
      client.lock('ends', { ttlMs: 2 ** 31 - 1 }).then(async (lease) => {
        await lease.attach('ends/key', 'up');
        const mirror = await client.mirror('ends/');
        console.log(mirror.get('ends/key'), await lease.release(), await mirror.changed(), mirror.size);
        mirror.close();
      });`;
    const { stdout } = await promisify(execFile)(process.execPath, ['-e', program], { cwd: ROOT });
    assert.equal(stdout, 'up true true 0\n');
  });

  test('a call keeps the process alive, and an idle client does not', async () => {
    const program = `const client = new (require('./clients/js/apex_kv').ApexClient)(
      '${address}', { timeoutMs: 2 ** 31 - 1 });
      client.increment('alive').then(() => setTimeout(() => client.get('alive').then(console.log)));`;
    const { stdout } = await promisify(execFile)(process.execPath, ['-e', program], { cwd: ROOT });
    assert.equal(stdout, '1\n');
  });
});
