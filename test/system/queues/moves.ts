/**
 * Consumers at all nodes take elements with BLMOVE while leaders are killed. Each acknowledged
 * element reaches one consumer's list, once. A consumer misses one only if its reply was lost.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { insist, isUnavailable } from '../scripts/agreement.ts';
import { killLeaders } from './shared.ts';

const CONSUMERS = 60;
const BATCH = 50;
const BACKLOG_MAX = 200;
const PAUSE_MS = 50;

/** Goes on at the next node after a lost connection. */
class Roamer {
  #connection: ReturnType<typeof connect> | null = null;
  #turn: number;
  readonly #cluster: Cluster;

  constructor(cluster: Cluster, turn: number) {
    this.#cluster = cluster;
    this.#turn = turn;
  }

  /** Null: the command may or may not have run. */
  async call(...words: string[]): Promise<RespReply | null> {
    const { ids } = this.#cluster;
    this.#connection ??= connect(this.#cluster.address(ids[this.#turn++ % ids.length]!));
    const reply = await this.#connection.call(...words).catch(() => null);
    if (reply !== null && !isUnavailable(reply)) return reply;
    this.close();
    await sleep(PAUSE_MS);
    return null;
  }

  close(): void {
    this.#connection?.close();
    this.#connection = null;
  }
}

export async function moves(cluster: Cluster, count: number, kills: number): Promise<string> {
  const acknowledged: string[] = [];
  const received = Array.from({ length: CONSUMERS }, (): string[] => []);
  let unanswered = 0;
  let allowed = 0;
  let isOver = false;
  const produce = async (client: Roamer): Promise<void> => {
    for (let next = 0, backlog = 0; acknowledged.length < count && !isOver;) {
      while (acknowledged.length >= allowed && !isOver) await sleep(PAUSE_MS);
      const batch = Array.from({ length: backlog < BACKLOG_MAX ? BATCH : 1 }, () => `${next++}`);
      const reply = await client.call('RPUSH', 'moves', ...batch);
      if (reply?.kind === ':') acknowledged.push(...batch);
      backlog = reply === null ? backlog : Number(textOf(reply));
    }
    client.close();
  };
  const consume = async (client: Roamer, n: number): Promise<void> => {
    while (!isOver) {
      const reply = await client.call('BLMOVE', 'moves', `moves:${n}`, 'LEFT', 'RIGHT', '0.5');
      if (reply === null) unanswered++;
      else if (reply.value !== null) received[n]!.push(textOf(reply)!);
    }
    client.close();
  };
  const producer = produce(new Roamer(cluster, 0));
  const consumers = received.map((_, n) => consume(new Roamer(cluster, n), n));
  try {
    await killLeaders(cluster, kills, {
      progress: () => acknowledged.length / count,
      allow: (share) => {
        allowed = share * count;
      },
    });
    await producer;
    await until('the queue is empty', PATIENCE_MS, async () => {
      return textOf(await insist(cluster, 1, 'LLEN', 'moves')) === '0';
    });
  } finally {
    isOver = true;
    await Promise.all([producer, ...consumers]);
  }
  const missed = await checkLists(cluster, acknowledged, received);
  demand(
    missed <= unanswered,
    `${missed} were moved without a reply, by ${unanswered} failed calls`,
  );
  return `${acknowledged.length} elements over ${kills} kills: none lost or doubled, ${missed} moved without a reply`;
}

/** Returns how many elements their consumers have not heard of. */
async function checkLists(cluster: Cluster, acknowledged: string[], received: string[][]) {
  const moved = new Set<string>();
  for (const [n, own] of received.entries()) {
    const { items } = await insist(cluster, 1, 'LRANGE', `moves:${n}`, '0', '-1');
    const list = items.map((item) => textOf(item)!);
    for (const element of list) {
      demand(!moved.has(element), `${element} was moved twice`);
      moved.add(element);
    }
    const heard = new Set(own);
    const isSame = `${list.filter((element) => heard.has(element))}` === `${own}`;
    demand(isSame, `the replies of consumer ${n} differ from its list`);
  }
  const lost = acknowledged.filter((element) => !moved.has(element));
  demand(lost.length === 0, `${lost.length} elements are lost, first ${lost[0]}`);
  return moved.size - received.flat().length;
}
