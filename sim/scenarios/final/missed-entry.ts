/**
 * A follower forwards a Redis write and hears no more of its leader. Snapshots replace the entry,
 * and the leader restarts. The follower cannot know the outcome, so it must not send the write again.
 */

import type { Stream } from '../../world/streams.ts';
import { ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';

const KEY = 'missed';

export function missedEntry(scenario: Scenario, stream: Stream): void {
  const { trailingEntries, trailingBytesMax, requestTimeoutMs } = scenario.knobs;
  const group = scenario.groupOf(KEY);
  const leader = scenario.leader(group);
  // Entries that stay behind a snapshot would reach the follower.
  if (leader === null || (trailingEntries > 0 && trailingBytesMax > 0)) return;
  if (!scenario.hasQuorumWithout([leader], group)) return;
  const follower = stream.pick(scenario.others(leader));
  if (!scenario.hasQuorumWithout([follower], group)) return;
  const rest = scenario.others(follower);
  const applied = (id: number): number => scenario.replica(id, group)?.store.appliedIndex ?? 0;
  const soon = { ms: requestTimeoutMs / 3, stepUs: 5_000 };

  const client = new ScriptedRedisClient(scenario, follower);
  const index = applied(leader) + 1;
  scenario.world.net.cut(leader, follower, true);
  client.send([`INCR ${KEY}`]);
  scenario.wait(() => rest.every((id) => applied(id) >= index), soon);
  for (const id of rest) scenario.snapshot(id, group);
  const isReplaced = (id: number): boolean =>
    (scenario.replica(id, group)?.raft.log.baseIndex ?? 0) >= index;
  scenario.wait(() => rest.every(isReplaced), soon);
  scenario.powerCycle([leader]);
  scenario.heal();

  const [reply] = client.texts(1);
  scenario.check(reply !== ':2\r\n', `node ${follower} runs an INCR twice`, 'linearizable');
  client.connection.close(false);
}
