/** Leadership changes when it must, and only then. */

import type { GroupId, NodeId } from '../../../src/base/units.ts';
import { currentConfiguration } from '../../../src/core/raft/state.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';
import { awaitRecovery, awaitRestart, EXPIRY_MS_MAX, electionLimit } from './recovery.ts';

const IDLE_TIMEOUTS = 3;
/** Long enough for the isolated node to campaign twice. */
const ISOLATED_TIMEOUTS = 5;
const REJOIN_TIMEOUTS = 2;
/** A leader does not transfer leadership to a node that was silent for this long. */
const SILENT_TIMEOUTS = 2;

interface Leadership {
  readonly group: GroupId;
  readonly leader: NodeId;
  readonly term: number;
}

/** An idle cluster keeps its leaders and their terms. */
export function idleCluster(scenario: Scenario): void {
  const before = leaderships(scenario);
  scenario.pass(scenario.timeouts(IDLE_TIMEOUTS));
  checkUnchanged(scenario, before, 'while idle');
}

/** An isolated follower rejoins without deposing a leader (thesis §9.6). */
export function isolatedFollower(scenario: Scenario, stream: Stream): void {
  if (scenario.world.nodes.length < 3) return;
  const all = leaderships(scenario);
  const node = stream.pick(scenario.others(all[0]!.leader));
  const unaffected = all.filter(
    ({ group, leader }) => leader !== node && scenario.hasQuorumWithout([node], group),
  );
  scenario.isolate(node);
  scenario.pass(scenario.timeouts(ISOLATED_TIMEOUTS));
  scenario.heal();
  scenario.pass(scenario.timeouts(REJOIN_TIMEOUTS));
  checkUnchanged(scenario, unaffected, `when node ${node} rejoined`);
  awaitRecovery(scenario);
}

/** An isolated leader is replaced in bounded time, and follows when it rejoins. */
export function isolatedLeader(scenario: Scenario): void {
  if (scenario.world.nodes.length < 3) return;
  const all = leaderships(scenario);
  const node = all[0]!.leader;
  const affected = all.filter(
    ({ group, leader }) => leader === node && scenario.hasQuorumWithout([node], group),
  );
  const isReplaced = ({ group, term }: Leadership): boolean =>
    scenario.leader(group) !== node && (scenario.leaderState(group)?.currentTerm ?? 0) > term;
  scenario.isolate(node);
  const message = `no node replaces the isolated leader ${node}`;
  scenario.until(() => affected.every(isReplaced), electionLimit(scenario), message);
  scenario.heal();
  awaitRecovery(scenario);
}

/** A stopping leader transfers leadership at once, even with another node gone (thesis §3.10). */
export function stoppingLeader(scenario: Scenario, parent: Stream): void {
  if (scenario.world.nodes.length < 3) return;
  const stream = parent.fork();
  const node = stream.pick(leaderships(scenario)).leader;
  const gone = stream.pick(scenario.others(node));
  const transferable = leaderships(scenario).filter(({ leader, group }) => {
    const { voters } = currentConfiguration(scenario.leaderState(group)!);
    const hasTarget = voters.some(({ id }) => id !== node && id !== gone);
    return leader === node && hasTarget && scenario.hasQuorumWithout([gone], group);
  });
  scenario.isolate(gone);
  scenario.pass(scenario.timeouts(SILENT_TIMEOUTS));
  const led = transferable.filter((it) => isCurrent(scenario, it)).map(({ group }) => group);
  const withQuorum = led.filter((group) => scenario.hasQuorumWithout([node, gone], group));
  scenario.shutDown(node);
  scenario.pass(scenario.timeouts(1));
  for (const group of led) {
    const next = scenario.leader(group);
    const message = `node ${node} stops while node ${gone} is gone: group ${group} gets no new leader`;
    scenario.check(next === null ? !withQuorum.includes(group) : next !== node, message);
  }
  scenario.heal();
  awaitRestart(scenario, node, electionLimit(scenario, EXPIRY_MS_MAX));
}

export function leaderships(scenario: Scenario): Leadership[] {
  return scenario.groups.flatMap((group) => {
    const raft = scenario.leaderState(group);
    return raft === null ? [] : { group, leader: raft.config.self.id, term: raft.currentTerm };
  });
}

const isCurrent = (scenario: Scenario, { group, leader, term }: Leadership): boolean =>
  scenario.leader(group) === leader && scenario.leaderState(group)?.currentTerm === term;

function checkUnchanged(scenario: Scenario, before: readonly Leadership[], when: string): void {
  for (const it of before) {
    const message = `group ${it.group} lost its leader of term ${it.term} ${when}`;
    scenario.check(isCurrent(scenario, it), message);
  }
}
