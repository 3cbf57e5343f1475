/**
 * RESTORE with payloads that nobody vouches for. Their checksums are right, so the reader sees them.
 *
 * RDB_FUZZ_ROUNDS or APEX_TEST_SECONDS makes the first test longer.
 */

import { expect, test } from 'vitest';
import { framed, payloadOf } from '../../../sim/check/reference/payloads.ts';
import { Search } from '../../../sim/cli/testing/search.ts';
import { SAMPLES } from '../../../sim/workloads/draws/calls/samples.ts';
import { concatBytes } from '../../base/bytes.ts';
import { newPrng, nextBelow, type Prng } from '../../base/prng.ts';
import { latin1, latin1Bytes } from '../commands/arguments.ts';
import { logicalBytes } from '../engine/totals.ts';
import { ENCODING, VERSION } from '../rdb/format.ts';
import type { Value } from '../rdb/writer.ts';
import { STATUS, VALUE_BYTES_MAX } from '../types.ts';
import { checkWholeStore } from './check.ts';
import { Replica } from './testing/fixture.ts';
import { call, reply, runInSlices } from './testing/fixture-words.ts';

const { RDB_FUZZ_ROUNDS = '3000', RDB_FUZZ_SEED = '1' } = process.env;
const MIB = 1024 * 1024;
const OK = '+OK\r\n';
const BAD_FORMAT = '-ERR Bad data format\r\n';
const TOO_LARGE = /^-ERR Bad data format: the value exceeds/;

const started = (quotaBytes = 256 * MIB) => Replica.formed({ featureLevel: 5, quotaBytes });
const restoring = (payload: Uint8Array, key = 'k') => [
  'RESTORE',
  key,
  '0',
  latin1(payload),
  'REPLACE',
];
const numbers = (count: number) => Array.from({ length: count }, (_, n) => latin1Bytes(`${n}`));
const counted = <Item>(items: readonly Item[]) => ({ count: items.length, items });

function dumpOf(replica: Replica, key: string): Uint8Array {
  const text = reply(replica, `DUMP ${key}`);
  return latin1Bytes(text.slice(text.indexOf('\n') + 1, -2));
}

/** They work on whatever RESTORE has accepted. On a key of another type they fail. */
const USES = [
  ...['XINFO STREAM k FULL', 'XADD k * f v', 'XREADGROUP GROUP g c STREAMS k >', 'XPENDING k g'],
  ...['XAUTOCLAIM k g e 0 0', 'XGROUP DELCONSUMER k g d', 'XACK k g 1-1', 'XGROUP DESTROY k g'],
  ...['ZRANGE k 0 -1 WITHSCORES', 'ZPOPMIN k', 'HGETALL k', 'HDEL k f', 'SPOP k', 'RPOP k'],
];
const TELLING_BYTES = [0, 1, 2, 0x3f, 0x40, 0x7f, 0x80, 0x81, 0xc0, 0xc3, 0xf0, 0xf4, 0xfe, 0xff];

function mutated(body: Uint8Array, other: Uint8Array, prng: Prng): Uint8Array {
  const below = (bound: number): number => nextBelow(prng, Math.max(1, bound));
  const at = below(body.length);
  const [head, tail] = [body.subarray(0, at), body.subarray(at)];
  const replaced = (bytes: Uint8Array) => concatBytes([head, bytes, tail.subarray(bytes.length)]);
  const from = below(other.length);
  const piece = other.subarray(from, from + 1 + below(24));
  const telling = TELLING_BYTES[below(TELLING_BYTES.length)]!;
  const changes = [
    () => replaced(Uint8Array.of(below(256))),
    () => replaced(Uint8Array.of((tail[0] ?? 0) + below(5) - 2)),
    () => replaced(new Uint8Array(1 + below(2) * below(8)).fill(telling)),
    () => replaced(piece),
    () => concatBytes([head, piece, tail]),
    () => concatBytes([head, tail.subarray(1 + below(8))]),
    () => concatBytes([Uint8Array.of(below(30)), body.subarray(1)]),
  ];
  return changes[below(changes.length)]!();
}

