/**
 * The recorded levels have no native writes on one key. These digests come from the code of release 0.8.0,
 * where each such operation had a function of its own. Never record them again.
 */
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { newPrng, nextBelow } from '../../src/base/prng.ts';
import { bytesOf, type Command, Replica } from '../../src/core/apply/testing/fixture.ts';
import { call } from '../../src/core/apply/testing/fixture-words.ts';
import { encodeSwap } from '../../src/core/command.ts';
import { History } from '../../src/core/engine/history.ts';
import { OPERATION, STATUS } from '../../src/core/types.ts';

const ALL_EVENTS = 0x1fff;

function* requests(seed: number, longBytes: number): Generator<Command> {
  const prng = newPrng([seed, 2, 3, 4]);
  const pick = <Item>(...items: Item[]): Item => items[nextBelow(prng, items.length)]!;
  const name = () => `k${nextBelow(prng, 12)}`;
  const text = () => pick('', '1', '1', '-7', 'x', '9223372036854775807', 'y'.repeat(longBytes));
  const native = (operation: number, value: Uint8Array): Command => ({
    operation,
    database: pick(0, 0, 0, 5),
    key: bytesOf(name()),
    value,
  });
  yield call('FT.CREATE index PREFIX 1 k SCHEMA f TAG');
  for (;;) {
    const expected = pick(null, bytesOf(text()), bytesOf(text()));
    yield pick(
      native(OPERATION.PUT, bytesOf(text())),
      native(OPERATION.DELETE, bytesOf('')),
      native(OPERATION.INCREMENT, bytesOf(text())),
      native(OPERATION.APPEND, bytesOf(text())),
      native(OPERATION.COMPARE_AND_SWAP, encodeSwap(expected, bytesOf(text()))),
      pick(
        native(OPERATION.COMPARE_AND_SWAP, bytesOf(text())),
        call(['SET', name(), text(), 'PX', '30']),
        call(`HSET ${name()} f v`),
        call(`LEASE GRANT ${name()} 100`),
        // An entry removes only four expired keys, so writes meet the others.
        call(...Array.from({ length: 12 }, () => `PEXPIRE ${name()} 5`)),
      ),
    );
  }
}

// The work of storing a large value depends on the room around its record, so replicas may differ in it.
test.each([
  { featureLevel: 4, quotaBytes: 2500, longBytes: 300, hasWork: true, digest: '4a0caeceedf99c66' },
  { featureLevel: 8, quotaBytes: 2500, longBytes: 300, hasWork: true, digest: '56ca146015beda62' },
  {
    featureLevel: 8,
    quotaBytes: 120_000,
    longBytes: 20_000,
    hasWork: false,
    digest: '38905176810e9f0b',
  },
])(
  'native writes give the results, events and state hashes of level $featureLevel (values of $longBytes bytes)',
  ({ featureLevel, quotaBytes, longBytes, hasWork, digest }) => {
    const replica = Replica.formed({ featureLevel, quotaBytes }, { regionBytes: 2 ** 20 });
    const { state, out } = replica;
    const hash = createHash('sha256');
    const statuses = new Set<number>();
    const next = requests(featureLevel, longBytes);
    out.history = new History(2 ** 30);
    out.messages = { push: ({ channel, payload }) => void hash.update(channel).update(payload) };
    for (let entry = 1; entry <= 1500; entry++) {
      out.notifications = entry % 2 === 0 ? ALL_EVENTS : 0;
      const rows = replica.run([next.next().value, next.next().value], 10 * entry);
      for (const { status } of rows) statuses.add(status);
      const work = hasWork ? state.budget.spent : 0;
      hash.update(JSON.stringify([rows, work, state.chainHigh, state.chainLow]));
      hash.update(out.history.take());
    }
    const { WRONG_TYPE, QUOTA_EXCEEDED, OUT_OF_RANGE, CONDITION_FAILED, MALFORMED } = STATUS;
    for (const status of [WRONG_TYPE, QUOTA_EXCEEDED, OUT_OF_RANGE, CONDITION_FAILED, MALFORMED])
      expect(statuses).toContain(status);
    expect(hash.digest('hex').slice(0, 16)).toBe(digest);
  },
);
