/** The episodes in which a node, a disk, a link or a clock fails. */
import type { NodeId } from '../../src/base/units.ts';
import { newPeerFrameView } from '../../src/core/protocol/peer-frame.ts';
import { CONFIRM_TYPE, decodeConfirmFrame } from '../../src/node/direct/frames.ts';
import { messagesIn } from '../check/online/frames.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import { visit } from './borrowers.ts';
import { type Stage, setNarrowUser } from './stage.ts';

const view = newPeerFrameView();

/** The others elect a new leader and write, while the reader of the old one may go on. */
export function depose({ scenario, stream, leader }: Stage): void {
  const others = stream.shuffle(scenario.others(leader));
  if (others.length === 0) return;
  const minority = [leader, ...others.slice(0, others.length > 2 ? stream.below(2) : 0)];
  const how = stream.pick(['stall', 'stall', 'cut', 'both']);
  if (how !== 'cut') for (const node of minority) scenario.stall(node);
  if (how !== 'stall') {
    scenario.world.net.partition([minority, others.filter((node) => !minority.includes(node))]);
  }
  scenario.wait(() => scenario.leader() !== leader, { ms: scenario.timeouts(3), stepUs: 5_000 });
  scenario.pass(stream.between(20, 150));
  scenario.heal();
  for (const node of minority) scenario.resume(node);
}

/**
 * The reader confirms reads while the leader's core is stalled. The core wakes in a later term that has
 * no leader, so they wait until it has won the next one.
 */
export function reelect({ scenario, stream, leader }: Stage): void {
  const others = scenario.others(leader);
  if (others.length === 0) return;
  const termOf = (node: NodeId) => scenario.replica(node)?.raft.currentTerm ?? 0;
  const term = termOf(leader);
  const lost = ['vote-reply'];
  const loss = scenario.world.net.drop(
    ({ target, bytes }) =>
      target !== leader &&
      [...messagesIn(view, bytes)].some(({ message }) => lost.includes(message.type)),
  );
  visit(scenario, stream, leader, 100);
  scenario.pass(50);
  scenario.stall(leader);
  const limit = { ms: scenario.timeouts(3), stepUs: 5_000 };
  scenario.wait(() => others.some((node) => termOf(node) > term), limit);
  lost.push('pre-vote-reply');
  scenario.pass(5);
  scenario.resume(leader);
  scenario.wait(() => termOf(leader) > term && scenario.leader() !== null, limit);
  scenario.world.net.release(loss);
}

export function pause({ scenario, stream, victim }: Stage): void {
  scenario[stream.pick(['stall', 'pause', 'suspend'] as const)](victim);
  scenario.pass(stream.pick([30, 100, 600]));
  scenario.resume(victim);
}

/**
 * A node's table lags behind steady writes, and reads and writes pass between its questions and
 * their answers. Without the readers' frames, it needs tickets.
 */
export function lag({ scenario, stream, victim }: Stage): void {
  const { net } = scenario.world;
  const usesTickets = stream.permille(500);
  const loss = net.drop(({ bytes }) => usesTickets && decodeConfirmFrame(bytes) !== null);
  const isAnswerHeld = stream.permille(usesTickets ? 300 : 700);
  withSlowDisk(scenario, victim, stream.between(8, 25), () => {
    visit(scenario, stream, victim, 150);
    for (let step = 0; step < 15; step++) {
      const rule = net.hold(
        ({ target, bytes }) =>
          isAnswerHeld && target === victim && (usesTickets || decodeConfirmFrame(bytes) !== null),
      );
      scenario.appendEntry('unused');
      scenario.pass(10);
      net.release(rule);
    }
  });
  net.release(loss);
}

function withSlowDisk(scenario: Scenario, node: NodeId, syncMs: number, act: () => void): void {
  const { knobs } = scenario.world.disk(node).options;
  const { syncLatency } = knobs;
  knobs.syncLatency = { min: 1_000 * syncMs, spread: 0, max: 1_000 * syncMs };
  act();
  knobs.syncLatency = syncLatency;
}

