import { describe, expect, test } from 'vitest';
import type { GroupId } from '../../../src/base/units.ts';
import { latin1 } from '../../../src/core/commands/arguments.ts';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { isLeaderless } from '../../../src/node/feeds/progress.ts';
import type { ScriptedRedisClient } from '../redis-client.ts';
import { SpreadCluster } from '../spread-cluster.ts';

const wordsOf = (reply: RespReply): string[] =>
  reply.items.length > 0 ? reply.items.flatMap(wordsOf) : [textOf(reply) ?? 'null'];
const next = (client: ScriptedRedisClient): string => wordsOf(client.read(1)[0]!).join(' ');

/** The next push of a watch that is no progress. */
function nextNews(client: ScriptedRedisClient): string[] {
  for (let left = 20; left > 0; left--) {
    const words = wordsOf(client.read(1)[0]!).slice(2);
    if (words[0] !== 'progress') return words;
  }
  throw new Error('the watch reports only progress');
}

function watch(cluster: SpreadCluster, words: string, node = cluster.outsider) {
  const client = cluster.connect(node);
  client.ask('HELLO 3', `CHANGES WATCH w ${words}`);
  const [kind, cursor] = nextNews(client);
  return { client, kind, cursor: cursor! };
}

/** The values of the next `count` puts. */
function values(client: ScriptedRedisClient, count: number): string[] {
  const found: string[] = [];
  while (found.length < count) {
    const [kind, ...rest] = nextNews(client);
    expect(kind, rest.join(' ')).toBe('events');
    for (let at = 2; at < rest.length; at += 5) found.push(rest[at + 4]!);
  }
  return found;
}

