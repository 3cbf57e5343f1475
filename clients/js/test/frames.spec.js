const assert = require('node:assert/strict');
const { readFileSync } = require('node:fs');
const { test } = require('node:test');
const { ReplyParser } = require('../src/replies.js');
const {
  auth,
  bare,
  COMMAND,
  encodeFrames,
  hello,
  swap,
  withKey,
  withValue,
} = require('../src/requests.js');
const { pointOf, Ring, wyhash } = require('../src/ring.js');
const { encodeTransaction } = require('../src/transactions.js');
const { encodeWords } = require('../src/words.js');

/** @param {string} name */
const corpus = (name) => JSON.parse(readFileSync(`${__dirname}/../../conformance/${name}`, 'utf8'));
/** @param {string} text */
const unhex = (text) => Buffer.from(text, 'hex');

/** What the payloads of the corpus mean. */
const TRANSACTIONS = {
  TRANSACTION: encodeTransaction(
    [{ key: 'lock', is: 'revision', revision: 7 }],
    [{ op: 'put', key: 'k', value: 'v', ttlMs: 1500 }],
  ),
  READ: encodeTransaction([], [{ op: 'scan', cursor: 2n ** 64n - 2n, count: 10, prefix: 'a' }]),
};

const SETBIT = encodeWords([['SETBIT', 'k', 7, 1]], { conditions: [], db: 3, isStale: false });
const GETBIT = encodeWords([['GETBIT', 'k', 7]], { conditions: [], db: 0, isStale: false });

for (const vector of corpus('requests.json')) {
  test(`request: ${vector.name}`, () => {
    const { key, value, expected, flags, seq, session, sequence } = vector;
    const command = COMMAND[/** @type {keyof typeof COMMAND} */ (vector.command)];
    let request = bare(command);
    if (command === COMMAND.HELLO) request = hello(vector.features, vector.client);
    else if (command === COMMAND.TRANSACTION) request = TRANSACTIONS.TRANSACTION;
    else if (command === COMMAND.READ) request = TRANSACTIONS.READ;
    else if (command === COMMAND.CALL) request = SETBIT;
    else if (command === COMMAND.READ_CALL) request = { ...GETBIT, command };
    else if (command === COMMAND.AUTH)
      request = auth({ user: `${unhex(key)}`, password: unhex(value) });
    else if (expected !== undefined)
      request = swap(unhex(key), expected && unhex(expected), unhex(value));
    else if (value !== undefined) request = withValue(command, unhex(key), unhex(value));
    else if (key !== undefined) request = withKey(command, unhex(key));
    const frame = { ...request, flags, seq, session, sequence, floor: vector.lowestUnacknowledged };
    assert.equal(encodeFrames([frame]).toString('hex'), vector.frame);
  });
}

/** @param {Buffer[]} chunks */
function parse(chunks) {
  /** @type {import('../src/replies.js').Reply[]} */
  const replies = [];
  const parser = new ReplyParser();
  for (const chunk of chunks) parser.receive(chunk, replies);
  return replies;
}

for (const vector of corpus('replies.json')) {
  const { seq, status, revision, code, message, retryAfterMs, address } = vector;
  const staleMs = vector.staleMs === 2 ** 32 - 1 ? Number.POSITIVE_INFINITY : vector.staleMs;
  const failure = {
    kind: 'failure',
    code,
    message,
    retryAfterMs,
    outcome: vector.outcome ?? 'unknown',
  };
  const metrics = {
    ops_get: vector.opsGet,
    ops_put: vector.opsPut,
    p99_get_us: vector.p99GetMicros,
    p99_put_us: vector.p99PutMicros,
  };
  const expected = new Map(
    Object.entries({
      RESULT: { kind: 'result', status, revision, staleMs, value: unhex(vector.value ?? '') },
      FAILURE: failure,
      ERROR: failure,
      REDIRECT: { kind: 'redirect', address },
      METRICS: { kind: 'metrics', metrics },
      PONG: { kind: 'pong' },
      WELCOME: { kind: 'welcome', features: vector.features, groups: 0, rules: '' },
    }),
  ).get(vector.reply);
  test(`reply: ${vector.name}`, () => {
    const frame = unhex(vector.frame);
    // The client asks for typed replies, so a plain result breaks the protocol.
    if (expected === undefined) return assert.throws(() => parse([frame]), RangeError);
    const twice = Buffer.concat([frame, frame]);
    const replies = Array(2).fill({ ...expected, seq });
    assert.deepEqual(parse([twice]), replies);
    assert.deepEqual(parse(Array.from(twice, (byte) => Buffer.of(byte))), replies);
  });
}

test('tag patterns give the points of the corpus', () => {
  for (const { patterns, key, tag } of corpus('tags.json')) {
    assert.equal(pointOf(key, new Ring(1, patterns).patterns), wyhash(Buffer.from(tag)), key);
  }
});

test('the ring finds the owners of the corpus', () => {
  for (const groups of [1, 2, 3, 8, 100]) {
    const ring = new Ring(groups);
    for (const vector of corpus('ring.json')) {
      const key = Buffer.from(vector.key, 'hex');
      assert.equal(wyhash(key), BigInt(`0x${vector.wholeHash}`));
      assert.equal(ring.ownerOf(pointOf(key)), vector[`of${groups}`]);
    }
  }
});

test('spread prefixes give the groups of the corpus', () => {
  for (const { rules, key, of4 } of corpus('spread.json')) {
    const ring = new Ring(4, rules);
    assert.equal(ring.ownerOf(ring.pointOf(key)), of4, key);
  }
});