/** The samples, our own forms of them, and what no server of today writes. */
function seedsFrom(replica: Replica): { body: Uint8Array; version: number }[] {
  const ours = Object.values(SAMPLES).map((payload) => {
    expect(reply(replica, restoring(payload))).toBe(OK);
    return dumpOf(replica, 'k');
  });
  const old = ['\x09\x09\x01\x01f\x01\x02v..\xff', '\x03\x02\x01a\x030.5\x01b\xfe'];
  return [...Object.values(SAMPLES), ...ours]
    .map((payload) => ({ body: payload.subarray(0, -10), version: payload.at(-10)! }))
    .concat(old.map((text) => ({ body: latin1Bytes(text), version: VERSION.COMMON })));
}

test('a mutated payload is refused and changes nothing, or gives a sound value', () => {
  const search = new Search({
    seed: Number(RDB_FUZZ_SEED),
    runs: Number(RDB_FUZZ_ROUNDS),
    // The parsers of JSON get the rest.
    share: 2 / 3,
  });
  const prng = newPrng([search.seed]);
  const replica = started();
  const seeds = seedsFrom(replica);
  const originals = seeds.length;
  const pick = () => seeds[nextBelow(prng, nextBelow(prng, 2) === 0 ? originals : seeds.length)]!;
  let accepted = 0;
  for (const round of search.runs()) {
    const seed = pick();
    let { body } = seed;
    for (let left = 1 + nextBelow(prng, 2); left > 0; left--)
      body = mutated(body, pick().body, prng);
    const payload = framed(seed.version, (output) => output.bytes(body));
    const before = [replica.state.revision, logicalBytes(replica.state)];
    const outcome = reply(replica, restoring(payload));
    if (outcome !== OK) {
      const after = [replica.state.revision, logicalBytes(replica.state)];
      expect([outcome, ...after], `round ${round}`).toEqual([BAD_FORMAT, ...before]);
      continue;
    }
    // What was accepted is mutated further.
    seeds[originals + (accepted++ % 2000)] = { body, version: seed.version };
    if (reply(replica, 'EXISTS k') === ':0\r\n') continue;
    const dumped = dumpOf(replica, 'k');
    expect(reply(replica, restoring(dumped, 'copy')), `round ${round}`).toBe(OK);
    expect(latin1(dumpOf(replica, 'copy')), `round ${round}`).toBe(latin1(dumped));
    expect(replica.one(call(...USES)).status).toBe(STATUS.VALUE);
    if (accepted % 50 === 0) checkWholeStore(replica.state);
  }
  expect(accepted).toBeGreaterThan(search.count / 20);
});

const MANY = numbers(3000);
const entryOf = (id: number, name: Uint8Array) => ({ id: BigInt(id), words: [name, MANY[0]!] });
const group = (name: Uint8Array, names: Uint8Array[]) => ({
  ...{ name, lastId: 0n, entriesRead: 0n, pending: counted([]) },
  consumers: counted(names.map((name) => ({ name, seenMs: 1, activeMs: 1, owned: counted([]) }))),
});
const stream = (entries: ReturnType<typeof entryOf>[], groups: ReturnType<typeof group>[] = []) =>
  ({
    ...{ type: 'stream', entries: counted(entries), entryBytes: 0, groups: counted(groups) },
    ...{ firstId: 0n, lastId: 5000n, deletedId: 0n, added: 0n },
  }) as Value;

const WITH_NAMES: Record<string, (names: Uint8Array[]) => Value> = {
  set: (names) => ({ type: 'set', ...counted(names) }),
  zset: (names) => ({ type: 'zset', ...counted(names.map((member) => ({ member, score: 1 }))) }),
  hash: (names) => ({
    ...{ type: 'hash', hasTimes: true },
    ...counted(names.map((name) => ({ name, value: name, expiresAtMs: 4e12 }))),
  }),
  entries: (names) => stream(names.map((name) => entryOf(1 + Number(latin1(name)), name))),
  groups: (names) =>
    stream(
      [],
      names.map((name) => group(name, [])),
    ),
  consumers: (names) => stream([], [group(MANY[0]!, names)]),
};

