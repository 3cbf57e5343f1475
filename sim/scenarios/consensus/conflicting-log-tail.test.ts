/** A log that is longer than the leader's and conflicts with it. */
import { expect, test } from 'vitest';
import { asciiBytes } from '../../../src/base/text.ts';
import { encodePut } from '../../workloads/entries/raw-commands.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const TAIL_ENTRIES = 30;

function write(scenario: Scenario, node: number, name: string): void {
  scenario.propose(node, encodePut(name, asciiBytes(name)));
}

test('an isolated leader with a long log tail recovers from a shorter snapshot', () => {
  const scenario = startScenario(3, { trailingEntries: 0 }, { clients: 0 });
  const old = scenario.awaitLeader();
  write(scenario, old, 'before');
  scenario.until(() => scenario.hasApplied(3) && scenario.hasConverged());
  const { lastIndex: agreed } = scenario.log(old);
  scenario.isolate(old);
  const isLong = (): boolean => scenario.log(old).lastIndex >= agreed + TAIL_ENTRIES;
  for (let n = 0; !isLong() && n < 10 * TAIL_ENTRIES; n++) {
    write(scenario, old, `tail${n}`);
    scenario.pass(1);
  }
  expect(isLong()).toBe(true);
  const isElected = (): boolean => scenario.leaders().some((id) => id !== old);
  scenario.until(isElected);
  const next = scenario.leaders().find((id) => id !== old)!;
  write(scenario, next, 'after');
  const others = scenario.others(old);
  const isShort = (id: number): boolean => scenario.log(id).baseIndex > agreed;
  scenario.until(() => scenario.log(next).lastIndex >= agreed + 2);
  scenario.pass(100);
  for (const id of others) scenario.snapshot(id);
  scenario.until(() => others.every(isShort));
  expect(scenario.log(next).lastIndex).toBeLessThan(scenario.log(old).lastIndex);
  scenario.finish();
});
