/** Compares searches and aggregations with the reference store, which scans its keys. */
import { expect, test } from 'vitest';
import { REPLIES_AT } from '../../../../../sim/check/reference/command-list.ts';
import { ReferenceStore } from '../../../../../sim/check/reference/store.ts';
import { drawSearchCall } from '../../../../../sim/workloads/draws/random-searches.ts';
import { Streams } from '../../../../../sim/world/streams.ts';
import { checkWholeStore } from '../../../apply/check.ts';
import { GROUP, Replica, SETTINGS, textOf } from '../../../apply/testing/fixture.ts';
import { SINCE } from '../../../capabilities.ts';
import { encodeCommandList } from '../../../commands/payload.ts';
import { setSettings } from '../../../engine/settings.ts';
import { logicalBytes } from '../../../engine/totals.ts';
import { OPERATION } from '../../../types.ts';

const PLAIN = { flags: 0, key: '', database: 0, session: 0, sequence: 0, lowestUnacknowledged: 0 };
const EXPIRED_PER_ENTRY = 1;

/** `run` applies one entry to both stores, and returns the replies once they have proved equal. */
function startStores() {
  const settings = { ...SETTINGS, featureLevel: 7, groupCount: 1 };
  const replica = Replica.formed(settings, { expiredPerEntryMax: EXPIRED_PER_ENTRY });
  const reference = new ReferenceStore(settings, GROUP, EXPIRED_PER_ENTRY);
  const run = (commands: Parameters<typeof encodeCommandList>[0], afterMs = 0): string => {
    const [operation, value] = [OPERATION.COMMANDS, encodeCommandList(commands)];
    const stamp = reference.time + afterMs;
    reference.beginEntry({ term: 1, stamp });
    const expected = reference.apply({ ...PLAIN, operation, value: textOf(value) });
    reference.endEntry();
    expect(replica.one({ operation, value }, stamp), JSON.stringify(commands)).toEqual(expected);
    expect(logicalBytes(replica.state)).toBe(reference.keys.logicalBytes);
    return expected.value!.slice(REPLIES_AT);
  };
  const raise = (): void => {
    reference.settings = { ...settings, featureLevel: SINCE.packedIndexes };
    reference.keys.setLevel(SINCE.packedIndexes);
    setSettings(replica.state, reference.settings);
  };
  return { replica, run, raise };
}

test('random searches and aggregations give what a scan of the keys gives', () => {
  const stream = new Streams('1').stream('searches');
  const { replica, run } = startStores();
  let replies = '';
  for (let n = 0; n < 1_000; n++) replies += run(drawSearchCall(stream), stream.pick([0, 1, 10]));
  checkWholeStore(replica.state);
  const wanted = [/doc:h/, /doc:j/, /distance\r/, /rows\r\n\$1\r\n[2-9]/, /total\r\n\$2\r\n-/];
  for (const pattern of wanted) expect(pattern.test(replies), `${pattern}`).toBe(true);
});

test('indexes count what the reference counts before the raise, during their rebuild and after it', () => {
  const stream = new Streams('2').stream('searches');
  const { replica, run, raise } = startStores();
  for (let n = 0; n < 700; n++) {
    if (n === 150) raise();
    run(drawSearchCall(stream), stream.pick([0, 1, 10]));
  }
  checkWholeStore(replica.state);
});

test.each([
  { start: `FOLLOW BEGIN ${GROUP} a`, reply: '+OK\r\n' },
  { start: `FOLLOW MOVEIN ${GROUP} a none  REDIS`, reply: '+OK\r\n' },
  { start: `FOLLOW MOVEIN ${GROUP} a none  ETCD`, reply: '-Alias does not exist\r\n' },
])('deleting a missing alias is no error while the keys follow a source: $start', (row) => {
  const { run } = startStores();
  const send = (...lines: string[]) => run(lines.map((line) => ({ words: line.split(' ') })));
  expect(send('FT.ALIASDEL alias')).toBe('-Alias does not exist\r\n');
  expect(send(row.start)).toBe('+OK\r\n');
  const apply = row.start.endsWith('ETCD') ? [] : [`FOLLOW APPLY ${GROUP} a 0 1 position`];
  expect(send(...apply, 'FT.ALIASDEL alias')).toBe('+OK\r\n'.repeat(apply.length) + row.reply);
});
