/** Heartbeats and read rounds do not wait behind large frames. */
import { expect, test } from 'vitest';
import { isExpressFrame } from '../../../src/core/protocol/peer-frame.ts';
import { startWritten } from '../directed.ts';

const LARGE = 'v'.repeat(70_000);

/** With `slowDown`, a large value needs more than four election timeouts to leave a node. */
function start() {
  const scenario = startWritten(3, { segmentBytes: 2 ** 21 }, 'k', 'small');
  const leader = scenario.awaitLeader();
  const slowDown = () => Object.assign(scenario.world.config.net.peers, { uplinkBytesPerMs: 100 });
  return { scenario, leader, slowDown, reader: scenario.client(leader) };
}

test.each(['the leader', 'both followers'])(
  'large writes at %s on slow links delay no read and cause no election',
  (where) => {
    const { scenario, leader, slowDown, reader } = start();
    const term = scenario.leaderState()!.currentTerm;
    slowDown();
    const nodes = where === 'the leader' ? [leader] : scenario.others(leader);
    const writers = nodes.map((id) => scenario.client(id));
    for (const writer of writers) writer.put('large', LARGE);
    for (let n = 0; n < 10; n++) {
      scenario.pass(40);
      reader.get('k');
      expect(reader.answer({ ms: 10 })?.value).toBe('small');
    }
    expect(writers[0]!.answer({ ms: 1 })).toBe(null);
    for (const writer of writers) expect(writer.answer({ ms: 5_000 })?.code).toBe(null);
    expect(scenario.leaderState()!.currentTerm).toBe(term);
  },
);

test('small requests send no express frame, and large ones need none', () => {
  const { scenario, reader } = start();
  const rule = scenario.world.net.hold(({ bytes }) => isExpressFrame(bytes));
  for (const value of ['tiny', LARGE]) {
    expect(rule.held).toHaveLength(0);
    reader.put('k', value);
    reader.get('k');
    expect(reader.answer()?.value).toBe(value);
    scenario.pass(200);
  }
  expect(rule.held.length).toBeGreaterThan(0);
  scenario.world.net.release(rule);
  scenario.finish();
});
