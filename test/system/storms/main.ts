/**
 * `npm run storms`: sends bad input and overload to a real cluster that it starts.
 *
 *   --scale S    fraction of the full size: 10⁶ random and 10⁵ mutated frames per listener, 10,000
 *                idle connections, 100 slow readers, 1,500 swaps of an 8 MiB value. Default: 0.01
 *   --seed N     seeds the frames
 *   --sanitized  build the native helper with ASan and UBSan (sanitizer.ts); fail on any memory
 *                error or leak
 *   --json       print the figures as one JSON object at the end
 *
 * Storms target the leader while a normal client keeps using it. After each storm all nodes must be
 * ready. The leader must serve as before, release its descriptors and stay within its memory bound.
 * Exits with 0 on success, otherwise with 1.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import { Cluster, until } from '../harness/cluster.ts';
import { connect, putView } from '../harness/lone-node.ts';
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
import { endClean, useSanitizedAddon } from './sanitizer.ts';

const RANDOM_FRAMES = 1_000_000;
const CHANGED_FRAMES = 100_000;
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

interface Figures {
  readonly storm: string;
  readonly thrown: string;
  readonly before: Probed;
  readonly during: Probed;
  readonly after: Probed;
  readonly seconds: number;
  readonly residentMaxMib: number;
}

interface Stormed {
  readonly cluster: Cluster;
  readonly leader: number;
  readonly pid: number;
  readonly prober: Prober;
}

type Storm = readonly [name: string, run: () => Promise<string>];

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      scale: { type: 'string', default: '0.01' },
      seed: { type: 'string', default: '1' },
      sanitized: { type: 'boolean', default: false },
      json: { type: 'boolean', default: false },
    },
  });
  const scale = Number(values.scale);
  const seed = Number(values.seed);
  demand(scale > 0 && scale <= 1, '--scale: a share above 0, at most 1');
  demand(Number.isInteger(seed), '--seed: a whole number');
  const folder = mkdtempSync(join(tmpdir(), 'apex-kv-storms-'));
  if (values.sanitized) useSanitizedAddon(folder);
  const cluster = await Cluster.boot({ name: 'storms', folder }, false);
  const figures: Figures[] = [];
  try {
    const leader = await cluster.untilLeader();
    const { pid } = cluster.member(leader).process!;
    const prober = await Prober.start(cluster.address(leader));
    const stormed = { cluster, leader, pid, prober };
    const storms = await stormsOf(stormed, scale, new Bytes(seed));
    const first = await probeCalm(prober);
    for (const storm of storms) {
      figures.push(await runStorm(stormed, storm, figures.at(-1)?.after ?? first));
      print(figures.at(-1)!);
    }
    await prober.stop();
    if (values.sanitized) await endClean([cluster], folder);
  } finally {
    await cluster.close();
  }
  rmSync(folder, { recursive: true });
  if (values.json) console.log(JSON.stringify({ scale, seed, figures }));
}

async function stormsOf(
  { cluster, leader }: Stormed,
  scale: number,
  bytes: Bytes,
): Promise<readonly Storm[]> {
  const { port } = cluster.member(leader);
  const other = await healthOf(cluster, cluster.others(leader)[0]!);
  const own = await healthOf(cluster, leader);
  const sized = (full: number): number => Math.max(1, Math.round(full * scale));
  const storms: Storm[] = [];
  const listeners = [
    [clientProtocol(bytes), sendFrames],
    [peerProtocol(bytes, other, own), sendFrames],
    [gossipProtocol(bytes, other, own), null],
  ] as const;
  for (const [protocol, send] of listeners) {
    const { name, random } = protocol;
    const changed = (): Uint8Array => bytes.mutated(protocol.good());
    const all = [
      [
        'random',
        { next: random, count: sized(RANDOM_FRAMES), perConnection: PER_CONNECTION.random },
      ],
      [
        'changed',
        { next: changed, count: sized(CHANGED_FRAMES), perConnection: PER_CONNECTION.changed },
      ],
    ] as const;
    for (const [what, thrown] of all) {
      const run = async (): Promise<string> => {
        if (send === null) await sendDatagrams(port, thrown);
        const connections = send === null ? 0 : await send(port, protocol, thrown);
        return `${thrown.count} frames, ${connections} connections`;
      };
      storms.push([`${name}: ${what}`, run]);
    }
  }
  storms.push(['idle connections', () => idle(port, sized(IDLE))]);
  storms.push(['slow readers', () => slowReaders(port, sized(SLOW_READERS))]);
  storms.push(['greedy swaps', () => greedySwaps(port, sized(GREEDY_SWAPS))]);
  return storms;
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
async function runStorm(stormed: Stormed, [storm, run]: Storm, before: Probed): Promise<Figures> {
  const { cluster, leader, pid, prober } = stormed;
  const held = descriptors(pid);
  let resident = 0;
  const watch = setInterval(() => {
    resident = Math.max(resident, residentBytes(pid));
  }, 20);
  const since = performance.now();
  const thrown = await run().finally(() => clearInterval(watch));
  const seconds = (performance.now() - since) / 1_000;
  resident = Math.max(resident, residentBytes(pid));
  const during = prober.take();
  await until(`node ${leader} releases its descriptors`, SETTLE_MS, async () => {
    return descriptors(pid) <= held + DESCRIPTORS_SLACK;
  });
  await cluster.untilReady();
  const after = await probeCalm(prober);
  demand(after.answered > 0 && after.failed === 0, `${storm}: not served as before`);
  demand(resident <= RESIDENT_MAX_BYTES, `${storm}: ${resident} bytes of memory`);
  const residentMaxMib = Math.round(resident / MIB);
  return { storm, thrown, before, during, after, seconds, residentMaxMib };
}

function print({ storm, thrown, before, during, after, seconds, residentMaxMib }: Figures): void {
  const p99 = ({ get, put }: Probed): string => `${get[1].toFixed(1)}/${put[1].toFixed(1)}`;
  const failed = during.failed === 0 ? '' : `, ${during.failed} refused`;
  console.log(
    `${storm.padEnd(17)} ${thrown}; ${seconds.toFixed(1)} s, at most ${residentMaxMib} MiB; ` +
      `p99 of GET/PUT in ms ${p99(before)}, ${p99(during)}${failed}, ${p99(after)}`,
  );
}

try {
  await main();
} catch (error) {
  if (!(error instanceof CheckFailed)) throw error;
  console.error(`broken: ${error.message}`);
  process.exitCode = 1;
}
