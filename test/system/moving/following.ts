/** Follows real servers under random commands and faults. After the cut-over both sides are equal. */
import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import type { Address } from '../../../src/client/address.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { ask, PATIENCE_MS, referenceRedis, withRedis } from '../harness/redis-server.ts';
import { demandEqual } from './contents.ts';
import { inGroups, Move } from './move.ts';
import { Writer, type WriterPlan } from './writer.ts';

const SLOTS = 16_384;

export interface Plan {
  readonly seed: number;
  /** Before each fault. */
  readonly commands: number;
  readonly importerKills: number;
  readonly leaderKills: number;
}

/** A Redis whose backlog outlasts the faults. */
export function withMaster<Result>(
  folder: string,
  { program = referenceRedis(), flags = [] as readonly string[] },
  use: (address: Address) => Promise<Result>,
): Promise<Result> {
  const own = ['--dir', mkdtempSync(join(folder, 'redis-')), '--repl-diskless-sync-delay', '0'];
  return withRedis(
    [...own, '--repl-backlog-size', '256mb', '--logfile', 'redis.log', ...flags],
    use,
    program,
  );
}

export async function withServers<Result>(
  folder: string,
  flags: readonly (readonly string[])[],
  use: (addresses: Address[]) => Promise<Result>,
  started: Address[] = [],
): Promise<Result> {
  if (started.length === flags.length) return await use(started);
  const more = (address: Address) => withServers(folder, flags, use, [...started, address]);
  return await withMaster(folder, { flags: flags[started.length]! }, more);
}

/** The ports on which the servers of a Redis Cluster meet, and each server's flags. */
export async function planRedisCluster(fixture: Fixture, servers: number) {
  const buses: string[] = [];
  while (buses.length < servers) buses.push(`${await fixture.port()}`);
  return { buses, flags: buses.map((bus) => ['--cluster-enabled', 'yes', '--cluster-port', bus]) };
}

export const untilTold = (address: Address, words: string[], pattern: RegExp): Promise<void> =>
  until(`${words.join(' ')} says ${pattern}`, PATIENCE_MS, async () =>
    pattern.test(await ask(address, ...words)),
  );

interface Source {
  /** A failover changes them. */
  masters: Address[];
  failOver?(): Promise<void>;
}

async function underFaults(
  plan: Plan,
  source: Source,
  cluster: Cluster,
  how: Omit<WriterPlan, 'seed'>,
) {
  const writer = new Writer({ ...how, seed: plan.seed });
  using move = new Move(source.masters[0]!, cluster);
  const goOn = () => writer.more(plan.commands);
  writer.start(source.masters);
  try {
    await goOn();
    await move.follow();
    assert.match(await ask(cluster.address(1), 'SET', 'stray', '1'), /^ERR READ_ONLY /);
    for (let round = 0; round < plan.importerKills; round++) {
      await goOn();
      await move.kill();
      await goOn();
      await move.follow();
      if (round >= plan.leaderKills) continue;
      const leader = await cluster.untilLeader();
      await cluster.end(leader, 'SIGKILL');
      await goOn();
      await cluster.bringBack(leader);
    }
    await ask(source.masters.at(-1)!, 'CLIENT', 'KILL', 'TYPE', 'replica');
    await move.importer.untilSaid(/going on with Redis/);
    await goOn();
    assert.match(await move.step('--compare'), /; 0 differ/);
    if (source.failOver !== undefined) {
      const before = move.importer.output.length;
      await writer.stop();
      await source.failOver();
      writer.start(source.masters);
      await move.importer.untilSaid(/going on with Redis/, before);
    }
    await goOn();
  } finally {
    await writer.stop();
  }
  await move.cutOver();
  const keys = await demandEqual(source.masters, cluster.address(1));
  assert.equal(await ask(cluster.address(1), 'SET', 'ours', '1'), 'OK');
  assert.deepEqual([move.snapshots, move.repairs], [1, 0], move.said);
  const kills = `${plan.importerKills} kills of the importer and ${plan.leaderKills} of the leader`;
  return `${keys} keys are equal after ${writer.sent} random commands, ${kills}, and one snapshot`;
}

export function followServer(
  fixture: Fixture,
  plan: Plan,
  program: string,
  server: WriterPlan['server'],
): Promise<string> {
  const how = { server, isForGroups: false };
  return withMaster(fixture.folder, { program }, async (master) =>
    underFaults(plan, { masters: [master] }, await fixture.cluster(), how),
  );
}

/** Commands span groups, the snapshot comes from Redis' disk, and a replica takes over. */
export function followIntoGroups(fixture: Fixture, plan: Plan): Promise<string> {
  const how = { server: 'redis', isForGroups: true } as const;
  const flags = [['--repl-diskless-sync', 'no'], []];
  return withServers(fixture.folder, flags, async ([master, replica]) => {
    await ask(replica!, 'REPLICAOF', master!.host, `${master!.port}`);
    await untilTold(replica!, ['INFO'], /master_link_status:up/);
    const source: Source = {
      masters: [master!],
      async failOver() {
        await untilTold(replica!, ['INFO'], /master_link_status:up/);
        assert.equal(await ask(master!, 'FAILOVER', 'TO', replica!.host, `${replica!.port}`), 'OK');
        await untilTold(replica!, ['INFO'], /role:master/);
        source.masters = [replica!];
      },
    };
    return await underFaults(plan, source, await fixture.cluster(inGroups(4)), how);
  });
}

/** Three masters. The first has a replica, which takes over. */
export async function followCluster(fixture: Fixture, plan: Plan): Promise<string> {
  const how = { server: 'cluster', isForGroups: true } as const;
  const { buses, flags } = await planRedisCluster(fixture, 4);
  return await withServers(fixture.folder, flags, async (nodes) => {
    const [masters, replica] = [nodes.slice(0, 3), nodes[3]!];
    for (const [at, node] of nodes.entries()) {
      const [from, to] = [at, at + 1].map((part) => Math.round((part * SLOTS) / 3));
      if (at < 3) await ask(node, 'CLUSTER', 'ADDSLOTSRANGE', `${from}`, `${to! - 1}`);
      for (const [other, { host, port }] of nodes.slice(0, at).entries()) {
        await ask(node, 'CLUSTER', 'MEET', host, `${port}`, buses[other]!);
      }
    }
    for (const node of nodes) await untilTold(node, ['CLUSTER', 'INFO'], /cluster_state:ok/);
    await ask(replica, 'CLUSTER', 'REPLICATE', await ask(masters[0]!, 'CLUSTER', 'MYID'));
    await untilTold(replica, ['INFO'], /master_link_status:up/);
    const source: Source = {
      masters,
      async failOver() {
        for (const node of masters) await untilTold(node, ['CLUSTER', 'NODES'], / slave /);
        assert.equal(await ask(replica, 'CLUSTER', 'FAILOVER'), 'OK');
        await untilTold(masters[0]!, ['INFO'], /role:slave/);
        source.masters = [replica, ...masters.slice(1)];
      },
    };
    return await underFaults(plan, source, await fixture.cluster(inGroups(4)), how);
  });
}
