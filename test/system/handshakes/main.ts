/**
 * Many clients begin TLS with the leader of three nodes at the same moment.
 *
 *   --count N    clients. Default: 1000
 *   --nets LIST  of node, native and thread. Default: all
 *
 * Every client shows a certificate, and must get an answer to its PING. The leader must stay in its
 * term, and within the part of the memory rule that does not depend on the quota.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import tls from 'node:tls';
import { parseArgs } from 'node:util';
import type { Address } from '../../../src/client/address.ts';
import { loadAddonWithTls } from '../../../src/runtime/native/load.ts';
import type { TestFiles } from '../../../src/runtime/testing/certificates.ts';
import { Cluster, until } from '../harness/cluster.ts';
import { CheckFailed, demand } from '../harness/verdict.ts';
import { descriptorsMax, residentBytesMax } from '../storms/figures.ts';

const NETS: Readonly<Record<string, readonly string[]>> = {
  node: ['--net', 'node'],
  native: ['--net', 'native', '--net-thread', 'off'],
  thread: ['--net', 'native', '--net-thread', 'on'],
};
const MIB = 1024 * 1024;
const RESIDENT_BYTES_MAX = 512 * MIB;
/** Only catches hangs. */
const ANSWER_WITHIN_MS = 100_000;
/** A busy machine causes elections of its own. Handshakes that stall the node cause one each time. */
const ATTEMPTS = 3;
const OTHER_DESCRIPTORS = 400;

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      count: { type: 'string', default: '1000' },
      nets: { type: 'string', default: Object.keys(NETS).join() },
    },
  });
  const count = Number(values.count);
  const nets = values.nets.split(',');
  demand(Number.isInteger(count) && count > 0, '--count: a whole number above 0');
  demand(count + OTHER_DESCRIPTORS <= descriptorsMax(), `${count} clients need a higher ulimit -n`);
  const isKnown = nets.every((net) => Object.hasOwn(NETS, net));
  demand(isKnown, `--nets: a list of ${Object.keys(NETS).join(', ')}`);
  const folder = mkdtempSync(join(tmpdir(), 'apex-kv-handshakes-'));
  const { reason } = loadAddonWithTls();
  for (const net of nets) {
    const isMissing = net !== 'node' && reason !== null;
    const result = isMissing ? `skipped: ${reason}` : await check(net, join(folder, net), count);
    console.log(`${net.padEnd(7)} ${result}`);
  }
  rmSync(folder, { recursive: true });
}

async function check(net: string, folder: string, count: number): Promise<string> {
  const argsOf = (flags: readonly string[]) => ['serve', ...flags, ...NETS[net]!];
  const cluster = await Cluster.boot({ name: net, folder, argsOf, tls: 'require' }, false);
  try {
    // A node's certificate names no user, so its holder is an anonymous client.
    const files = await cluster.authority.node('*');
    for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
      await cluster.untilReady();
      const leader = await cluster.untilLeader();
      const term = await highestTerm(cluster);
      const since = performance.now();
      await connectAll(cluster.address(leader), files, count);
      const seconds = ((performance.now() - since) / 1000).toFixed(1);
      const resident = residentBytesMax(cluster.member(leader).process!.pid);
      const mib = Math.round(resident / MIB);
      demand(resident <= RESIDENT_BYTES_MAX, `${net}: the leader took ${mib} MiB`);
      if ((await highestTerm(cluster)) === term) {
        return `${count} handshakes in ${seconds} s, no election, at most ${mib} MiB`;
      }
      console.log(`${net.padEnd(7)} an election during attempt ${attempt}`);
    }
    throw new CheckFailed(`${net}: each attempt had an election; see ${cluster.folder}`);
  } finally {
    await cluster.close();
  }
}

/** Waits until every node answers. */
async function highestTerm(cluster: Cluster): Promise<number> {
  let terms: (number | undefined)[] = [];
  await until('the terms of all nodes', ANSWER_WITHIN_MS, async () => {
    terms = (await cluster.healthOf(cluster.ids)).map((health) => health?.groups[0]?.term);
    return !terms.includes(undefined);
  });
  return Math.max(...(terms as number[]));
}

/** All connections stay open until the last one is answered. */
async function connectAll(address: Address, files: TestFiles, count: number): Promise<void> {
  const [cert, key, ca] = [files.cert, files.key, files.ca].map((file) => readFileSync(file));
  const secureContext = tls.createSecureContext({ cert, key, ca });
  const sockets = Array.from({ length: count }, () => tls.connect({ ...address, secureContext }));
  const answers = await Promise.all(sockets.map(ping));
  for (const socket of sockets) socket.destroy();
  const wrong = answers.filter((answer) => answer !== '+PONG');
  demand(wrong.length === 0, `${wrong.length} of ${count} clients failed; the first: ${wrong[0]}`);
}

/** The answer, or why there is none. */
function ping(socket: tls.TLSSocket): Promise<string> {
  return new Promise((resolve) => {
    socket.setTimeout(ANSWER_WITHIN_MS, () => resolve('no answer'));
    socket.on('error', ({ message }) => resolve(message));
    socket.once('close', () => resolve('closed'));
    socket.once('secureConnect', () => socket.write('PING\r\n'));
    socket.once('data', (chunk) => resolve(`${chunk}`.trimEnd()));
  });
}

try {
  await main();
} catch (error) {
  if (!(error instanceof CheckFailed)) throw error;
  console.error(`broken: ${error.message}`);
  process.exitCode = 1;
}
