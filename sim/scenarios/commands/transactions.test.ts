/** Transactions in a cluster: feature levels, expiry across leaders, and full disks. */
import { expect, test } from 'vitest';
import { asciiBytes } from '../../../src/base/text.ts';
import { nodeId } from '../../../src/base/units.ts';
import { FLAG, REQUEST } from '../../../src/core/protocol/wire.ts';
import { DEFAULT_SETTINGS } from '../../../src/core/settings.ts';
import { CONDITION, EXPIRY, TX } from '../../../src/core/transaction.ts';
import { encodeTransaction, type TxCommand } from '../../../src/core/transaction-objects.ts';
import { STATUS } from '../../../src/core/types.ts';
import { checkLevel } from '../../../src/node/replication/feature-level.ts';
import { encodeSetting } from '../../workloads/entries/raw-commands.ts';
import type { Client, Reply } from '../client.ts';
import { startScenario, startWritten } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const key = asciiBytes('lock');
const SET: TxCommand = { operation: TX.SET, key, value: asciiBytes('mine') };
const GET: TxCommand = { operation: TX.GET, key };
const AT_LEVEL_8 = { settings: { featureLevel: 8 } };
const RAISE = encodeSetting({ name: 'featureLevel', value: 9 });

function ask(client: Client, commands: readonly TxCommand[], flags: number = FLAG.TYPED): Reply {
  const isRead = commands.every(({ operation }) => operation < TX.SET);
  const value = encodeTransaction(commands);
  client.send(isRead ? REQUEST.READ : REQUEST.TRANSACTION, '', '', { value, flags });
  return client.answer()!;
}

function start(knobs = {}): Scenario {
  return startWritten(3, knobs, 'k', 'v');
}

const levelAt = (scenario: Scenario, id: number): number =>
  scenario.replica(id)!.store.settings!.featureLevel;

/** From now on `observer` sees the frames of `id` as those of a version that knows level 8. */
function downgrade(scenario: Scenario, observer: number, id: number): void {
  const { levels } = scenario.state(observer);
  const note = levels.note.bind(levels);
  levels.note = (member, level) => note(member, member.id === id ? 8 : level);
  scenario.pass(200);
}

test('the level is not raised while a member knows only a lower one', () => {
  const scenario = start(AT_LEVEL_8);
  const [leader, follower] = [scenario.leader()!, scenario.follower()];
  downgrade(scenario, leader, follower);
  expect(checkLevel(scenario.state(leader), scenario.replica(leader)!, 9)?.detail).toBe(
    `feature level 9: node ${follower} knows levels up to 8; upgrade it first`,
  );
  scenario.propose(leader, RAISE);
  scenario.pass(500);
  expect(levelAt(scenario, leader)).toBe(8);
});

test('the level is not raised while a member has not named its own', () => {
  const scenario = start(AT_LEVEL_8);
  const down = scenario.follower();
  scenario.kill(down);
  scenario.powerCycle(scenario.others(down));
  scenario.request((client) => client.put('k', 'w'));
  scenario.propose(scenario.leader()!, RAISE);
  scenario.pass(500);
  expect(levelAt(scenario, scenario.leader()!)).toBe(8);
});

test('a new cluster begins at the highest level that all its members know', () => {
  expect(levelAt(start(), 1)).toBe(DEFAULT_SETTINGS.featureLevel);
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.until(() => scenario.cluster.node(nodeId(1)) !== null, { stepUs: 1 });
  downgrade(scenario, 1, 3);
  scenario.request((client) => client.put('k', 'v'));
  scenario.converge();
  expect(levelAt(scenario, 2)).toBe(8);
});

test('a time to live counts from its entry, also after a long silence and a new leader', () => {
  const scenario = start();
  scenario.pass(60_000);
  scenario.powerCycle(scenario.world.nodes);
  const value = encodeTransaction([{ ...SET, expiry: EXPIRY.AFTER, number: 3_000 }]);
  scenario.request((client) => client.send(REQUEST.TRANSACTION, '', '', { value }));
  const endUs = scenario.nowUs() + 3_000_000;
  scenario.powerCycle([scenario.leader()!]);
  scenario.until(() => scenario.nowUs() > endUs - 200_000);
  expect(scenario.read('lock')).toBe('mine');
  scenario.until(() => scenario.nowUs() > endUs + 100_000);
  expect(scenario.read('lock')).toBe(null);
  scenario.finish();
});

test('a lock can be released on a disk that is too full for writes', () => {
  const scenario = startScenario(
    1,
    { segmentBytes: 1 << 20, diskReserveBytes: 2 << 20 },
    { clients: 0 },
  );
  scenario.request((client) => client.put('lock', 'mine'));
  scenario.pass(2_000);
  scenario.leaveFree(1, 1_000_000);
  scenario.until(() => scenario.state(1).space.level === 'short');
  const client = scenario.client(1);
  const release = { operation: TX.DELETE, key, condition: CONDITION.EQUALS, expected: SET.value! };
  expect(ask(client, [release, SET]).code).toBe('DISK_FULL');
  expect(ask(client, [GET, release]).status).toBe(STATUS.VALUE);
  expect(scenario.read('lock')).toBe(null);
});
