/** The helpers of a cluster confirm reads among themselves, over TLS, and never a stale one. */
import { until } from '../harness/cluster.ts';
import { IS_SHORT } from '../harness/size.ts';
import { demand } from '../harness/verdict.ts';
import { type Clusters, DIRECT_READS, Node } from './nodes.ts';
import { bulk, command, PATIENCE_MS, shown, Wire } from './wire.ts';

const CONFIRMED = 'apex_helper_confirmed_reads_total';
const TICKETS = 'apex_ticket_reads_total';
const TURNS = 'apex_turns_total';
const KEY = 'confirmed';
const GET = command('GET', KEY);
/** Only the core can run this read. */
const GETRANGE = command('GETRANGE', KEY, '0', '-1');
const READS = 50;
const WRITES = 10;

const nodesOf = ({ cluster, id }: Node): Node[] =>
  [id, ...cluster.others(id)].map((other) => new Node(`node ${other}`, cluster, other));

/**
 * Sends reads one by one until a whole series needs no ticket. A busy machine can make a round fail.
 * Returns the most turns that any node has run during that series, for its timers and heartbeats.
 * With tickets, each read would cost a turn at two nodes. The turn that runs a GETRANGE does not count.
 */
async function readWithoutCores(
  node: Node,
  wire: Wire,
  value: string,
  read = GET,
): Promise<number> {
  const turnReads = read === GET ? 0 : READS;
  const look = () => Promise.all(nodesOf(node).map((it) => it.samples()));
  let turns = 0;
  let figures = 'none';
  await until(`${node.name} reads without turns and tickets`, PATIENCE_MS, async () => {
    const before = await look();
    for (let n = 0; n < READS; n++) await expectValue(node, wire, value, read);
    const after = await look();
    const growth = (series: string, at = 0) => after[at]!.get(series)! - before[at]!.get(series)!;
    turns = Math.max(...after.map((_, at) => growth(TURNS, at) - (at === 0 ? turnReads : 0)));
    figures = `${growth(CONFIRMED)} confirmed, ${growth(TICKETS)} tickets, ${turns} turns`;
    const areConfirmed = growth(DIRECT_READS) === READS - turnReads && growth(CONFIRMED) === READS;
    return areConfirmed && growth(TICKETS) === 0 && turns < READS;
  }).catch((error: Error) => {
    error.message += `; last series: ${figures}`;
    throw error;
  });
  return turns;
}

async function expectValue(node: Node, wire: Wire, value: string, read: string): Promise<void> {
  const reply = await wire.one(read);
  demand(reply === bulk(value), `${node.name} reads ${shown(reply)} instead of ${value}`);
}

export async function rounds(clusters: Clusters): Promise<string> {
  const figures: string[] = [];
  for (const leader of [
    await clusters.leader(),
    ...(IS_SHORT ? [] : [await clusters.leaderOfFive()]),
  ]) {
    const nodes = nodesOf(leader);
    const writer = await Wire.open(leader, 'resp');
    for (const node of [leader, nodes[1]!]) {
      const wire = await Wire.open(node, 'resp');
      await writer.call('SET', KEY, 'first');
      const turns = await readWithoutCores(node, wire, 'first');
      await readWithoutCores(node, wire, 'first', GETRANGE);
      for (let n = 0; n < WRITES; n++) {
        await writer.call('SET', KEY, `${n}`);
        await expectValue(node, wire, `${n}`, n % 2 === 0 ? GET : GETRANGE);
      }
      figures.push(
        `${turns} at ${node === leader ? 'the leader' : 'a follower'} of ${nodes.length}`,
      );
      wire.close();
    }
    writer.close();
  }
  return `no ticket for ${READS} reads; turns of the busiest node: ${figures.join(', ')}`;
}

/** The reads wait in the old leader's socket, so its helper meets them before its core can step down. */
export async function pausedLeader(clusters: Clusters): Promise<string> {
  const leader = await clusters.leader();
  const other = nodesOf(leader)[1]!;
  const wire = await Wire.open(leader, 'resp');
  await leader.call('SET', KEY, 'old');
  await readWithoutCores(leader, wire, 'old');
  await readWithoutCores(leader, wire, 'old', GETRANGE);
  // This test causes an election, which must not excuse a failure.
  clusters.forgetElections();
  process.kill(leader.pid, 'SIGSTOP');
  try {
    await until('a new leader takes a write', PATIENCE_MS, () =>
      other.call('SET', KEY, 'new').then(Boolean, () => false),
    );
    await new Promise((resolve) => wire.socket.write((GET + GETRANGE).repeat(READS / 2), resolve));
  } finally {
    process.kill(leader.pid, 'SIGCONT');
  }
  const values = (await wire.take(READS)).filter((reply) => !reply.startsWith('-'));
  const wrong = values.find((reply) => reply !== bulk('new'));
  demand(wrong === undefined, `the paused leader reads ${shown(wrong)}`);
  await leader.cluster.untilReady();
  await readWithoutCores(leader, wire, 'new');
  wire.close();
  return `${values.length} of ${READS} reads got the new value, and none the old one`;
}
