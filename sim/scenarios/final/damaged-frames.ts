/**
 * Frames arrive a second time with one bit flipped, which network checksums sometimes miss. The
 * receiver drops and counts each of them.
 */
import type { NodeId } from '../../../src/base/units.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';

/** A few rounds of heartbeats. */
const FRAMES = 24;

export function damagedFrames(scenario: Scenario, stream: Stream): void {
  const { cluster, world } = scenario;
  const damaged: { target: NodeId; bytes: Uint8Array }[] = [];
  const rule = world.net.drop(({ channel, target, bytes }) => {
    const isWanted = channel === 'frame' && damaged.length < FRAMES;
    if (isWanted) damaged.push({ target, bytes: withWrongBit(bytes, stream) });
    return false;
  });
  scenario.pass(scenario.timeouts(1));
  scenario.release(rule);
  const badFrames = (node: NodeId): number => scenario.state(node).counters.badFrames;
  const before = new Map(damaged.map(({ target }) => [target, badFrames(target)]));
  cluster.hasDamagedFrames = true;
  for (const { target, bytes } of damaged)
    cluster.node(target)?.input({ kind: 'peer-frame', bytes });
  scenario.pass(scenario.timeouts(1));
  for (const [node, count] of before) {
    const sent = damaged.filter(({ target }) => target === node).length;
    const detected = badFrames(node) - count;
    const message = `node ${node} detected ${detected} of ${sent} damaged frames`;
    scenario.check(detected === sent, message, 'state-machine-safety');
  }
}

function withWrongBit(frame: Uint8Array, stream: Stream): Uint8Array {
  const bytes = frame.slice();
  bytes[stream.below(bytes.length)]! ^= 1 << stream.below(8);
  return bytes;
}
