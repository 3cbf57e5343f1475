/** A cluster follows another one, and takes over by a cut-over or by a promotion. */
import assert from 'node:assert/strict';
import { Source } from '../../../src/backup/source.ts';
import { ANONYMOUS } from '../../../src/client/access.ts';
import { addressText } from '../../../src/client/address.ts';
import { httpAddressesIn } from '../../../src/client/http.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { groupCountFor, keyRing } from '../../../src/core/router/ring.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { ask, connect, PATIENCE_MS } from '../harness/redis-server.ts';
import { sized } from '../harness/size.ts';
import { demandEqual } from './contents.ts';
import { demandEqualEtcd, EtcdWriter } from './etcd-writer.ts';
import type { Plan } from './following.ts';
import { inGroups, Move } from './move.ts';
import { Writer } from './writer.ts';

const TAGS = ['{a}', '{b}', '{c}', '{d}', '{e}', '{f}'];
const STEPS_EACH_TIME = 50;

/** No node then has a snapshot from before this call. */
async function takeSnapshots(cluster: Cluster): Promise<void> {
  for (const id of cluster.ids) {
    const node = await Source.open(
      httpAddressesIn({ addresses: [addressText(cluster.address(id))] }),
      ANONYMOUS,
    );
    for await (const _ of await node.snapshot(await node.position(0), () => {}));
  }
}

/** Random commands go on while the importer and both leaders are killed. Every other restart misses entries. */
export async function growCluster(fixture: Fixture, plan: Plan): Promise<string> {
  const [source, target] = [await fixture.cluster(), await fixture.cluster(inGroups(4))];
  const writer = new Writer({ seed: plan.seed, server: 'redis', isForGroups: false });
  const etcd = new EtcdWriter(plan.seed);
  using move = new Move(source, target);
  const write = async (address = source.address(1)): Promise<void> => {
    writer.start([address]);
    const writes = [writer.more(plan.commands), etcd.write(address, plan.commands / 20)];
    await Promise.all(writes).finally(() => writer.stop());
  };
  await write();
  await Promise.all([write(), move.follow()]);
  for (let round = 0; round < plan.importerKills; round++) {
    await Promise.all([write(), writer.more(plan.commands / 2).then(() => move.kill())]);
    if (round % 2 === 0) await takeSnapshots(source);
    await Promise.all([write(), move.follow()]);
    if (round >= plan.leaderKills) continue;
    const cluster = round % 2 === 0 ? source : target;
    const leader = await cluster.untilLeader();
    await cluster.end(leader, 'SIGKILL');
    await write(source.address(source.ids.find((id) => id !== leader)!));
    await cluster.bringBack(leader);
  }
  await move.cutOver();
  assert.match(await ask(source.address(1), 'SET', 'late', '1'), /^ERR READ_ONLY /);
  const keys = await demandEqual([source.address(1)], target.address(1));
  const ofEtcd = await demandEqualEtcd(source.address(1), target.address(1));
  assert.notEqual((await move.try('--reopen')).status, 0);
  assert.equal(await ask(target.address(1), 'SET', 'ours', '1'), 'OK');
  assert.equal(move.snapshots, 1, move.said);
  const late = move.said.match(/^going on with the keys that have changed/gm)?.length ?? 0;
  assert.ok(late > 0, move.said);
  return `${keys} keys and ${ofEtcd} of etcd are equal after ${writer.sent} commands; ${late} restarts had missed entries`;
}

/** Each step adds its number to a list of each tag, one write after the other, and takes a lock again. */
class History {
  steps = 0;
  /** The highest that the source has given out. */
  token = 0;

  /** It ends when the source is gone. */
  async write(source: Cluster): Promise<void> {
    const connection = connect(source.address(1));
    const call = async (...words: string[]): Promise<number> => {
      const reply = await connection.call(...words);
      assert.equal(reply.kind, ':', textOf(reply)!);
      return Number(textOf(reply));
    };
    try {
      for (; ; this.steps++) {
        for (const tag of TAGS) await call('RPUSH', `${tag}list`, `${this.steps}`);
        await call('DEL', 'lock');
        this.token = await call('LEASE', 'GRANT', 'lock', '600000');
      }
    } finally {
      connection.close();
    }
  }

  more(): Promise<void> {
    const wanted = this.steps + STEPS_EACH_TIME;
    return until('more steps', PATIENCE_MS, async () => this.steps >= wanted);
  }
}

export async function promoteStandby(fixture: Fixture): Promise<string> {
  const size = sized(1, 3);
  const [source, standby] = [
    await fixture.cluster(inGroups(3, size)),
    await fixture.cluster({ size }),
  ];
  using move = new Move(source, standby);
  await ask(source.address(1), 'LEASE', 'GRANT', 'held', '600000');
  const history = new History();
  const writing = history.write(source).catch(() => {});
  await history.more();
  await move.follow();
  const { steps: before } = history;
  assert.match(await move.step('--compare'), /; 0 differ/);
  assert.match((await move.try('--promote')).stderr, /still answers/);
  await history.more();
  await Promise.all(source.ids.map((id) => source.end(id, 'SIGKILL')));
  await writing;

  const said = await move.step('--promote');
  assert.equal(said.match(/^group \d: .* may be missing$/gm)?.length, 4, said);
  await move.ended();
  const lengths = await demandPrefixes(standby);
  assert.ok(Math.min(...lengths) >= before, `${lengths} of at least ${before}`);
  assert.equal(Number(await ask(standby.address(1), 'DEL', 'held')), 1, 'a held lock stays taken');
  // The source may have ended while this one was free.
  await ask(standby.address(1), 'DEL', 'lock');
  const token = Number(await ask(standby.address(1), 'LEASE', 'GRANT', 'lock', '1000'));
  assert.ok(token > history.token, `the token ${token} follows ${history.token}`);
  return `it has ${Math.min(...lengths)} of ${history.steps} steps; token ${token} follows ${history.token}`;
}

/** No list has a hole, and of two in one group the later has no step that the earlier lacks. */
async function demandPrefixes(standby: Cluster): Promise<number[]> {
  const connection = connect(standby.address(1));
  const replies = await connection
    .pipeline(TAGS.map((tag) => ['LRANGE', `${tag}list`, '0', '-1']))
    .finally(() => connection.close());
  const lists = replies.map(({ items }) => items.map((it) => Number(textOf(it))));
  for (const list of lists) assert.deepEqual(list, [...list.keys()]);
  const ring = keyRing(groupCountFor(3));
  const groupOf = (at: number) => ring.ownerOf(Buffer.from(TAGS[at]!), 0, TAGS[at]!.length);
  for (const members of Map.groupBy(TAGS.keys(), groupOf).values()) {
    const lengths = members.map((at) => lists[at]!.length);
    assert.deepEqual(
      lengths,
      lengths.toSorted((left, right) => right - left),
    );
    assert.ok(lengths[0]! - lengths.at(-1)! <= 1, `${lengths}`);
  }
  return lists.map(({ length }) => length);
}