describe('at a node without the replica', () => {
  test('a subscriber gets messages and notifications once, also across a change of leader', () => {
    const cluster = new SpreadCluster();
    const [listener, client] = [cluster.connect(), cluster.connect()];
    client.ask('CONFIG SET notify-keyspace-events KA');
    listener.send(['SUBSCRIBE news __keyspace@0__:{a}']);
    listener.read(2);
    cluster.scenario.pass(100);
    const send = (text: string) =>
      client.send(['MULTI', 'INCR {a}', `PUBLISH news ${text}`, 'EXEC']);
    send('one');
    client.read(4);
    cluster.loseReplies(() => send('two'));
    send('three');
    const got = Array.from({ length: 6 }, () => next(listener).split(' ')[2]);
    expect(got).toEqual(['incrby', 'one', 'incrby', 'two', 'incrby', 'three']);
  });

  test('a subscriber that began without a silent group gets none of its older messages', () => {
    const cluster = new SpreadCluster({ electionTimeoutMs: 200, requestTimeoutMs: 1_500 });
    const { scenario, leader, outsider, group } = cluster;
    if (scenario.leader() === leader) scenario.transfer(leader, outsider);
    scenario.until(() => ![null, leader].includes(scenario.leader()));
    cluster.connect().ask('SUBSCRIBE {a}');
    const rule = scenario.hold(leader, outsider);
    cluster.connect(leader).ask('PUBLISH {a} old');
    const state = scenario.state(outsider);
    scenario.until(() => isLeaderless(state, state.routes[group]!), { stepUs: 20_000 });
    const late = cluster.connect();
    expect(late.ask('SUBSCRIBE {a}')[0]).toContain('subscribe');
    scenario.release(rule);
    scenario.until(() => late.isClosed, { ms: 1_000 });
    expect(late.texts()).toEqual([]);
  });

  test('a message larger than an answer arrives whole', () => {
    const cluster = new SpreadCluster({ turnWorkMax: 250_004 });
    const listener = cluster.connect();
    const text = 'abcdefg'.repeat(40_000);
    listener.ask('SUBSCRIBE {a}');
    cluster.connect(cluster.leader).ask(['PUBLISH', '{a}', text], 'PUBLISH {a} small');
    expect(listener.read(2).map(({ items }) => latin1(items[2]!.value!) === text)).toEqual([
      true,
      false,
    ]);
  });

  test('blocked clients get each element once, also if the leader dies during a pop', () => {
    const cluster = new SpreadCluster();
    const { scenario, outsider } = cluster;
    const [first, second, reader] = [cluster.connect(), cluster.connect(), cluster.connect()];
    const pusher = cluster.connect(cluster.leader);
    const block = (client: ScriptedRedisClient, command: string): void => {
      const { blocked } = scenario.state(outsider).waiters;
      client.send([command]);
      scenario.until(() => scenario.state(outsider).waiters.blocked > blocked);
    };
    block(reader, 'XREAD BLOCK 0 STREAMS {a}s $');
    block(first, 'BZPOPMIN {a}z 0');
    pusher.ask('ZADD {a}z 1 m', 'XADD {a}s 1-1 f v');
    expect([next(first), next(reader)]).toEqual(['{a}z m 1', '{a}s 1-1 f v']);
    block(first, 'BLPOP {a}q 0');
    block(second, 'BLPOP {a}q 0');
    pusher.send(['RPUSH {a}q x']);
    scenario.until(() => scenario.state(outsider).waiters.mayHoldElements, { stepUs: 5 });
    cluster.loseReplies(() => {});
    expect(next(first)).toBe('{a}q x');
    expect(first.ask('RPUSH {a}q y z')).toEqual([':2\r\n']);
    expect(next(second)).toBe('{a}q y');
  });

  test.each(['waits', 'has left'])(
    'an element is not lost if the feed breaks with the leader, and its client %s',
    (how) => {
      const cluster = new SpreadCluster();
      const { scenario, outsider, leader, group } = cluster;
      const { waiters } = scenario.state(outsider);
      const client = cluster.connect();
      client.send(['BLPOP {a}q 0']);
      scenario.until(() => waiters.blocked > 0);
      cluster.connect(leader).send(['RPUSH {a}q x']);
      scenario.until(() => waiters.mayHoldElements, { stepUs: 5 });
      if (how === 'has left') client.connection.close(false);
      cluster.loseReplies(() => {});
      // After a restart, the other replicas have no report of the pop.
      const others = scenario.others(outsider).filter((id) => id !== leader);
      scenario.pass(100);
      scenario.isolate(outsider);
      scenario.powerCycle(others);
      scenario.until(() => scenario.leader(group) !== null);
      scenario.pass(200);
      scenario.heal();
      scenario.until(() => !waiters.mayHoldElements);
      const holder = how === 'waits' ? client : cluster.connect();
      if (how === 'has left') holder.send(['BLPOP {a}q 1']);
      expect(next(holder)).toBe('{a}q x');
    },
  );

  test('an entry with more messages than any queue holds closes subscribers here and at the leader', () => {
    const cluster = new SpreadCluster({ messageBytesMax: 12_000 });
    const listeners = [cluster.connect(), cluster.connect(cluster.leader)];
    for (const listener of listeners) listener.ask('SUBSCRIBE {a}');
    const messages = Array.from({ length: 100 }, (_, n) => `PUBLISH {a} ${n}`);
    cluster.connect(cluster.leader).ask('MULTI', ...messages, 'EXEC');
    cluster.scenario.until(() => listeners.every(({ isClosed }) => isClosed));
    expect(listeners.flatMap((listener) => listener.texts())).toEqual([]);
  });

  test('an entry with more changes than any history holds ends watches here and at the leader', () => {
    const cluster = new SpreadCluster({ messageBytesMax: 12_000, historyBytesMax: 12_000 });
    const watches = [cluster.outsider, cluster.leader].map((node) =>
      watch(cluster, 'PREFIX {a}', node),
    );
    const pairs = Array.from({ length: 200 }, (_, n) => [`{a}${n}`, 'v'.repeat(200)]);
    expect(cluster.connect(cluster.leader).ask(['MSET', ...pairs.flat()])).toEqual(['+OK\r\n']);
    for (const { client } of watches) expect(nextNews(client).join(' ')).toMatch(/^end /);
  });

  test('a cached key is invalidated', () => {
    const cluster = new SpreadCluster();
    const client = cluster.connect();
    client.ask('HELLO 3', 'CLIENT TRACKING ON');
    cluster.scenario.pass(400);
    client.texts();
    client.ask('GET {a}');
    cluster.connect(cluster.leader).ask('SET {a} 1');
    expect(next(client)).toBe('invalidate {a}');
  });

  test('a watch gets every change once, across a change of leader', () => {
    const cluster = new SpreadCluster();
    const [all, one] = [watch(cluster, 'PREFIX {'), watch(cluster, 'KEY {a}')];
    const writer = cluster.connect();
    writer.ask('SET {a} 1');
    cluster.loseReplies(() => writer.send(['SET {a} 2']));
    writer.send(['SET {a} 3']);
    for (const { client } of [all, one]) expect(values(client, 3)).toEqual(['1', '2', '3']);
  });

  test('a watch goes on from a cursor that is older than the feed', () => {
    const cluster = new SpreadCluster({ turnWorkMax: 64 * 1024 });
    const { client: first, cursor } = watch(cluster, 'PREFIX {', cluster.leader);
    const numbers = Array.from({ length: 60 }, (_, n) => `${n}`);
    first.connection.close(false);
    const writer = cluster.connect(cluster.leader);
    writer.ask(...numbers.flatMap((n) => [`SET {a}${n} ${n}`, `SET x{a} ${n}`]));
    const { client } = watch(cluster, `PREFIX { AFTER ${cursor}`);
    writer.ask('SET {a} last');
    expect(values(client, 61)).toEqual([...numbers, 'last']);
  });

  test("many resumed watches share a pass over the leader's history", () => {
    const cluster = new SpreadCluster({ turnWorkMax: 256 * 1024 });
    const { client: first, cursor } = watch(cluster, 'KEY {a}', cluster.leader);
    first.connection.close(false);
    const writer = cluster.connect(cluster.leader);
    const fill = Array.from({ length: 500 }, (_, n) => `{a}busy${n} v`).join(' ');
    writer.ask('SET {a}0 1', `MSET {a}1 1 ${fill} {a}2 1`, `MSET ${fill}`, 'SET {a}0 2');
    const client = cluster.connect();
    client.ask('HELLO 3');
    const seen = Array.from({ length: 60 }, (): string[] => []);
    client.send(seen.map((_, n) => `CHANGES WATCH ${n} KEY {a}${n} AFTER ${cursor}`));
    for (const current = new Set(); current.size < seen.length;) {
      const [, id, kind, ...rest] = wordsOf(client.read(1)[0]!);
      expect(kind).not.toBe('end');
      if (kind === 'progress') current.add(id);
      for (let at = 6; kind === 'events' && at < rest.length; at += 5)
        seen[Number(id)]!.push(rest[at]!);
    }
    expect(seen).toEqual([['1', '2'], ['1'], ['1'], ...Array(57).fill([])]);
    expect(cluster.scenario.state(cluster.leader).watch.ownReads).toBeLessThan(8 * 1000);
  });

  test('a watch gets a cold string with its new expiry, from the past and from the feed', () => {
    const cluster = new SpreadCluster({ storeMemoryBytesMax: 1 });
    const [writer, value] = [cluster.connect(cluster.leader), 'v'.repeat(600)];
    writer.ask(`SET {a} ${value}`);
    const { cold } = cluster.scenario.replica(cluster.leader, cluster.group)!.store.slab;
    cluster.scenario.until(() => cold.stubs === 1);
    const { cursor } = watch(cluster, 'KEY {a} NOVALUES', cluster.leader);
    writer.ask('EXPIRE {a} 900');
    const { client } = watch(cluster, `KEY {a} AFTER ${cursor}`);
    expect(values(client, 1)).toEqual([value]);
    writer.ask('PERSIST {a}', 'SET {a} short');
    expect(values(client, 2)).toEqual([value, 'short']);
  });

  // Another question could be answered with COMPACTED, although the watcher lacks nothing.
  test('a watch asks the leader no more once it has the last event that it lacked', () => {
    const cluster = new SpreadCluster({ turnWorkMax: 64 * 1024 });
    const { scenario, group } = cluster;
    const { cursor } = watch(cluster, 'KEY {a}', cluster.leader);
    const writer = cluster.connect(cluster.leader);
    // Each value fills a batch.
    writer.ask(...Array<string>(30).fill(`SET {a} ${'v'.repeat(600)}`));
    const { revision } = scenario.replica(cluster.leader, group)!.store;
    watch(cluster, `KEY {a} AFTER ${cursor}`);
    writer.send(['SET x{a} later']);
    const { watchers, backfills } = scenario.state(cluster.outsider).watch;
    const [watcher] = watchers.all;
    scenario.until(() => watcher!.revisions[group]! >= revision, { stepUs: 10 });
    expect(backfills.isBusy).toBe(false);
  });

  test('a cursor may name only the groups that the watch follows', () => {
    const cluster = new SpreadCluster();
    const { scenario } = cluster;
    const writer = cluster.connect();
    writer.ask(...cluster.keysOfAll().map((key) => `SET ${key} v`), 'SET {a} 1');
    const revisionOf = (group: GroupId) =>
      scenario.replica(scenario.leader(group)!, group)!.store.revision;
    const [own, all] = [revisionOf(cluster.group), scenario.groups.slice(1).map(revisionOf)];
    writer.ask('SET {a} 2');
    for (const words of [`PREFIX {a} AFTER ${own}`, `PREFIX { AFTER ${all}`]) {
      expect(values(watch(cluster, words).client, 1), words).toEqual(['2']);
    }
    expect(watch(cluster, `PREFIX { AFTER ${own}`)).toMatchObject({ cursor: 'BAD_CURSOR' });
  });

  test('a feed ends soon after its last use', () => {
    const cluster = new SpreadCluster({ requestTimeoutMs: 500, forwardIdleMs: 500 });
    const { scenario, outsider, group } = cluster;
    const { client } = watch(cluster, 'KEY {a}');
    const remote = () =>
      scenario.state(outsider).routes.filter(({ routing }) => routing.feed.isRemote);
    expect(remote().map(({ id }) => id)).toEqual([group]);
    client.connection.close(false);
    scenario.until(() => remote().length === 0);
    scenario.pass(600);
    cluster.connect().ask('SET {a} 1');
    expect(scenario.replica(cluster.leader, group)!.routing.journal.bytes).toBe(0);
  });
});

