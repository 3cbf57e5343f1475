/** The limits on clients hold for lent connections too. */
import { REPLY } from '../../../src/core/protocol/wire.ts';
import { until } from '../harness/cluster.ts';
import { IS_SHORT, sized } from '../harness/size.ts';
import { demand } from '../harness/verdict.ts';
import { Target } from '../heavy/target.ts';
import { setReadLeases } from '../integration/read-leases.ts';
import { textOf } from './data.ts';
import { type Clusters, DIRECT_READS, type Node, turnReads } from './nodes.ts';
import { bulk, command, field, getFrame, PATIENCE_MS, shown, Wire } from './wire.ts';

const MIB = 2 ** 20;
const UNSENT = 'apex_client_unsent_bytes';
/** A native client may leave 4 MiB unread. The requests that have begun then still add theirs. */
const UNSENT_BYTES_MAX = 16 * MIB;
const SMALL_BYTES = 1000;
const UNREAD_REPLIES = 60_000;

/** A client asks for 60 MB and does not read. Then it reads all, or the node closes it. */
export async function slowReader(clusters: Clusters): Promise<string> {
  const node = await clusters.lone();
  const values = [0, 1, 2].map((salt) => textOf(salt, SMALL_BYTES));
  await node.call('MSET', ...values.flatMap((value, at) => [`slow:${at}`, value]));
  const reads = Array.from({ length: UNREAD_REPLIES }, (_, at) => getFrame(`slow:${at % 3}`));
  let unsentMax = 0;
  const untilUnsent = (what: string, isReached: (bytes: number) => boolean): Promise<void> =>
    until(what, PATIENCE_MS, async () => {
      const bytes = await node.metric(UNSENT);
      unsentMax = Math.max(unsentMax, bytes);
      demand(bytes <= UNSENT_BYTES_MAX, `${bytes} unsent bytes for one client`);
      return isReached(bytes);
    });
  const stall = async (): Promise<Wire> => {
    const wire = await Wire.open(node, 'frames');
    await node.lend(wire, reads[0]!);
    wire.socket.pause();
    const direct = await node.growth(DIRECT_READS, async () => {
      // In small parts, so that it is the full socket that ends the loan.
      for (let at = 0; at < reads.length; at += 50) {
        wire.send(reads.slice(at, at + 50).join(''));
        await other.call('PING');
      }
      await untilUnsent('the replies pile up', (bytes) => bytes >= 2 * MIB);
    });
    demand(direct > 0 && direct < reads.length / 2, `${direct} direct reads that nobody takes`);
    await node.lend(other, command('GET', 'slow:0'));
    await untilUnsent('the limit holds', () => true);
    return wire;
  };
  const other = await Wire.open(node, 'resp');
  const late = await stall();
  late.socket.resume();
  for (const [at, reply] of (await late.take(reads.length)).entries()) {
    const isRight = reply.charCodeAt(4) === REPLY.VALUE && reply.endsWith(field(values[at % 3]!));
    if (!isRight) demand(false, `reply ${at} of a slow reader is ${shown(reply)}`);
  }
  await node.lend(late, reads[0]!);
  late.close();
  if (!IS_SHORT) {
    const closed = await node.growth('apex_slow_readers_closed_total', async () => {
      const stuck = await stall();
      await untilUnsent('the node closes a client that never reads', (bytes) => bytes === 0);
      stuck.close();
    });
    demand(closed === 1, `${closed} slow readers were closed`);
  }
  other.close();
  return `${reads.length} replies in order, at most ${(unsentMax / MIB).toFixed(1)} MiB unsent`;
}

const LARGE_BYTES = [100, 4_000, 16_384, 60_000, MIB];