test.each(Object.keys(WITH_NAMES))('a name that occurs twice leaves nothing behind: %s', (kind) => {
  const replica = started();
  const twice = restoring(payloadOf(WITH_NAMES[kind]!([...MANY, MANY[7]!])));
  expect(reply(replica, 'SET k old', twice, 'GET k')).toBe(`${OK}${BAD_FORMAT}$3\r\nold\r\n`);
  expect(reply(replica, twice, 'GET k')).toBe(`${BAD_FORMAT}$3\r\nold\r\n`);
  expect(logicalBytes(replica.state)).toBe(68);
  checkWholeStore(replica.state);
});

test.each(Object.keys(WITH_NAMES))('both commands pause, and end the same: %s', (kind) => {
  const payload = payloadOf(WITH_NAMES[kind]!(MANY));
  const [whole, paused] = [started(), started()];
  const commands = [call(restoring(payload)), call('SET logged 1', 'DUMP k')];
  for (const command of commands) {
    whole.one(command);
    expect(runInSlices(paused, [command], 20_000)).toBeGreaterThan(20);
  }
  expect(paused.state.chainLow).toBe(whole.state.chainLow);
  expect(latin1(dumpOf(paused, 'k'))).toBe(latin1(dumpOf(whole, 'k')));
});

test('a bomb is refused before anything is built of it', () => {
  const replica = started();
  const zeros = payloadOf({ type: 'string', value: new Uint8Array(VALUE_BYTES_MAX) });
  const repeated = (times: number) =>
    framed(VERSION.COMMON, (output) => {
      output.byte(ENCODING.LIST);
      output.length(times);
      for (let n = 0; n < times; n++) output.bytes(zeros.subarray(1, -10));
    });
  const longName = new Uint8Array(MIB / 2);
  const bombs = {
    string: payloadOf({ type: 'string', value: new Uint8Array(VALUE_BYTES_MAX + 1) }),
    elements: repeated(80),
    'shared fields': payloadOf(stream(MANY.slice(0, 100).map((_, n) => entryOf(1 + n, longName)))),
  };
  for (const [name, bomb] of Object.entries(bombs)) {
    replica.state.budget.spent = 0;
    expect(reply(replica, restoring(bomb)), name).toMatch(TOO_LARGE);
    expect(replica.state.budget.spent, name).toBeLessThan(256 * MIB);
  }
  expect(logicalBytes(replica.state)).toBe(0);
  expect(reply(replica, restoring(zeros), 'STRLEN k')).toBe(`${OK}:${VALUE_BYTES_MAX}\r\n`);
});

test('a value is refused if no commands could write it, because a backup is restored by them', () => {
  const replica = started();
  const largest = new Uint8Array(VALUE_BYTES_MAX);
  const field = { name: largest, value: largest, expiresAtMs: null };
  const values: Record<string, Value> = {
    'the id 0-0': stream([entryOf(0, MANY[0]!)]),
    'a field and its value': { type: 'hash', hasTimes: false, ...counted([field]) },
    'a word of an entry': stream([entryOf(1, new Uint8Array(VALUE_BYTES_MAX + 1))]),
    'a group and its consumer': stream([], [group(largest, [largest])]),
  };
  for (const [name, value] of Object.entries(values)) {
    expect(reply(replica, restoring(payloadOf(value))), name).toMatch(/^-ERR Bad data format/);
  }
});

test('a value beyond the quota is refused, and the old one stays', () => {
  const replica = started(64 * 1024);
  reply(replica, 'SET k old');
  const { status } = replica.one(call(restoring(payloadOf({ type: 'set', ...counted(MANY) }))));
  expect([status, reply(replica, 'GET k')]).toEqual([STATUS.QUOTA_EXCEEDED, '$3\r\nold\r\n']);
  checkWholeStore(replica.state);
});
