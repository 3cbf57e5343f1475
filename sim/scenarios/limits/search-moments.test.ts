/**
 * Searches whose slices run between writes (ADR 0121). Each reply must be what the reference's scan of the
 * keys gave at some point while the search was open.
 */
import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import { FORMAT } from '../../../src/core/features/search/definitions/definition.ts';
import { searchOf } from '../../../src/core/features/search/index/search-indexes.ts';
import { OPERATION } from '../../../src/core/types.ts';
import { CREATIONS, drawDocuments, drawKeyChange } from '../../workloads/draws/random-searches.ts';
import { encodeSetting } from '../../workloads/entries/raw-commands.ts';
import { SearchClient } from '../../workloads/native/search-client.ts';
import { startSettled } from '../directed.ts';

const NODES = [1, 2, 3];
/** A search has several slices, and a build takes a few keys in an entry. */
const KNOBS = { turnWorkMax: 48_000, expiredPerEntryMax: 1 };
const TURN_NS = 300_000;

const encodeWords = (...commands: (readonly string[])[]): Uint8Array =>
  encodeCommand({
    operation: OPERATION.COMMANDS,
    value: encodeCommandList(commands.map((words) => ({ words }))),
  });

/** Level 7 has the index format that an upgraded cluster keeps until its rebuild. */
function start(featureLevel: number) {
  const scenario = startSettled(NODES.length, {
    ...KNOBS,
    levelMin: 7,
    settings: { featureLevel },
  });
  const stream = scenario.world.streams.stream('moments');
  const propose = (words: readonly string[]) => scenario.proposeAtLeader([encodeWords(words)]);
  const change = () =>
    scenario.proposeAtLeader([encodeWords(drawKeyChange(stream), ...drawDocuments(stream))]);
  for (const line of CREATIONS) propose(line.split(' '));
  for (let n = 0; n < 12; n++) change();
  scenario.pass(10);
  scenario.converge();
  for (const id of NODES) scenario.world.process(nodeId(id)).slow(TURN_NS);
  const clients = NODES.map((id) => new SearchClient(scenario, `s${id}`));
  for (const [at, client] of clients.entries()) client.startReading(nodeId(NODES[at]!));
  const searches = NODES.map((id) => searchOf(scenario.replica(id)!.store));

  /** Writes for so many milliseconds. Returns how many searches outlasted a write. `isBuilding`: only those count during a build, otherwise only the others. */
  const write = (ms: number, isBuilding: boolean): number => {
    const outlasting = new Set<object>();
    for (let passed = 0; passed < ms; passed += 2) {
      change();
      scenario.pass(2);
      for (const { postponed, isBusy } of searches) {
        if (isBusy !== isBuilding) continue;
        for (const read of postponed.kept) if (read.moment.keptBytes > 0) outlasting.add(read);
      }
    }
    return outlasting.size;
  };
  const finish = (): void => {
    for (const client of clients) client.end();
    scenario.finish();
    scenario.checkTransactions();
  };
  return { scenario, searches, propose, write, finish };
}

test.each([7, 8])('at level %i, searches between writes equal a scan of their moment', (level) => {
  const { write, finish } = start(level);
  expect(write(120, false)).toBeGreaterThan(5);
  finish();
});

test('searches equal a scan of their moment during FT.ALTER', () => {
  const { propose, write, finish } = start(FEATURE_LEVEL_MAX);
  let outlasting = 0;
  for (let n = 0; n < 6; n++) {
    propose(`FT.ALTER {a}hashes SCHEMA ADD text AS text${n} TAG`.split(' '));
    propose(`FT.ALTER {a}json SCHEMA ADD $.n AS n${n} NUMERIC`.split(' '));
    outlasting += write(60, true);
  }
  expect(outlasting).toBeGreaterThan(5);
  finish();
});

test('searches equal a scan of their moment during the rebuild after a raise', () => {
  const { scenario, searches, write, finish } = start(7);
  write(40, false);
  scenario.proposeAtLeader([encodeSetting({ name: 'featureLevel', value: FEATURE_LEVEL_MAX })]);
  expect(write(200, true)).toBeGreaterThan(2);
  finish();
  for (const { catalog } of searches)
    expect(catalog.indexes.map(({ format }) => format)).toEqual([FORMAT.PACKED, FORMAT.PACKED]);
});
