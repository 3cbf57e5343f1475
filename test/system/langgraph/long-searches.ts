/**
 * Long vector searches at followers, beside writers and through a kill of the leader (ADR 0121).
 *
 * Each writer has exactly one key near the query at any moment, and replaces it in a transaction. So a
 * search that mixes two moments finds two keys of a writer or none, and a stale one finds an old key.
 */
import assert from 'node:assert/strict';
import { RespConnection } from '../../../src/client/resp-connection.ts';
import { vectorWork } from '../../../src/core/features/search/vectors/distances.ts';
import { textOf, type Word } from '../../../src/core/protocol/resp/client.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';

const DIMENSIONS = 2048;
const VECTOR_WORK = vectorWork({ type: 'INT8', dimensions: DIMENSIONS, metric: 'L2' });
/** An attempt measures for an eighth of a turn's budget, so a search takes about sixteen. */
const VECTORS = Math.ceil((2 * NODE_DEFAULTS.turnWorkMax) / VECTOR_WORK);
const BATCH = 200;
/** Each searcher ends so many searches before a kill, and as many after it. */
const SEARCHES = 2;
/** Only catches hangs. */
const PATIENCE_MS = 120_000;

const vectorAt = (x: number): Uint8Array => new Uint8Array(DIMENSIONS).fill(Math.min(x, 127), 0, 1);

/** Rejects if a reply is an error. */
async function send(connection: RespConnection, commands: Word[][]) {
  const replies = await connection.pipeline(commands);
  for (const reply of replies) assert.notEqual(reply.kind, '-', `${textOf(reply)}`);
  return replies;
}

class Writer {
  sent = 0;
  acknowledged = 0;
  readonly #id: number;

  constructor(id: number) {
    this.#id = id;
  }

  /** It also replaces a far vector, so that rows move within the packed copy. */
  async write(connection: RespConnection): Promise<void> {
    const n = ++this.sent;
    const far = 1 + ((7919 * n) % (VECTORS - 1));
    await send(connection, [
      ['MULTI'],
      ['DEL', `near:${this.#id}:${n - 1}`, `far:${far}`],
      ['HSET', `near:${this.#id}:${n}`, 'v', vectorAt(this.#id), 'kind', 'any'],
      ['HSET', `far:${far}`, 'v', vectorAt(10 + far), 'kind', 'any'],
      ['EXEC'],
    ]);
    this.acknowledged = n;
  }
}

async function search(connection: RespConnection, filter: string, writers: readonly Writer[]) {
  const before = writers.map(({ acknowledged }) => acknowledged);
  const query = `${filter}=>[KNN ${writers.length + 1} @v $v AS d]`;
  const options = ['PARAMS', '2', 'v', vectorAt(0), ...'NOCONTENT SORTBY d DIALECT 2'.split(' ')];
  const [reply] = await send(connection, [['FT.SEARCH', 'i', query, ...options]]);
  const keys = reply!.items.slice(1).map((key) => textOf(key)!);
  const owners = keys.map((key) => key.replace(/(?<=^near:\d):\d+$/, ''));
  assert.deepEqual(owners, [...writers.map((_, id) => `near:${id}`), 'far:0']);
  for (const [id, { sent }] of writers.entries()) {
    const n = Number(keys[id]!.split(':')[2]);
    assert(n >= before[id]! && n <= sent, `${keys[id]} is not one of ${before[id]} to ${sent}`);
  }
}

async function fill(connection: RespConnection, writers: readonly Writer[]): Promise<void> {
  const vector = `VECTOR FLAT 6 TYPE INT8 DIM ${DIMENSIONS} DISTANCE_METRIC L2`;
  await send(connection, [`FT.CREATE i SCHEMA kind TAG v ${vector}`.split(' ')]);
  const storing = (n: number) => ['HSET', `far:${n}`, 'v', vectorAt(10 + n), 'kind', 'any'];
  for (let from = 0; from < VECTORS; from += BATCH) {
    const length = Math.min(BATCH, VECTORS - from);
    await send(
      connection,
      Array.from({ length }, (_, n) => storing(from + n)),
    );
  }
  for (const writer of writers) await writer.write(connection);
}

const connect = (fixture: Fixture, cluster: Cluster, id: number): RespConnection => {
  const connection = new RespConnection(cluster.address(id), { timeoutMs: PATIENCE_MS });
  fixture.defer(() => connection.close());
  return connection;
};

/** Returns the number of searches. No client of a follower may get an error. */
async function killLeader(fixture: Fixture, cluster: Cluster, writers: readonly Writer[]) {
  const leader = await cluster.untilLeader();
  const followers = cluster.others(leader);
  const searchers = followers.flatMap((id) =>
    ['*', '@kind:{any}'].map((filter) => ({ id, filter, count: 0 })),
  );
  let hasFailed = false;
  const load = (id: number, step: (connection: RespConnection) => Promise<void>) => {
    const connection = connect(fixture, cluster, id);
    return fixture.repeat(() =>
      step(connection).catch((error) => {
        hasFailed = true;
        throw error;
      }),
    );
  };
  const stops = [
    ...followers.map((id, at) => load(id, (connection) => writers[at]!.write(connection))),
    ...searchers.map((searcher) =>
      load(searcher.id, async (connection) => {
        await search(connection, searcher.filter, writers);
        searcher.count++;
      }),
    ),
  ];
  const untilSearched = () => {
    const goals = searchers.map(({ count }) => count + SEARCHES);
    const isDone = async () => hasFailed || searchers.every(({ count }, at) => count >= goals[at]!);
    return until('each searcher has results', PATIENCE_MS, isDone);
  };
  await untilSearched();
  await cluster.end(leader, 'SIGKILL');
  await untilSearched();
  await Promise.all(stops.map((stop) => stop()));
  return searchers.reduce((sum, { count }) => sum + count, 0);
}

export async function searchThroughKill(fixture: Fixture): Promise<string> {
  const cluster = await fixture.cluster();
  const writers = [new Writer(0), new Writer(1)];
  await fill(connect(fixture, cluster, 1), writers);
  const searches = await killLeader(fixture, cluster, writers);
  const writes = writers.reduce((sum, { sent }) => sum + sent, 0);
  return `${searches} searches of ${VECTORS} vectors beside ${writes} writes`;
}
