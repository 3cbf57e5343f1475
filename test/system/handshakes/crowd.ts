/** What the tests of a crowd of TLS clients share. */
import type { TLSSocket } from 'node:tls';
import { loadAddonWithTls } from '../../../src/runtime/native/load.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { type ClusterOptions, systemTest } from '../harness/fixture.ts';
import { CheckFailed, demand, Skipped } from '../harness/verdict.ts';
import { descriptorsMax, residentBytesMax } from '../storms/figures.ts';

const NETS: Readonly<Record<string, readonly string[]>> = {
  node: ['--net', 'node'],
  native: ['--net', 'native', '--net-thread', 'off'],
  thread: ['--net', 'native', '--net-thread', 'on'],
};
const MIB = 1024 * 1024;
/** The part of the memory rule that does not depend on the quota. */
const RESIDENT_BYTES_MAX = 512 * MIB;
/** Only catches hangs. */
export const ANSWER_WITHIN_MS = 100_000;
/** A busy machine causes elections of its own. A crowd that stalls the node causes one each time. */
const ATTEMPTS = 3;
const OTHER_DESCRIPTORS = 400;

/** Declares a test for each net, with a cluster of its own. */
export function onEachNet(
  claim: string,
  { count, ...options }: ClusterOptions & { readonly count: number },
  check: (cluster: Cluster, count: number) => Promise<string>,
): void {
  for (const [name, flags] of Object.entries(NETS)) {
    systemTest(
      `${name}: ${claim}`,
      async (fixture) => {
        const { reason } = loadAddonWithTls();
        if (name !== 'node' && reason !== null) throw new Skipped(reason);
        demand(
          count + OTHER_DESCRIPTORS <= descriptorsMax(),
          `${count} clients need a higher ulimit -n`,
        );
        return await check(await fixture.cluster({ ...options, name, flags }), count);
      },
      { from: name === 'thread' ? 'full' : 'short' },
    );
  }
}

/** The leader must stay in its term and within the memory rule while `crowd` runs. */
export async function atSteadyLeader(
  cluster: Cluster,
  crowd: (leader: number) => Promise<string>,
): Promise<string> {
  for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
    await cluster.untilReady();
    const term = await highestTerm(cluster);
    const leader = await cluster.untilLeader();
    const outcome = crowd(leader);
    await outcome.catch(() => {});
    const resident = residentBytesMax(cluster.member(leader).process!.pid);
    const mib = Math.round(resident / MIB);
    demand(resident <= RESIDENT_BYTES_MAX, `${cluster.name}: the leader took ${mib} MiB`);
    if ((await highestTerm(cluster)) === term) {
      return `${await outcome}, no election, at most ${mib} MiB`;
    }
    console.log(`${cluster.name.padEnd(7)} an election during attempt ${attempt}`);
  }
  throw new CheckFailed(`${cluster.name}: each attempt had an election; see ${cluster.folder}`);
}

/** Waits until every node answers. */
export async function highestTerm(cluster: Cluster): Promise<number> {
  let terms: (number | undefined)[] = [];
  await until('the terms of all nodes', ANSWER_WITHIN_MS, async () => {
    terms = (await cluster.healthOf(cluster.ids)).map((health) => health?.groups[0]?.term);
    return !terms.includes(undefined);
  });
  return Math.max(...(terms as number[]));
}

/** The short answer to a request, in Latin-1, or why there is none. */
export function ask(socket: TLSSocket, request: string | Uint8Array): Promise<string> {
  return new Promise((resolve) => {
    socket.setTimeout(ANSWER_WITHIN_MS, () => resolve('no answer'));
    socket.on('error', ({ message }) => resolve(message));
    socket.once('close', () => resolve('closed'));
    socket.once('data', (chunk: Buffer) => resolve(chunk.toString('latin1').trimEnd()));
    socket.write(request);
  });
}

export const secondsSince = (startMs: number): string =>
  ((performance.now() - startMs) / 1000).toFixed(1);
