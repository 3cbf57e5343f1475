import { expect, test } from 'vitest';
import { newPrng, nextBelow } from '../../base/prng.ts';
import { CONDITION_KIND, encodeCommandList } from '../commands/payload.ts';
import { OPERATION, STATUS } from '../types.ts';
import { store } from './step.ts';
import { LARGE_VALUE_BYTES } from './table/record.ts';
import { bytesOf, dump, Replica, readBatch, rowsOf } from './testing/fixture.ts';
import { call, reply } from './testing/fixture-words.ts';

/** It always holds, and keeps a command off the direct path. */
const CONDITION = { database: 0, kind: CONDITION_KIND.REVISION, revision: 0, key: bytesOf('-') };

const stateOf = ({ state }: Replica) => [
  dump(state).slice(2),
  state.revision,
  state.table.digest(),
];

test.each([1, 2])('seed %i: the direct path agrees with the draft', (seed) => {
  const prng = newPrng([seed, 2, 3, 4]);
  const pick = <Item>(...items: Item[]): Item => items[nextBelow(prng, items.length)]!;
  const key = () => `k${nextBelow(prng, 24)}`;
  const value = () =>
    'v'.repeat(nextBelow(prng, 60) === 0 ? LARGE_VALUE_BYTES : pick(0, 3, 3, 900));
  const time = () => pick('1', '2', '40', '90', '900', '0', '-1', '07', 'x', `${2 ** 52}`);
  const write = (): string[] =>
    pick(
      [pick('SET', 'set'), key(), value(), pick('EX', 'px', 'PX', 'PXAT', 'NX'), time()],
      [pick('SETEX', 'psetex', 'PSETEX', 'SETRANGE', 'SETE'), key(), time(), value()],
      pick(['HSET', key(), 'a', 'b'], ['DEL', key()], ['SET', key(), value()], ['PSET', key()]),
    );
  const mget = () => [pick('MGET', 'mget'), ...Array.from({ length: pick(0, 1, 9, 64, 65) }, key)];
  const replicas = [0, 1].map(() => Replica.formed({ quotaBytes: 20_000 }));
  const seen = new Set<number>();
  for (let round = 1; round <= 150; round++) {
    const protocol = pick<2 | 3>(2, 3);
    const writes = Array.from({ length: pick(1, 8) }, write);
    const reads = Array.from({ length: pick(1, 8) }, () => pick(mget(), mget(), ['GET', key()]));
    const stamp = 20 * round;
    const times = { stampNow: stamp + 30, logTime: 0, sentAt: stamp + pick(0, 30), term: 0 };
    const [direct, drafted] = replicas.map((replica, at) => {
      const commandOf = (operation: number) => (words: string[]) => ({
        operation,
        value: encodeCommandList([{ words, protocol }], at === 0 ? [] : [CONDITION]),
      });
      const written = replica.run(writes.map(commandOf(OPERATION.COMMANDS)), stamp);
      const batch = readBatch(reads.map(commandOf(OPERATION.READ_COMMANDS)));
      const rows = [...written, ...rowsOf(replica.step({ kind: 'read', batch, times }).reads)];
      store.check(replica.state);
      for (const { status } of rows) seen.add(status);
      return { rows, state: stateOf(replica) };
    });
    expect(direct).toEqual(drafted);
  }
  const { VALUE, MALFORMED, QUOTA_EXCEEDED, EXPIRY_PENDING } = STATUS;
  expect(seen).toEqual(new Set([VALUE, MALFORMED, QUOTA_EXCEEDED, EXPIRY_PENDING]));
});

test('the plain forms need no draft', () => {
  const replica = Replica.formed();
  replica.state.scratch.transaction.draft.begin = () => expect.unreachable();
  for (const words of ['SET a 1 EX 9', 'set a 2 px 9', 'SETEX b 9 3', 'PSETEX c 9 4']) {
    expect(reply(replica, words)).toBe('+OK\r\n');
  }
  const [row] = replica.read([{ ...call('MGET a x c'), operation: OPERATION.READ_COMMANDS }]);
  expect(row!.value).toMatch(/\*3\r\n\$1\r\n2\r\n_\r\n\$1\r\n4\r\n$/);
});
