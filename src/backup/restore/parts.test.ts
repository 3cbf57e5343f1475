/** One command that the cluster refuses ends a whole restore. So no stored value may lead to one. */
import { expect, test } from 'vitest';
import { payloadOf } from '../../../sim/check/reference/payloads.ts';
import { Replica } from '../../core/apply/testing/fixture.ts';
import { reply, type Words } from '../../core/apply/testing/fixture-words.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import type { Stream } from '../../core/rdb/writer.ts';
import { itemsOf } from '../contents.ts';
import { commandsOf } from './fill.ts';

const F = latin1Bytes('f');
const NONE = { count: 0, items: [] };
const one = <Item>(item: Item) => ({ count: 1, items: [item] });

function restoring(own: Partial<Stream>): Words[] {
  const entries = one({ id: 5n, words: [F, F] });
  const counters = { firstId: 5n, lastId: 5n, deletedId: 0n, added: 1n };
  const stream = { entries, entryBytes: 0, groups: NONE, ...counters, ...own };
  return [['RESTORE', 'k', '0', latin1(payloadOf({ type: 'stream', ...stream }))]];
}

const STREAMS: Record<string, Words[]> = {
  'fewer added entries than it has': restoring({ added: 0n }),
  'a deleted id above its last one': restoring({ deletedId: 9n }),
  'a group that has read a negative number': restoring({
    groups: one({ name: F, lastId: 0n, entriesRead: -7n, pending: NONE, consumers: NONE }),
  }),
  'a pending entry above its last id': [
    ...['XADD k 0-9 f f', 'XGROUP CREATE k g 0', 'XREADGROUP GROUP g c STREAMS k >'],
    ...['XTRIM k MAXLEN 0', 'XSETID k 0-1', 'XADD k 0-5 f f'],
  ],
};

/** A store that has run these commands, and one with the restored key. */
function withCopy(commands: readonly Words[]): [Replica, Replica] {
  const [source, target] = [Replica.formed({}), Replica.formed({})];
  reply(source, ...commands);
  const [item] = itemsOf(source.state, 0, () => true);
  for (const command of commandsOf(item!)) {
    const words = command.map((word) => (word instanceof Uint8Array ? latin1(word) : `${word}`));
    expect(reply(target, words), words.join(' ')).not.toMatch(/^-/);
  }
  return [source, target];
}

test('released entries keep their order, and producers their messages', () => {
  const [source, target] = withCopy([
    ...['XADD k 1 f f', 'XADD k 2 f f', 'XADD k 3 f f', 'XGROUP CREATE k g 0'],
    ...['XNACK k g FATAL IDS 2 3 1 FORCE', 'XNACK k g FAIL IDS 1 2 FORCE', 'XDEL k 1'],
    ...['XCFGSET k IDMP-MAXSIZE 7', 'XADD k IDMP p m * f f', 'XADD k IDMPAUTO q * f f'],
  ]);
  expect(reply(target, 'XINFO STREAM k FULL')).toMatch(
    /iids-tracked\r\n:2\r.*nacked-count\r\n:3\r/s,
  );
  expect(reply(target, 'DUMP k')).toBe(reply(source, 'DUMP k'));
});

test('a Bloom filter of several chunks is restored bit for bit', () => {
  const items = Array.from({ length: 1500 }, (_, n) => n).join(' ');
  const [source, target] = withCopy([`BF.INSERT k CAPACITY 1000000 ITEMS ${items}`]);
  expect(reply(target, 'DUMP k')).toBe(reply(source, 'DUMP k'));
});

test.each(Object.keys(STREAMS))('a stream with %s is restored', (name) => {
  const [source, target] = withCopy(STREAMS[name]!);
  for (const read of ['XRANGE k - +', 'XPENDING k g']) {
    expect(reply(target, read)).toBe(reply(source, read));
  }
});
