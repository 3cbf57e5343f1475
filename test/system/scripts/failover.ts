/**
 * A client at a follower pipelines EVALSHA while leaders are killed, and while a node that has missed
 * the loading of the scripts gets a snapshot. It never loads a script again. Meanwhile, subscribers at
 * the nodes that stay up miss no message.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { sha1Hex } from '../../../src/base/sha1.ts';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { Subscribers } from '../redis/subscribers.ts';
import { demandSameState, insist, isUnavailable } from './agreement.ts';

const PIPELINE = 64;
const PINNED = "redis.call('incr', KEYS[2]) return redis.call('incr', KEYS[1])";
const EVALUATED = `${PINNED} -- loaded by EVAL`;
const SHAS = [PINNED, EVALUATED].map((text) => sha1Hex(Buffer.from(text), 0, text.length));
/** Written after the snapshots, so that the logs have dropped their start by then. */
const TRAILING_MIB = 4;

/** The node's Raft trace, in the cluster's folder. */
export const traceOf = (id: number): string => `trace-${id}.jsonl`;

class Counter {
  acknowledged = 0;
  /** Only a machine that stalls for seconds gives such outcomes. */
  uncertain = 0;
  #last = 0;
  #uncertainBefore = 0;

  /** Counts at the node while `action` runs, and for a pipeline before and after. */
  async during(cluster: Cluster, id: number, action: () => Promise<void>): Promise<void> {
    const connection = connect(cluster.address(id));
    const commands = Array.from({ length: PIPELINE }, (_, n) => {
      return ['EVALSHA', SHAS[n % 2]!, '2', 'count', 'twin'];
    });
    const send = async (): Promise<void> => {
      for (const reply of await connection.pipeline(commands)) this.#take(reply);
    };
    let isDone = false;
    const pump = async (): Promise<void> => {
      while (!isDone) await send();
      const before = this.acknowledged;
      while (this.acknowledged < before + PIPELINE) await send();
    };
    try {
      await send();
      const acting = action().finally(() => {
        isDone = true;
      });
      for (const end of await Promise.allSettled([acting, pump()])) {
        if (end.status === 'rejected') throw end.reason;
      }
    } finally {
      connection.close();
    }
  }

  #take(reply: RespReply): void {
    const text = textOf(reply)!;
    if (isUnavailable(reply)) {
      if (text.startsWith('UNCERTAIN')) this.uncertain++;
      return;
    }
    demand(reply.kind === ':', `EVALSHA gets ${text}`);
    const skipped = Number(text) - this.#last - 1;
    const isNext = skipped >= 0 && skipped <= this.uncertain - this.#uncertainBefore;
    demand(isNext, `the count goes from ${this.#last} to ${text}`);
    this.#uncertainBefore += skipped;
    this.#last = Number(text);
    this.acknowledged++;
  }
}

export async function failover(cluster: Cluster, kills: number): Promise<string> {
  const subscribers = new Subscribers(cluster);
  const counted = await countThrough(cluster, kills, subscribers).finally(() => subscribers.stop());
  return `${counted}. ${subscribers.check()}`;
}

async function countThrough(cluster: Cluster, kills: number, subscribers: Subscribers) {
  const counter = new Counter();
  await subscribers.catchUp([]);
  const first = await cluster.untilLeader();
  const [follower, absent] = cluster.others(first) as [number, number];
  await cluster.end(absent, 'SIGKILL');
  await insist(cluster, follower, 'SCRIPT', 'LOAD', PINNED);
  await insist(cluster, follower, 'EVAL', EVALUATED, '2', 'other', 'other');
  await installSnapshot(cluster, follower, absent, counter);
  await subscribers.pausing(() => demandSameState(cluster));
  await subscribers.catchUp([absent]);
  await counter.during(cluster, absent, async () => {});
  for (let kill = 0; kill < kills; kill++) {
    const leader = await cluster.untilLeader();
    await counter.during(cluster, cluster.others(leader)[kill % 2]!, async () => {
      await cluster.end(leader, 'SIGKILL');
      await cluster.untilLeader(cluster.others(leader));
    });
    await cluster.bringBack(leader);
    await subscribers.catchUp([leader]);
  }
  await subscribers.stop();
  const { acknowledged, uncertain } = counter;
  for (const id of cluster.ids) {
    const [count, twin] = (await insist(cluster, id, 'MGET', 'count', 'twin')).items.map(textOf);
    const isExact = Number(count) >= acknowledged && Number(count) <= acknowledged + uncertain;
    demand(isExact && twin === count, `node ${id} has ${count} and ${twin}, not ${acknowledged}`);
  }
  await demandSameState(cluster);
  return `${acknowledged} scripts counted once each, over a snapshot install and ${kills} kills; ${uncertain} uncertain`;
}

async function installSnapshot(cluster: Cluster, at: number, absent: number, counter: Counter) {
  const filler = new Uint8Array(1024 * 1024);
  const hasSnapshot = (id: number): boolean =>
    readdirSync(cluster.directory(id)).some((name) => /^snapshot-.*\.snapshot$/.test(name));
  await until('the others have snapshots', PATIENCE_MS, async () => {
    await insist(cluster, at, 'SET', 'filler', filler);
    return cluster.others(absent).every(hasSnapshot);
  });
  for (let n = 0; n < TRAILING_MIB; n++) await insist(cluster, at, 'SET', 'filler', filler);
  await counter.during(cluster, at, () => cluster.bringBack(absent));
  await until(`node ${absent} has received a snapshot`, PATIENCE_MS, async () => {
    return readFileSync(join(cluster.folder, traceOf(absent)), 'utf8').includes('ReceiveSnapshot');
  });
}
