/**
 * Bad input and overload for the leader of three nodes, while a normal client keeps using it. After
 * each storm all nodes must be ready. The leader must serve as before, release its descriptors and
 * stay within its memory bound.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import type { ClusterOptions, Fixture } from '../harness/fixture.ts';
import { connect, putView } from '../harness/lone-node.ts';
import { chooseSeed } from '../harness/size.ts';
import { CheckFailed, demand } from '../harness/verdict.ts';
import { Bytes } from './bytes.ts';
import { askAndSleep, crowd } from './crowds.ts';
import { descriptors, descriptorsMax, residentBytes } from './figures.ts';
import {
  clientProtocol,
  gossipProtocol,
  healthOf,
  PER_CONNECTION,
  peerProtocol,
  sendDatagrams,
  sendFrames,
} from './frames.ts';
import { sendFailingSwaps } from './greedy.ts';
import { type Probed, Prober } from './prober.ts';

const PROTOCOLS = { client: clientProtocol, peer: peerProtocol, gossip: gossipProtocol };
const FRAMES = { random: 1_000_000, changed: 100_000 };
const IDLE = 9_990;
const SLOW_READERS = 100;
const GREEDY_SWAPS = 1_500;
const GREEDY_ATTEMPTS = 5;
const LARGE_VALUE_BYTES = 256 * 1024;
const CALM_MS = 1_500;
const SETTLE_MS = 20_000;
/** Segments and peer links open and close descriptors too. */
const DESCRIPTORS_SLACK = 16;
const MIB = 1024 * 1024;
/** 1 GiB of unsent bytes, 256 MiB for one turn's replies, and the rest for the node itself. */
const RESIDENT_MAX_BYTES = 2_560 * MIB;

export interface Stormed {
  readonly cluster: Cluster;
  readonly leader: number;
  readonly port: number;
  readonly prober: Prober;
  readonly seed: number;
  /** The normal client's figures in the latest calm. */
  calm: Probed;
}

export async function bootStormed(
  fixture: Fixture,
  options: ClusterOptions = {},
): Promise<Stormed> {
  const cluster = await fixture.cluster(options);
  const leader = await cluster.untilLeader();
  const prober = await Prober.start(cluster.address(leader));
  fixture.defer(() => prober.stop());
  const { port } = cluster.member(leader);
  return { cluster, leader, port, prober, seed: chooseSeed(), calm: await probeCalm(prober) };
}

/** Returns what it has sent. */
type Storm = (stormed: Stormed) => Promise<string>;

/** The shares of the whole numbers of frames, and of the other storms' clients and requests. */
export function stormsOf(scale: { frames: number; others: number }): Map<string, Storm> {
  const storms = new Map<string, Storm>();
  for (const listener of ['client', 'peer', 'gossip'] as const) {
    for (const kind of ['random', 'changed'] as const) {
      const count = Math.round(FRAMES[kind] * scale.frames);
      storms.set(`${listener}-${kind}`, (stormed) => frames(stormed, listener, kind, count));
    }
  }
  const scaled = (whole: number): number => Math.max(1, Math.round(whole * scale.others));
  storms.set('idle-connections', ({ port }) => idle(port, scaled(IDLE)));
  storms.set('slow-readers', ({ port }) => slowReaders(port, scaled(SLOW_READERS)));
  storms.set('greedy-swaps', ({ port }) => greedySwaps(port, scaled(GREEDY_SWAPS)));
  return storms;
}

async function frames(
  { cluster, leader, port, seed }: Stormed,
  listener: keyof typeof PROTOCOLS,
  kind: keyof typeof FRAMES,
  count: number,
): Promise<string> {
  const other = await healthOf(cluster, cluster.others(leader)[0]!);
  const bytes = new Bytes(seed);
  const protocol = PROTOCOLS[listener](bytes, other, await healthOf(cluster, leader));
  const next = kind === 'random' ? protocol.random : () => bytes.mutated(protocol.good());
  const thrown = { next, count, perConnection: PER_CONNECTION[kind] };
  if (listener !== 'gossip') {
    return `${count} frames, ${await sendFrames(port, protocol, thrown)} connections`;
  }
  await sendDatagrams(port, thrown);
  return `${count} datagrams`;
}

