/**
 * A node recovers from two losses that bit rot in old sectors never causes:
 *
 * 1. All log files are gone, but the identity and the snapshots remain. A node that started as if
 *    it had never written would forget its vote.
 * 2. The last synced flush is damaged while the next one is being written. Only the header of the
 *    next one reached the disk, and nothing else tells this from a torn tail. The node starts twice
 *    before a peer can help.
 */

import { loseLastFlush, loseLog } from '../../faults/log-damage.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';
import { SNAPSHOTS_SENT } from './recovery.ts';

const DETECTED = { ms: 5_000, stepUs: 2_000 };

export function lostLog(scenario: Scenario, stream: Stream): void {
  const { cluster, world } = scenario;
  const node = stream.pick(world.nodes);
  const losesAll = stream.permille(500);
  const log = cluster.node(node)?.state.wal ?? null;
  if (log === null) return;
  const { durableEnd } = log;
  scenario.appendEntry('end');
  const endsWithEntry = (): boolean =>
    log.isLastFlushUncovered && log.flushes.length === 0 && log.durableEnd !== durableEnd;
  if (!scenario.wait(endsWithEntry, { ms: 2_000 })) return;
  const claim = cluster.atlas.claim(node);
  if (claim === 0 || !cluster.atlas.open(claim, log.durableEnd)) return;
  scenario.powerOff(node);
  const disk = world.disk(node);
  const isLost = losesAll ? loseLog(disk) : loseLastFlush(disk, log, stream);
  if (!isLost) cluster.atlas.release(claim);
  if (isLost && !losesAll) {
    scenario.isolate(node);
    scenario.start(node);
    scenario.wait(() => cluster.node(node)?.state.phase === 'repairing', DETECTED);
    scenario.powerOff(node);
    scenario.heal();
  }
  scenario.start(node);
  scenario.converge(SNAPSHOTS_SENT, `node ${node} does not recover from losing the end of its log`);
}
