/**
 * An isolated leader appends more entries than the next leader will, and their writes time out.
 * When it leads again, it accepts writes as usual.
 */

import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';

const KEY = 'tail';
const WRITERS = 12;
/** Gives each write its own entry. */
const APART_MS = 3;
const ELECTED = { ms: 30_000, stepUs: 10_000 };
/** A transfer fails while its target lags, so the scenario repeats it. */
const TRANSFER = { ms: 1_000, stepUs: 10_000 };
const TRANSFERS_MAX = 10;

export function reelectedLeader(scenario: Scenario, stream: Stream): void {
  const group = scenario.groupOf(KEY);
  const node = scenario.leader(group);
  // It takes seconds, so half of the runs skip it.
  if (!stream.permille(500) || node === null || !scenario.hasQuorumWithout([node], group)) return;
  const writers = Array.from({ length: WRITERS }, () => scenario.connect(node, KEY));
  scenario.wait(() => writers.every(({ isConnected }) => isConnected), { ms: 5_000 });
  scenario.isolate(node);
  for (const writer of writers) {
    writer.put(KEY, 'lost');
    scenario.pass(APART_MS);
  }
  scenario.pass(scenario.knobs.requestTimeoutMs + scenario.timeouts(2));
  for (const writer of writers) writer.close();
  scenario.heal();
  const leads = (): boolean => scenario.leader(group) === node;
  for (let n = 0; n < TRANSFERS_MAX && !leads(); n++) {
    if (!scenario.wait(() => scenario.leader(group) !== null, ELECTED)) return;
    scenario.transfer(scenario.leader(group)!, node, group);
    scenario.wait(leads, TRANSFER);
  }
  if (!leads()) return;
  const client = scenario.connect(node, KEY);
  client.retry(() => client.put(KEY, 'new'), `node ${node} leads again but refuses a write`);
  client.close();
}