async function idle(port: number, wanted: number): Promise<string> {
  const capacity = descriptorsMax() - 200;
  const count = Math.min(wanted, capacity);
  const sockets = await crowd(port, count);
  await sleep(CALM_MS);
  const open = sockets.filter(({ destroyed }) => !destroyed);
  demand(open.length === count, `of ${count} connections ${open.length} are open`);
  for (const socket of sockets) socket.destroy();
  return count < wanted ? `${count} of ${wanted}, limited by file descriptors` : `${count}`;
}

async function slowReaders(port: number, count: number): Promise<string> {
  const key = await largeValue(port, LARGE_VALUE_BYTES);
  const sockets = await crowd(port, count);
  for (const socket of sockets) askAndSleep(socket, key);
  await sleep(2 * CALM_MS);
  for (const socket of sockets) socket.destroy();
  return `${count}, with 64 reads of 256 KiB each`;
}

async function greedySwaps(port: number, count: number): Promise<string> {
  const key = await largeValue(port, VALUE_BYTES_MAX);
  for (let attempt = 1; attempt <= GREEDY_ATTEMPTS; attempt++) {
    const { answered, refused, isLeaderLost } = await sendFailingSwaps(port, key, count);
    if (answered > 0) return `${count} on an 8 MiB value; ${answered} answered, ${refused} refused`;
    // A leader that stepped down may have answered none. Retry only in that case.
    if (!isLeaderLost) break;
    await sleep(CALM_MS);
  }
  throw new CheckFailed('no swap returned the current value');
}

/** Writes a large value and returns its key. */
async function largeValue(port: number, bytes: number): Promise<Uint8Array> {
  const key = new TextEncoder().encode('large');
  const writer = await connect(port);
  const answer = await writer.request(putView({ key, value: new Uint8Array(bytes).fill(0x2e) }));
  demand(answer.kind === 'result', `writing the large value failed: ${answer.kind}`);
  writer.close();
  return key;
}

async function probeCalm(prober: Prober): Promise<Probed> {
  prober.take();
  await sleep(CALM_MS);
  return prober.take();
}

/** Measures during and after a storm, then checks that the node recovered. */
export async function runStorm(stormed: Stormed, storm: Storm): Promise<string> {
  const { cluster, leader, prober, calm: before } = stormed;
  const { pid } = cluster.member(leader).process!;
  const held = descriptors(pid);
  let resident = 0;
  const watch = setInterval(() => {
    resident = Math.max(resident, residentBytes(pid));
  }, 20);
  const since = performance.now();
  const thrown = await storm(stormed).finally(() => clearInterval(watch));
  const seconds = (performance.now() - since) / 1_000;
  resident = Math.max(resident, residentBytes(pid));
  const during = prober.take();
  await until(`node ${leader} releases its descriptors`, SETTLE_MS, async () => {
    return descriptors(pid) <= held + DESCRIPTORS_SLACK;
  });
  await cluster.untilReady();
  const after = await probeCalm(prober);
  demand(after.answered > 0 && after.failed === 0, 'the client is not served as before');
  demand(resident <= RESIDENT_MAX_BYTES, `the leader took ${resident} bytes of memory`);
  stormed.calm = after;
  const p99 = ({ get, put }: Probed): string => `${get[1].toFixed(1)}/${put[1].toFixed(1)}`;
  const failed = during.failed === 0 ? '' : `, ${during.failed} refused`;
  return (
    `${thrown}; ${seconds.toFixed(1)} s, at most ${Math.round(resident / MIB)} MiB; ` +
    `p99 of GET/PUT in ms ${p99(before)}, ${p99(during)}${failed}, ${p99(after)}`
  );
}
