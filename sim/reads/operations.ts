/** The episodes in which an operator or a client changes what a node may leave to its reader. */
import { allMembers } from '../../src/core/members.ts';
import { currentConfiguration } from '../../src/core/raft/state.ts';
import { hasAllStores } from '../run/membership.ts';
import { awaitRestart, electionLimit } from '../scenarios/final/recovery.ts';
import { pipeline } from './detours.ts';
import { connect, type Stage, send, setNarrowUser } from './stage.ts';

export function stop({ scenario, victim }: Stage): void {
  scenario.shutDown(victim);
  scenario.pass(50);
  awaitRestart(scenario, victim, electionLimit(scenario));
}

/** A third node may miss the election, and learn of the new term from its leader. */
export function transfer({ scenario, stream, leader, follower }: Stage): void {
  const { net } = scenario.world;
  const third = scenario.others(leader).find((node) => node !== follower);
  const loss = net.drop(({ target }) => target === third);
  if (stream.permille(400)) net.release(loss);
  scenario.transfer(leader, follower);
  scenario.wait(() => scenario.leader() === follower, { ms: 100 });
  net.release(loss);
}

const ATTEMPTS_MAX = 50;

/** Makes some members learners, perhaps the leader or all but one, and then voters again. */
export function changeVoters({ scenario, stream }: Stage): void {
  const { length } = scenario.world.nodes;
  const awaitRest = (): void =>
    scenario.until(
      () => hasAllStores(scenario.cluster),
      electionLimit(scenario),
      'the voters do not settle',
    );
  const voters = (): number => currentConfiguration(scenario.leaderState()!).voters.length;
  const change = (count: number): void => {
    const raft = scenario.leaderState()!;
    const members = stream.shuffle(allMembers(currentConfiguration(raft)));
    scenario.reconfigure(raft.config.self.id, members.slice(0, count), members.slice(count));
    scenario.pass(stream.between(50, 150));
    awaitRest();
  };
  awaitRest();
  change(stream.between(1, length));
  // A leader refuses a change while the last one is not committed.
  for (let attempt = 1; voters() < length; attempt++) {
    scenario.check(attempt <= ATTEMPTS_MAX, 'the learners do not become voters again');
    change(length);
  }
}

/** This many values fill two slab pages. */
const THIN_KEYS = 32;
const THIN_VALUE = 'v'.repeat(4_200);
/** Each size takes a page and leaves it nearly empty, so that compaction is worthwhile. */
const ODD_SIZES = [100, 500, 900, 1_300, 2_700];

/** A flush frees most of two pages, and the store moves the other values between two entries. */
export function compact({ scenario, leader }: Stage): void {
  const lines = ODD_SIZES.map((bytes) => `SET odd${bytes} ${THIN_VALUE.slice(0, bytes)}`);
  for (let n = 0; n < THIN_KEYS; n++) {
    lines.push(`SELECT ${n % 5 === 0 ? 2 : 3}`, `SET thin${n} ${THIN_VALUE}`);
  }
  const writer = connect(scenario, leader, ...lines);
  for (const database of [3, 2]) {
    scenario.pass(80);
    writer.send(pipeline(`SELECT ${database}`, 'FLUSHDB'));
  }
  scenario.pass(20);
  writer.close(false);
}

/**
 * MONITOR or the slow log keeps all reads in the core for a while. A client reads once meanwhile,
 * and is idle through a change of users.
 */
export function monitor({ scenario, stream, leader, victim }: Stage): void {
  const logSlowerThan = (micros: number) => `CONFIG SET slowlog-log-slower-than ${micros}`;
  const start = stream.pick(['MONITOR', logSlowerThan(stream.pick([0, 999]))]);
  const observer = connect(scenario, victim, start);
  scenario.pass(20);
  const idle = connect(scenario, victim, 'GET plain');
  scenario.pass(20);
  setNarrowUser(scenario, leader, stream.pick(['+mget', '+exists +get +hgetall']));
  observer.close(false);
  send(scenario, victim, logSlowerThan(10_000));
  idle.close(false);
}

/** The write is held, and has no request. The read before it gets its reply. */
export function pauseClients({ scenario, victim }: Stage): void {
  const writer = connect(scenario, victim, 'GET plain');
  send(scenario, victim, 'CLIENT PAUSE 100 WRITE', 20);
  writer.send(pipeline('GET plain', 'SET plain v'));
  scenario.pass(30);
  send(scenario, victim, 'CLIENT PAUSE 50 ALL', 50);
  writer.close(false);
}

/** The read is refused, and its connection must not be lent afterwards. */
export function restore({ scenario, leader, victim }: Stage): void {
  send(scenario, leader, 'BACKUP BEGIN 0 attempt 100');
  send(scenario, victim, 'GET plain');
  send(scenario, leader, 'BACKUP END 0 attempt');
}

export function removeMember({ scenario, leader, victim }: Stage): void {
  send(scenario, leader, `MEMBER REMOVE ${victim}`, 300);
}
