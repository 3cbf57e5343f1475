/** One command that the target refuses stops the importer. So no stored stream may lead to one. */
import { expect, test } from 'vitest';
import { payloadOf } from '../../../sim/check/reference/payloads.ts';
import { Replica } from '../../core/apply/testing/fixture.ts';
import { reply, type Words } from '../../core/apply/testing/fixture-words.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import type { Stream } from '../../core/rdb/writer.ts';
import { keyRing } from '../../core/router/ring.ts';
import { MirroredKeys } from './keys.ts';

const F = latin1Bytes('f');
const NONE = { count: 0, items: [] };
const IDS = Array.from({ length: 600 }, (_, n) => BigInt(n + 1));

function restoring(own: Partial<Stream>): Words[] {
  const entries = { count: IDS.length, items: IDS.map((id) => ({ id, words: [F, F] })) };
  const counters = { firstId: 1n, lastId: 600n, deletedId: 0n, added: 600n };
  const stream = { entries, entryBytes: 0, groups: NONE, ...counters, ...own };
  return [['RESTORE', 'k', '0', latin1(payloadOf({ type: 'stream', ...stream }))]];
}

const group = { name: F, lastId: 0n, entriesRead: -7n, pending: NONE, consumers: NONE };
const STREAMS: Record<string, Words[]> = {
  'fewer added entries than it has': restoring({ added: 0n }),
  'a deleted id above its last one': restoring({ deletedId: 900n }),
  'a group that has read a negative number': restoring({ groups: { count: 1, items: [group] } }),
  'a pending entry above its last id': [
    ...['XADD k 0-900 f f', 'XGROUP CREATE k g 0', 'XREADGROUP GROUP g c STREAMS k >'],
    ...['XTRIM k MAXLEN 0', 'XSETID k 0-0', ...IDS.map((id) => `XADD k 0-${id} f f`)],
  ],
};

test.each(Object.keys(STREAMS))('a large stream with %s is followed', (name) => {
  const [source, target] = [Replica.formed({}), Replica.formed({})];
  const keys = new MirroredKeys(source.state, 0, keyRing(1), { onStray() {}, onLeftOut() {} });
  for (const change of [STREAMS[name]!, ['XADD k 0-601 f f']]) {
    reply(source, ...change);
    const commands = Array.from(keys.update(new Set('k')), ([, , words]) =>
      words.map((word) => (word instanceof Uint8Array ? latin1(word) : `${word}`)),
    );
    expect(reply(target, ...commands)).not.toMatch(/^-/m);
  }
  expect(reply(target, 'XLEN k')).toBe(':601\r\n');
});

test.each([3, 600])(
  'released entries and producers of a stream of %i entries are followed',
  (count) => {
    const [source, target] = [
      Replica.formed({ featureLevel: 6 }),
      Replica.formed({ featureLevel: 6 }),
    ];
    const keys = new MirroredKeys(source.state, 0, keyRing(1), { onStray() {}, onLeftOut() {} });
    const changes = [
      [...IDS.slice(0, count).map((id) => `XADD k 0-${id} f f`), 'XGROUP CREATE k g 0'],
      ['XNACK k g FATAL IDS 3 0-3 0-1 0-2 FORCE', 'XCFGSET k IDMP-MAXSIZE 2'],
      ['XADD k IDMP p a * f f', 'XADD k IDMP p b * f f', 'XADD k IDMPAUTO q * f f'],
      ['XADD k IDMP p c * f f', 'XADD k IDMP p b * f f', 'XNACK k g SILENT IDS 1 0-3'],
      ['XDEL k 0-2', 'XACK k g 0-1'],
      ['XCFGSET k IDMP-DURATION 5', 'XADD k IDMP p a * f f'],
      ['XTRIM k MAXLEN 0'],
    ];
    for (const change of changes) {
      expect(reply(source, ...change)).not.toMatch(/^-/m);
      const commands = Array.from(keys.update(new Set('k')), ([, , words]) =>
        words.map((word) => (word instanceof Uint8Array ? latin1(word) : `${word}`)),
      );
      expect(reply(target, ...commands)).not.toMatch(/^-/m);
      expect(reply(target, 'DUMP k')).toBe(reply(source, 'DUMP k'));
      if (change !== changes[0]) expect(commands.length).toBeLessThan(30);
    }
  },
);