/** All disks stall, so writes end as UNCERTAIN and commit later. */
export function timeOut({ scenario, stream, leader }: Stage): void {
  const timeoutAt = (node: NodeId) => scenario.cluster.ownKnobs.get(node)!.requestTimeoutMs!;
  const ms = timeoutAt(leader) + 200;
  const patient = scenario.others(leader).find((node) => timeoutAt(node) > timeoutAt(leader));
  visit(scenario, stream, patient ?? leader, ms + 100);
  scenario.pass(30);
  for (const node of scenario.world.nodes) scenario.stallDisk(node, ms);
  scenario.pass(ms + 70);
}

/**
 * The node starts from a snapshot that lacks some writes, and perhaps a change of users. The second
 * time, its reader numbers its rounds as it did in the same term before.
 */
export function restart({ scenario, stream, leader, victim }: Stage): void {
  for (let times = 2; times > 0; times--) {
    scenario.snapshot(victim);
    scenario.pass(stream.between(1, 60));
    if (stream.permille(500)) setNarrowUser(scenario, leader, '+get');
    scenario.kill(victim);
    scenario.pass(stream.between(1, 30));
    scenario.start(victim);
    withSlowDisk(scenario, victim, stream.pick([1, 10, 30]), () => {
      visit(scenario, stream, victim, 200);
      scenario.pass(200);
    });
  }
}

/** When a reader asks, the network repeats the answer to that round's number in an earlier boot. */
export function repeatOldAnswers({ world }: Scenario): void {
  const answers = new Map<string, { readonly boot: number; readonly bytes: Uint8Array }>();
  world.net.hold(({ source, target, bytes }) => {
    const message = decodeConfirmFrame(bytes);
    if (message === null) return false;
    const isAnswer = message.type === CONFIRM_TYPE.ANSWER;
    const [asker, peer] = isAnswer ? [target, source] : [source, target];
    const name = `${asker} ${peer} ${message.term} ${message.round}`;
    const boot = world.process(asker).incarnation();
    const old = answers.get(name);
    if (isAnswer) answers.set(name, old ?? { boot, bytes: bytes.slice() });
    else if (old !== undefined && old.boot !== boot) {
      world.faults.count('old-answer', asker);
      world.net.peers.send('frame', peer, asker, old.bytes);
    }
    return false;
  });
}

/** A follower misses entries for so short a time that its loans last, and gets a snapshot. */
export function catchUp({ scenario, stream, leader, follower }: Stage): void {
  const { net } = scenario.world;
  const loss = net.drop(({ target, bytes }) => target === follower && !decodeConfirmFrame(bytes));
  scenario.appendEntry('unused');
  scenario.pass(10);
  scenario.snapshot(leader);
  scenario.pass(stream.between(15, 50));
  net.release(loss);
  scenario.pass(100);
}

/**
 * The reader does not notice the smallest step. After the longest, a node must assume that it was
 * suspended, and a follower whose table lags treats its users as stale until it has caught up.
 */
export function stepClocks({ scenario, stream, victim, follower }: Stage): void {
  const { world } = scenario;
  withSlowDisk(scenario, follower, 25, () => {
    for (const byMs of stream.shuffle([4, 300, -300, 3_000, 3_000])) {
      scenario.appendEntry('unused');
      scenario.pass(15);
      const nodes = stream.permille(800) ? world.nodes : [victim];
      for (const node of nodes) world.clock(node).step(byMs);
    }
  });
}

/** Every node gets another hash chain, so no state has a majority. */
export function tie({ scenario }: Stage): void {
  const { cluster, world, knobs } = scenario;
  for (const node of world.nodes.slice(1)) {
    const { store } = scenario.replica(node)!;
    cluster.corrupted.add(node);
    store.chainLow = (store.chainLow ^ node) >>> 0;
  }
  scenario.appendEntry('unused');
  scenario.pass(3 * knobs.hashMs);
}
