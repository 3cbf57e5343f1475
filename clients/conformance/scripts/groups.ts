/** A cluster of several groups. test/system/groups does it with real nodes. */
import assert from 'node:assert/strict';
import { keyRing, type Ring, type RingRules } from '../../../src/core/router/ring.ts';
import { STATUS } from '../../../src/core/types.ts';
import { later } from '../runner/driver.ts';
import * as frames from '../runner/frames.ts';
import {
  increment,
  redirectTo,
  refuse,
  type Script,
  sums,
  times,
  until,
} from '../runner/script.ts';
import type { Fate, ScriptedServer, Seen } from '../runner/server.ts';

const GROUPS = 4;
const PATTERNS = 'jobs:*:';
const RING = keyRing(GROUPS + 1);

const keyOf = (request: Seen) => frames.stringsOf(request.payload)[0]!;
const groupOf = (key: string, ring = RING) => ring.ownerOf(Buffer.from(key), 0, key.length);

const result = (status: number, revision: number, value = ''): Fate => ({
  isServed: false,
  reply: (seq) => frames.result(seq, { status, revision, value }),
});

/** Counters in several groups, each with a leader of its own. */
class Cluster {
  /** By group. */
  readonly leaders = [0, 1, 2, 0, 1];
  /** The increments that were applied. */
  readonly applied: Seen[] = [];
  /** The group that each connection has named. */
  readonly homes = new Map<number, number>();
  readonly #server: ScriptedServer;
  readonly #ring: Ring;

  constructor(server: ScriptedServer, rules: RingRules = {}) {
    this.#ring = keyRing(GROUPS + 1, rules);
    this.#server = server;
    server.groups = GROUPS;
    server.rule = (request) => this.serve(request);
  }

  serve(request: Seen): Fate | undefined {
    const { command, connection, node } = request;
    if (command === 'HELLO') {
      this.homes.set(connection, request.payload[6]!);
      const { tagPatterns, spreadPrefixes } = this.#ring;
      return {
        isServed: false,
        reply: (seq) => frames.welcome(seq, GROUPS, tagPatterns, spreadPrefixes),
      };
    }
    if (command !== 'INCREMENT') return result(STATUS.OK, this.#server.seen.length);
    const key = keyOf(request);
    const leader = this.leaders[groupOf(key, this.#ring)]!;
    if (
      request.wantsRedirect &&
      this.homes.get(connection) === groupOf(key, this.#ring) &&
      node !== leader
    ) {
      return redirectTo(this.#server.addresses[leader]!);
    }
    const revision = this.applied.push(request);
    const sum = this.applied.filter((earlier) => keyOf(earlier) === key).length;
    return result(STATUS.VALUE, revision, `${sum}`);
  }

  /** The first increment gets no answer until the result is called, and is then refused. */
  holdFirstIncrement(): () => void {
    const { promise: after, resolve } = Promise.withResolvers<void>();
    this.#server.rule = (request) =>
      request.command === 'INCREMENT' && this.#server.all('INCREMENT').length === 1
        ? { ...refuse('OVERLOADED'), after }
        : this.serve(request);
    return resolve;
  }

  get forwarded(): string[] {
    const isAstray = (it: Seen) => it.node !== this.leaders[groupOf(keyOf(it), this.#ring)];
    return this.applied.filter(isAstray).map(keyOf);
  }
}

const KEYS = times(40, (at) => (at % 2 === 0 ? `key:${at}` : `{tag ${at % 10}}:${at}`));

export const GROUP_SCRIPTS: Script[] = [
  {
    name: "calls go to their group's leader",
    on: 'fake',
    async run({ server, open }) {
      assert.equal(new Set(KEYS.map((key) => groupOf(key))).size, GROUPS);
      const cluster = new Cluster(server);
      const client = await open();
      await client.expect(increment('first'), '1');
      const calls = KEYS.map((key) => increment(key));
      const round = async () => {
        cluster.applied.length = 0;
        assert.deepEqual(await client.pipeline(calls), Array(KEYS.length).fill('1'));
        assert.deepEqual(cluster.forwarded, []);
      };
      await round();

      // Only the lane of the group that has a new leader moves.
      const { connections } = server;
      cluster.leaders[1] = 2;
      await round();
      assert.equal(server.connections, connections + 1);
      assert.equal(new Set(cluster.applied.map(({ session }) => session)).size, GROUPS);
    },
  },
  {
    name: 'a key keeps its order while the client learns the ring',
    on: 'fake',
    async run({ server, open, key }) {
      const cluster = new Cluster(server);
      const resolve = cluster.holdFirstIncrement();
      const client = await open();
      const first = later(client.pipeline(times(5, () => increment(key))));
      await until('the first call is in flight', () => server.all('INCREMENT').length > 0);
      const second = later(client.pipeline([increment(key)]));
      await client.expect(increment(`${key}other`), '1');
      resolve();
      const results = [...(await first), ...(await second)];
      // Calls from several threads have no order.
      const isThreaded = /^(Go|Python|Rust)\//.test(key);
      assert.deepEqual(isThreaded ? results.sort() : results, sums(6));
      assert.deepEqual(await client.pipeline(times(5, () => increment(key))), sums(5, 6));
      assert.equal(cluster.homes.get(cluster.applied.at(-1)!.connection), groupOf(key));
    },
  },
  {
    name: 'tag patterns and spread prefixes choose the group, and keep the order while the client learns them',
    on: 'fake',
    async run({ server, open, key }) {
      const cluster = new Cluster(server, { tagPatterns: PATTERNS });
      const resolve = cluster.holdFirstIncrement();
      const client = await open();
      const first = later(client.pipeline([increment('jobs:a:1')]));
      await until('the first call is in flight', () => server.all('INCREMENT').length > 0);
      const second = later(client.pipeline([increment('jobs:a:2')]));
      // On a lane of its own, the second call would end about now.
      await (await open()).expect(increment('other'), '1');
      resolve();
      await Promise.all([first, second]);
      // Calls from several threads have no order.
      const order = cluster.applied.map(keyOf).filter((it) => it !== 'other');
      if (/^(Go|Python|Rust)\//.test(key)) order.sort();
      assert.deepEqual(order, ['jobs:a:1', 'jobs:a:2']);

      cluster.applied.length = 0;
      const keys = [...KEYS, ...times(20, (at) => `jobs:${at % 5}:${at}`)];
      await client.pipeline(keys.map((it) => increment(it)));
      assert.equal(cluster.applied.length, keys.length);
      assert.deepEqual(cluster.forwarded, []);

      const spread = new Cluster(server, { tagPatterns: PATTERNS, spreadPrefixes: 'jobs: key:1' });
      const other = await open();
      await other.expect(increment('first'), '1');
      spread.applied.length = 0;
      await other.pipeline(keys.map((it) => increment(it)));
      assert.equal(spread.applied.length, keys.length);
      assert.deepEqual(spread.forwarded, []);
    },
  },
  {
    name: 'without redirects, or ordered, a client ignores groups',
    on: 'fake',
    async run({ server, open }) {
      const cluster = new Cluster(server);
      for (const [at, options] of [{ redirects: false }, { ordered: true }].entries()) {
        const client = await open(options);
        for (const key of KEYS) await client.expect(increment(key), `${at + 1}`);
      }
      assert.deepEqual([...cluster.homes.values()], [0, 0]);
    },
  },
];
