/** Disks that stall while their nodes still send and answer heartbeats. */

import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';
import { ACTION_INTERVAL_MS, awaitRepair } from './recovery.ts';

const KEY = 'stuck';
const LOG_SEGMENTS_MIN = 16;
const ARRIVAL_MS = 20;
const STALL_TIMEOUTS = 12;
const ANSWER_TIMEOUTS = 3;

/** A leader whose disk stalls is replaced. */
export function stalledLeaderDisk(scenario: Scenario, stream: Stream): void {
  const { logDiskBytesMax, segmentBytes } = scenario.knobs;
  const group = stream.pick(scenario.groups);
  const node = scenario.leader(group);
  // Followers with full logs wait for the leader to confirm their state, and the stall delays that.
  if (logDiskBytesMax < LOG_SEGMENTS_MIN * segmentBytes) return;
  if (node === null || !scenario.hasQuorumWithout([node], group)) return;
  const stall = (): void => {
    scenario.stallDisk(node, 2 * ACTION_INTERVAL_MS);
    scenario.appendEntry('trial', group);
  };
  const message = `node ${node} keeps leading with a stalled disk`;
  awaitRepair(scenario, () => scenario.leader(group) !== node, stall, message);
}

/**
 * All followers' disks stall, so a write cannot commit, and a read of the same turn times out. The
 * leader serves that client's next read like any other client's.
 */
export function stalledFollowerDisks(scenario: Scenario, stream: Stream): void {
  const leader = scenario.leader(scenario.groupOf(KEY));
  // It takes seconds, so half of the runs skip it.
  if (!stream.permille(500) || scenario.world.nodes.length < 3 || leader === null) return;
  const { requestTimeoutMs } = scenario.knobs;
  const writer = scenario.connect(leader, KEY);
  const reader = scenario.connect(leader, KEY);
  const fresh = scenario.connect(leader, KEY);
  const clients = [writer, reader, fresh];
  scenario.wait(() => clients.every(({ isConnected }) => isConnected), { ms: 5_000 });
  const stallMs = requestTimeoutMs + scenario.timeouts(STALL_TIMEOUTS);
  const stallEndUs = scenario.nowUs() + stallMs * 1_000;
  for (const node of scenario.others(leader)) scenario.stallDisk(node, stallMs);
  scenario.pause(leader);
  writer.put(KEY, 'x');
  reader.get(KEY);
  scenario.pass(ARRIVAL_MS);
  scenario.resume(leader);
  const late = { ms: requestTimeoutMs + scenario.timeouts(2), stepUs: 10_000 };
  scenario.wait(() => reader.reply !== null, late);
  const hasTimedOut = reader.reply?.code === 'UNAVAILABLE';
  for (const client of [reader, fresh]) if (!client.isClosed) client.get(KEY);
  const soon = { ms: scenario.timeouts(ANSWER_TIMEOUTS), stepUs: 10_000 };
  scenario.wait(() => reader.reply !== null && fresh.reply !== null, soon);
  const waitsAlone = fresh.reply?.code === null && reader.reply === null && !reader.isClosed;
  const leftMs = Math.max(0, stallEndUs - scenario.nowUs()) / 1_000;
  const message = `node ${leader} makes a read wait for an entry that has timed out`;
  scenario.check(!(hasTimedOut && waitsAlone && leftMs > 0), message);
  for (const client of clients) client.close();
  scenario.pass(leftMs);
}