test('watchers and subscribers miss nothing while groups move to and from their nodes', () => {
  const cluster = new SpreadCluster({ balanceMs: 50 }, {}, 1);
  const { scenario } = cluster;
  const founders = scenario.world.nodes.slice(0, 4);
  const held = () =>
    founders
      .map((id) =>
        scenario
          .state(id)
          .groups.map((it) => it.id)
          .join(),
      )
      .join(' ');
  const watchers = founders.map((id) => watch(cluster, 'PREFIX {', id).client);
  const listeners = founders.map((id) => cluster.connect(id));
  for (const listener of listeners) listener.ask('PSUBSCRIBE *');
  const writer = cluster.connect();
  const tags = cluster.keysOfAll().map((key) => `{${key}}`);
  let count = 0;
  const writeUntil = (isDone: () => boolean): void => {
    for (; !isDone(); count++) {
      writer.ask(...tags.flatMap((tag) => [`SET ${tag} ${count}`, `PUBLISH ${tag} ${count}`]));
      for (const client of watchers) expect(values(client, 3)).toEqual(tags.map(() => `${count}`));
      for (const listener of listeners) {
        expect(listener.read(3).map(({ items }) => textOf(items[3]!))).toEqual(
          tags.map(() => `${count}`),
        );
      }
      scenario.pass(40);
      expect(count).toBeLessThan(500);
    }
  };
  const before = held();
  expect(cluster.operator().ask('MEMBER ADD 5 node:5')[0]).not.toMatch(/^-/);
  writeUntil(() => held() !== before);
  cluster.operator().ask('MEMBER REMOVE 5');
  writeUntil(() => scenario.state(5).roster.standing === 'removed');
});
