/**
 * A stale read reports its age, and reflects every write committed before that. Here a follower
 * misses writes, because it is paused, or isolated and restarted. Then a client reads from it.
 */
import type { NodeId } from '../../../src/base/units.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';

const KEY = 'age';
const WRITES = 6;
const READS = 20;
/** A deposed leader steps down within two election timeouts. The third covers network delay. */
const SLACK_TIMEOUTS = 3;
/** The node measures the age with its own clock. */
const DRIFT = 1.1;
const AGE_UNKNOWN = 0xffff_ffff;
const SOON = { ms: 5_000, stepUs: 100 };

export function staleReadAge(scenario: Scenario, stream: Stream): void {
  const group = scenario.groupOf(KEY);
  const leader = scenario.leader(group);
  const spare = scenario.others(leader).filter((id) => scenario.hasQuorumWithout([id], group));
  const [node] = stream.shuffle(spare);
  if (leader === null || node === undefined) return;
  const isRestart = stream.permille(500);
  let reader = scenario.connect(node, 'age');
  scenario.wait(() => reader.isConnected, SOON);
  if (isRestart) scenario.isolate(node);
  else scenario.pause(node);
  const written = write(scenario, leader);
  if (isRestart) {
    scenario.kill(node);
    scenario.start(node);
    scenario.wait(() => scenario.cluster.node(node)?.state.phase === 'serving', SOON);
    reader = scenario.connect(node, 'age');
  }
  for (let n = 0; n < READS && !reader.isClosed; n++) {
    const sentUs = scenario.nowUs();
    // The first read is sent while the node is still paused.
    reader.getStale(KEY);
    scenario.resume(node);
    const reply = reader.answer(SOON);
    if (reply?.code !== null || reply.staleMs === AGE_UNKNOWN) continue;
    const asOfUs = sentUs - (reply.staleMs * DRIFT + scenario.timeouts(SLACK_TIMEOUTS)) * 1_000;
    const expected = written.findLast(({ atUs }) => atUs <= asOfUs)?.value ?? 0;
    const message = `a stale read reports an age of ${reply.staleMs} ms but misses an older write`;
    scenario.check(Number(reply.value) >= expected, message, 'linearizable');
  }
  reader.close();
  scenario.heal();
}

/** Returns the acknowledged values, each with the time of its reply. */
function write(scenario: Scenario, leader: NodeId): { value: number; atUs: number }[] {
  const writer = scenario.connect(leader, 'ages');
  const written = [];
  for (let value = 1; value <= WRITES; value++) {
    writer.put(KEY, `${value}`);
    if (writer.answer(SOON)?.code === null) written.push({ value, atUs: scenario.nowUs() });
    scenario.pass(scenario.timeouts(1));
  }
  writer.close();
  return written;
}