/** Pipelines that begin on a lent connection. Each size comes first once. */
export async function largeValues(clusters: Clusters): Promise<string> {
  const values = LARGE_BYTES.map((bytes, salt) => textOf(salt, bytes));
  const expected = values.map(bulk);
  const reads = values.map((_, at) => command('GET', `large:${at}`));
  const { cluster } = await clusters.leader();
  const target = await Target.find(cluster, 'leader');
  let bytes = 0;
  for (const node of await clusters.readers()) {
    const wire = await Wire.open(node, 'resp');
    for (const [at, value] of values.entries()) await wire.call('SET', `large:${at}`, value);
    const returned = await node.growth(turnReads('large'), async () => {
      for (const [first, size] of LARGE_BYTES.entries()) {
        await node.lend(wire, reads[0]!);
        const repeats = Math.min(2000, Math.ceil((sized(8, 32, 128) * MIB) / size));
        const order = [...Array<number>(repeats).fill(first), 0, 1, 2, 3];
        const replies = await wire.ask(order.map((at) => reads[at]!));
        const wrong = replies.findIndex((reply, at) => reply !== expected[order[at]!]);
        demand(wrong < 0, `${node.name}: reply ${wrong} is ${shown(replies[wrong])}`);
        bytes += repeats * size;
      }
    });
    demand(returned > 0, `${node.name} left no large value to the core`);
    wire.close();
  }
  await target.settle();
  return `${Math.round(bytes / MIB)} MiB of replies in order, no election`;
}

const FLOODERS = 8;
/** The reader holds this many while they wait. A pipeline without an end would go to the core. */
const DEPTH = 500;
const FLOOD = Buffer.from(command('MGET', ...Array(10).fill('flooded')).repeat(DEPTH), 'latin1');
const FLOOD_REPLY_BYTES = DEPTH * `*10\r\n${bulk('a value').repeat(10)}`.length;
const FLOOD_READS_MIN = 10_000;
const WRITES_MIN = 20;

/** Clients send reads as fast as a node takes them, beside one that writes and reads back. */
export async function flood(clusters: Clusters): Promise<string> {
  const [, leader, follower] = await clusters.readers();
  const target = await Target.find(leader.cluster, 'leader');
  const floodMs = sized(1200, 4000, 10_000);
  const figures = [await floodNode(follower, floodMs), await floodNode(leader, floodMs)];
  await setReadLeases(leader.cluster, true);
  figures.push(`${await floodNode(leader, floodMs)} with a lease`);
  await setReadLeases(leader.cluster, false);
  await target.settle();
  return `no election; ${figures.join('; ')}`;
}

async function floodNode(node: Node, floodMs: number): Promise<string> {
  const writer = await Wire.open(node, 'resp');
  await writer.call('SET', 'flooded', 'a value');
  const flooders: Wire[] = [];
  for (let n = 0; n < FLOODERS; n++) {
    flooders.push(await Wire.open(node, 'resp'));
    await node.lend(flooders[n]!, command('GET', 'flooded'));
  }
  const before = await node.metric(DIRECT_READS);
  for (const wire of flooders) pour(wire);
  const end = performance.now() + floodMs;
  let writes = 0;
  let direct = 0;
  await until(`a flood of direct reads at ${node.name}`, PATIENCE_MS, async () => {
    for (let n = 0; n < WRITES_MIN; n++) {
      await writer.call('SET', 'written', `${++writes}`);
      const reply = await writer.call('GET', 'written');
      demand(
        reply === bulk(`${writes}`),
        `${node.name} reads ${shown(reply)} after write ${writes}`,
      );
    }
    direct = (await node.metric(DIRECT_READS)) - before;
    return performance.now() >= end && direct >= FLOOD_READS_MIN;
  });
  for (const wire of [writer, ...flooders]) wire.close();
  return `${writes} writes beside ${direct} direct reads at ${node.name}`;
}

/** It only counts bytes. Parsing the replies would make this process the limit. */
function pour({ socket }: Wire): void {
  let dueBytes = 0;
  const send = (): void => {
    dueBytes = FLOOD_REPLY_BYTES;
    socket.write(FLOOD);
  };
  socket.removeAllListeners('data').on('data', ({ length }: Buffer) => {
    dueBytes -= length;
    if (dueBytes <= 0) send();
  });
  send();
}
