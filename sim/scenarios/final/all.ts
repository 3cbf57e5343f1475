/**
 * The scenarios that end some seeded runs. They test a healed cluster, one fault at a time, on a
 * fast and steady network. Each starts from the state that the previous ones left.
 */

import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';
import { damagedFrames } from './damaged-frames.ts';
import {
  damagedFollowerSnapshot,
  damagedLeaderSnapshot,
  damagedNewSnapshot,
} from './damaged-snapshots.ts';
import { fullDisks, lowDiskSpace } from './disk-space.ts';
import { durabilityChange } from './durability-change.ts';
import { flushDuringSnapshot } from './flush-during-snapshot.ts';
import { lostForwardedRequests, requestsAtEveryNode } from './forwarding.ts';
import { gossip } from './gossip.ts';
import { gracefulStop } from './graceful-stop.ts';
import { greedyClient } from './greedy-client.ts';
import { invalidCommands } from './invalid-commands.ts';
import { invalidMembership } from './invalid-membership.ts';
import { largeTerms } from './large-terms.ts';
import { idleCluster, isolatedFollower, isolatedLeader, stoppingLeader } from './leadership.ts';
import { lostFrames } from './lost-frames.ts';
import { lostLog } from './lost-log.ts';
import { memoryCompaction } from './memory-compaction.ts';
import { missedEntry } from './missed-entry.ts';
import { monotonicReads } from './monotonic-reads.ts';
import { partialRequests } from './partial-requests.ts';
import { pausedLeader } from './paused-leader.ts';
import { promoteLearners } from './promote-learners.ts';
import { awaitRecovery } from './recovery.ts';
import { reelectedLeader } from './reelected-leader.ts';
import { remountedDisk } from './remounted-disk.ts';
import { sequentialRequests } from './sequential-requests.ts';
import { staleReadAge } from './stale-read-age.ts';
import { stalledFollowerDisks, stalledLeaderDisk } from './stalled-disks.ts';
import { divergedState } from './state-divergence.ts';
import { storeReplacement } from './store-replacement.ts';
import { transactionsWithFlush } from './transactions.ts';

type Step = (scenario: Scenario, stream: Stream) => void;

/**
 * Each row names a random stream and the steps that draw from it. The cluster must converge after
 * every row. Add new rows at the end and keep the names, so that seeds keep their runs.
 */
const SCENARIOS: readonly (readonly [stream: string, ...steps: Step[]])[] = [
  ['drill', drainNetwork],
  [
    'drill',
    idleCluster,
    requestsAtEveryNode,
    isolatedFollower,
    isolatedLeader,
    divergedState,
    fullDisks,
    stalledLeaderDisk,
    flushDuringSnapshot,
  ],
  ['drill', drainNetwork, lostForwardedRequests],
  ['drill', stoppingLeader],
  ['seating', promoteLearners],
  ['thinning', memoryCompaction],
  ['losses', lostFrames],
  ['acquaintance', gossip],
  ['loosening', durabilityChange],
  ['own-rotting', damagedFollowerSnapshot],
  ['rotting', damagedLeaderSnapshot],
  ['alone', sequentialRequests],
  ['ages', staleReadAge],
  ['shortage', lowDiskSpace],
  ['succession', storeReplacement],
  ['lost-end', lostLog],
  ['astray', damagedNewSnapshot],
  ['greed', greedyClient],
  ['nonsense', invalidCommands],
  ['remounting', remountedDisk],
  ['garbling', damagedFrames],
  ['crowding', partialRequests],
  ['company', monotonicReads],
  ['misleading', invalidMembership],
  ['dozing', pausedLeader],
  ['parting', gracefulStop],
  ['tailing', reelectedLeader],
  ['sticking', stalledFollowerDisks],
  ['ageing', largeTerms],
  ['final-transactions', transactionsWithFlush],
  ['missed-entry', missedEntry],
];

/** The share of runs with final scenarios. They take many seconds in which clients are idle. */
const RUN_PERMILLE = 400;

/** Call it on a cluster that has converged. Unless `isCertain`, it runs them only by chance. */
export function runFinalScenarios(scenario: Scenario, isCertain: boolean): void {
  const { world } = scenario;
  const shared = world.streams.stream('drill');
  if (!shared.permille(RUN_PERMILLE) && !isCertain) return;
  world.steady();
  for (const [name, ...steps] of SCENARIOS) {
    const stream = name === 'drill' ? shared : world.streams.stream(name);
    for (const step of steps) step(scenario, stream);
    awaitRecovery(scenario);
  }
}

/** Lets slow messages arrive, and restarted nodes learn their leaders. */
function drainNetwork(scenario: Scenario): void {
  scenario.pass(1_000);
}
