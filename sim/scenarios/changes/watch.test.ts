/** Watches on a simulated cluster: what they get, where they resume, and why they end. */
import { expect, test } from 'vitest';
import { latin1 } from '../../../src/core/commands/arguments.ts';
import {
  type WatchNews,
  WatchReader,
  watchIdOf,
} from '../../../src/core/protocol/resp/watch-pushes.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import { WatchClients } from '../../workloads/redis/watch-clients.ts';
import { type Knobs, startScenario, startThree } from '../directed.ts';
import { addCold, damage, diskBytes, jobOf, useAt, withBacklog } from '../disks/backlog.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

function textOf(news: WatchNews): string {
  if (news.kind !== 'change') return news.kind === 'end' ? news.code : news.kind;
  const fields = news.events.map(({ kind, key, type, value }) =>
    [kind, latin1(key), value === null ? type : latin1(value)].filter(Boolean).join(' '),
  );
  return fields.join(', ');
}

class Watch {
  cursor = '';
  pushes = 0;
  readonly client: ScriptedRedisClient;
  readonly #reader = new WatchReader();
  readonly #news: WatchNews[] = [];

  constructor(client: ScriptedRedisClient, words: string) {
    this.client = client;
    expect(client.ask('HELLO 3', `CHANGES WATCH w ${words}`)[1]).toBe('+OK\r\n');
  }

  get revision(): number {
    return Number(this.cursor.split(':')[1]);
  }

  /** The next pushes as text, without progress unless that is wanted. */
  next(count = 1, wantsProgress = false): string[] {
    const texts: string[] = [];
    for (let skipped = 0; texts.length < count;) {
      const news = this.#news.shift();
      if (news === undefined) this.#read();
      else {
        if (news.kind === 'change') expect(news.revision).toBeGreaterThan(this.revision);
        if (news.kind !== 'end') this.cursor = news.cursor;
        if (wantsProgress || news.kind !== 'progress') texts.push(textOf(news));
        else expect(++skipped, `only progress after [${texts}]`).toBeLessThan(100);
      }
    }
    return texts;
  }

  #read(): void {
    const [reply] = this.client.read(1);
    this.pushes++;
    if (reply!.kind === '>') this.#news.push(...this.#reader.read(reply!));
  }
}

function start(knobs: Knobs = {}) {
  const { scenario, leader, one, other, connect } = startThree(knobs);
  const open = (node: number, words: string) => new Watch(connect(node), words);
  const watch = (node: number, words: string) => {
    const opened = open(node, words);
    expect(opened.next()).toEqual(['start']);
    return opened;
  };
  const writer = connect(leader);
  /** Ten at a time, which the smallest history here can hold. */
  const fill = (count: number, commandOf: (n: number) => string) => {
    for (let from = 0; from < count; from += 10) {
      writer.ask(...Array.from({ length: 10 }, (_, n) => commandOf(from + n)));
    }
  };
  return { scenario, leader, one, other, connect, open, watch, writer, fill };
}

test('a follower pushes each change of a prefix, and a transaction whole', () => {
  const { one, watch, writer } = start();
  writer.ask('SET a/old 0');
  const [prefix, key] = [watch(one, 'PREFIX a/'), watch(one, 'KEY a/1 NOVALUES')];
  writer.ask(
    'SET a/1 x',
    'SET b y',
    'APPEND a/1 y',
    'HSET a/h f v',
    `SET a/10 ${'v'.repeat(4097)}`,
  );
  writer.ask('MULTI', 'SET a/2 z', 'SET a/2 zz', 'DEL a/1', 'SET b z', 'EXEC', 'RENAME a/2 b');
  writer.ask('SELECT 1', 'SET a/1 other', 'FLUSHDB', 'SELECT 0', 'SET a/t v PX 20');
  expect(prefix.next(8)).toEqual([
    'put a/1 x',
    'put a/1 xy',
    'put a/h hash',
    'put a/10 string',
    'put a/2 zz, delete a/1',
    'delete a/2',
    'put a/t v',
    'expire a/t',
  ]);
  writer.ask('FLUSHALL');
  expect(prefix.next()).toEqual(['flush']);
  expect(key.next(4)).toEqual(['put a/1 string', 'put a/1 string', 'delete a/1', 'flush']);
});

test('a restore ends watches, and no earlier cursor leads through it', () => {
  const { scenario, one, open, watch, writer } = start();
  const before = watch(one, 'PREFIX a');
  writer.ask(`BACKUP BEGIN 0 first ${2 ** 47}`);
  writer.ask('MULTI', 'BACKUP FILL 0 first', 'SET a/1 restored', 'EXEC');
  expect(before.next()).toEqual(['UNAVAILABLE']);
  const during = new ScriptedRedisClient(scenario, one);
  during.ask('HELLO 3', 'CHANGES WATCH w PREFIX a');
  const [, , , code, message] = during.read(1)[0]!.items.map(({ value }) => latin1(value!));
  expect([code, message]).toEqual(['UNAVAILABLE', expect.stringMatching(/restore/)]);
  writer.ask('BACKUP END 0 first');
  // The second is a revision that a key had in the old cluster.
  for (const cursor of [before.cursor, 1042]) {
    expect(open(one, `PREFIX a AFTER ${cursor}`).next()).toEqual(['COMPACTED']);
  }
  const after = watch(one, 'PREFIX a');
  writer.ask('SET a/2 new');
  expect(after.next()).toEqual(['put a/2 new']);
});

test('progress moves the cursor past other keys, and SYNC covers every write so far', () => {
  const { one, other, watch, writer, fill } = start({ historyBytesMax: 4096 });
  const quiet = watch(one, 'KEY quiet');
  fill(50, () => `SET busy ${'v'.repeat(100)}`);
  writer.ask('SET quiet 1');
  quiet.client.send(['CHANGES SYNC w']);
  expect(quiet.next(2)).toEqual(['put quiet 1', 'synced']);
  fill(50, () => `SET busy ${'v'.repeat(100)}`);
  const revision = quiet.revision + 50;
  while (!quiet.cursor.endsWith(`:${revision}`)) expect(quiet.next(1, true)).toEqual(['progress']);
  writer.ask('SET quiet 2');
  expect(watch(other, `KEY quiet AFTER ${quiet.cursor}`).next()).toEqual(['put quiet 2']);
});

test('progress comes every second under the longest election timeout too', () => {
  const { scenario, one, watch, writer } = start({
    electionTimeoutMs: NODE_DEFAULTS.electionTimeoutMs,
  });
  expect(writer.ask('CONFIG SET election-timeout 5s')).toEqual(['+OK\r\n']);
  // A node does not know the age of its state for two election timeouts after its start.
  scenario.pass(10_000);
  const quiet = watch(one, 'KEY quiet');
  const sinceUs = scenario.nowUs();
  expect(quiet.next(3, true)).toEqual(['progress', 'progress', 'progress']);
  expect(scenario.nowUs() - sinceUs).toBeLessThan(3_500_000);
});

test('a cursor that is too old, too new or foreign is refused', () => {
  const { one, open, watch, fill } = start({ historyBytesMax: 4096 });
  const { cursor } = watch(one, 'KEY k');
  fill(50, () => `SET k ${'v'.repeat(100)}`);
  const endOf = (after: string) => open(one, `KEY k AFTER ${after}`).next()[0];
  expect([cursor, '999999', '00000000:1', '1,1'].map(endOf)).toEqual([
    'COMPACTED',
    'BAD_CURSOR',
    'BAD_CURSOR',
    'BAD_CURSOR',
  ]);
});

test('bad requests get an error, and UNWATCH and RESET end a watch', () => {
  const { scenario, one, connect, watch } = start();
  expect(connect(one).ask('CHANGES WATCH w KEY k')[0]).toMatch(/needs RESP3/);
  const { client } = watch(one, 'KEY k');
  const ask = (line: string): string => {
    client.send([line]);
    for (;;) for (const text of client.texts(1)) if (!text.startsWith('>')) return text;
  };
  expect(ask('CHANGES WATCH w KEY j')).toMatch(/already has a watch/);
  expect(ask('CHANGES WATCH v KEY j AFTER x')).toMatch(/^-ERR BAD_CURSOR/);
  expect(ask('CHANGES WATCH v KEY j AFTER')).toMatch(/syntax error/);
  expect(ask(`CHANGES WATCH v PREFIX ${'p'.repeat(1025)}`)).toMatch(/cannot be longer/);
  expect(['UNWATCH w', 'UNWATCH w', 'SYNC w'].map((words) => ask(`CHANGES ${words}`))).toEqual([
    ':1\r\n',
    ':0\r\n',
    ':0\r\n',
  ]);
  expect([ask('CHANGES WATCH v KEY j'), ask('RESET')]).toEqual(['+OK\r\n', '+RESET\r\n']);
  expect(scenario.state(one).watch.watchers.bytes).toBe(0);
});

test('a stalled watcher holds no events, and then gets them all or is told', () => {
  const limits = { ...NODE_DEFAULTS.limits, unsentBytesMax: 160_000 };
  const { scenario, leader, watch, fill } = start({ limits, historyBytesMax: 1_000_000 });
  const [brief, long] = [watch(leader, 'PREFIX k'), watch(leader, 'PREFIX k')];
  const write = (count: number) => fill(count, (n) => `SET k${n} ${'v'.repeat(4000)}`);
  for (const { client } of [brief, long]) client.connection.read(false);
  write(150);
  scenario.pass(scenario.timeouts(3));
  expect(scenario.state(leader).watch.watchers.outlets.full.size).toBe(2);
  expect(scenario.state(leader).connections.unsentBytes).toBeLessThan(100_000);
  brief.client.connection.read(true);
  const keys = brief.next(150).map((text) => text.split(' ')[1]);
  expect(keys).toEqual(Array.from({ length: 150 }, (_, n) => `k${n}`));
  brief.client.connection.close(false);
  write(250);
  long.client.connection.read(true);
  let count = 0;
  for (let [text] = long.next(); text !== 'COMPACTED'; [text] = long.next()) {
    expect(text).toMatch(new RegExp(`^put k${count++} `));
  }
});

test('a large transaction comes in several pushes, and counts only with the last', () => {
  const { one, watch, writer } = start({ turnWorkMax: 64_000 });
  const all = watch(one, 'PREFIX k');
  const before = all.pushes;
  const keys = Array.from({ length: 300 }, (_, n) => `k${n}`);
  writer.ask(['MSET', ...keys.flatMap((key) => [key, 'v']), 'other', 'v']);
  expect(all.next()).toEqual([keys.map((key) => `put ${key} v`).join(', ')]);
  expect(all.pushes - before).toBeGreaterThan(3);
});

test('a snapshot ends the watches of its node, and another node still has the changes', () => {
  const { scenario, leader, one, open, watch, writer } = start({ trailingEntries: 0 });
  const first = watch(one, 'KEY k');
  scenario.isolate(one);
  writer.ask('SET k missed');
  scenario.pass(scenario.timeouts(3));
  for (const id of scenario.others(one)) scenario.snapshot(id);
  scenario.until(() => scenario.log(leader).baseIndex > scenario.log(one).lastIndex);
  scenario.heal();
  expect(first.next()).toEqual(['UNAVAILABLE']);
  expect(open(one, `KEY k AFTER ${first.cursor}`).next()).toEqual(['COMPACTED']);
  expect(watch(leader, `KEY k AFTER ${first.cursor}`).next()).toEqual(['put k missed']);
});

test('a restarted node has its history again from the log', () => {
  const { scenario, one, watch, writer } = start();
  const { cursor } = watch(one, 'KEY k');
  writer.ask('SET k 1');
  scenario.kill(one);
  writer.ask('SET k 2');
  scenario.start(one);
  scenario.converge();
  expect(watch(one, `KEY k AFTER ${cursor}`).next(2)).toEqual(['put k 1', 'put k 2']);
});

test('a node without a leader ends its watches, and starts no new one', () => {
  const { scenario, one, open, watch } = start();
  const old = watch(one, 'KEY k');
  scenario.isolate(one);
  expect([open(one, 'KEY k').next(), old.next()]).toEqual([['NO_LEADER'], ['NO_LEADER']]);
});

test.each<[string, Knobs]>([
  ['WATCH_DISABLED', { historyBytesMax: 0 }],
  ['OVERLOADED', { watcherBytesMax: 4000 }],
])('a node that cannot watch says %s', (code, knobs) => {
  const { one, open } = start(knobs);
  expect(open(one, 'KEY k').next()).toEqual([code]);
});

test('a user watches only what it may read, and a revoked right ends the watch', () => {
  const { scenario, one, connect, writer } = start();
  writer.ask(
    'ACL SETUSER u reset on nopass %R~app/* +@all',
    'ACL SETUSER w reset on nopass ~* -@all',
  );
  scenario.converge();
  const logIn = (line: string) => {
    const client = connect(one);
    expect(client.ask(line)).toEqual(['+OK\r\n']);
    client.ask('HELLO 3');
    return client;
  };
  const refused = [
    ...logIn('AUTH u any').ask('CHANGES WATCH w PREFIX ap', 'CHANGES WATCH w KEY other'),
    ...logIn('AUTH w any').ask('CHANGES WATCH w KEY app/a'),
  ];
  for (const reply of refused) expect(reply).toMatch(/^-NOPERM /);
  const own = new Watch(logIn('AUTH u any'), 'PREFIX app/');
  expect(own.next()).toEqual(['start']);
  writer.ask('SET app/a 1');
  expect(own.next()).toEqual(['put app/a 1']);
  writer.ask('ACL SETUSER u reset on nopass ~app/a +@all', 'SET app/b secret');
  expect(own.next()).toEqual(['FORBIDDEN']);
});

test('with three groups and a leader that dies, watchers miss nothing', () => {
  const scenario = startScenario(3, { settings: { groupCount: 3 } });
  const watches = new WatchClients(scenario);
  watches.start(10);
  scenario.until(() => watches.changes > 50);
  const leader = scenario.awaitLeader();
  scenario.kill(leader);
  scenario.awaitNewLeader(leader);
  scenario.start(leader);
  const { changes } = watches;
  scenario.until(() => watches.changes > changes + 100);
  watches.end();
  watches.finish(true);
  scenario.finish();
  expect(watches.ends.has('COMPACTED')).toBe(false);
});

test('resumed watches share their passes over the history, and each gets a flush', () => {
  const { scenario, one, connect, watch, writer, fill } = start({ turnWorkMax: 100_000 });
  const { cursor } = watch(one, 'KEY quiet');
  fill(600, (n) => `SET k${n} v`);
  writer.ask('SELECT 1', 'SET k100 other', 'FLUSHDB', 'SELECT 0', 'FLUSHDB');
  const client = connect(one);
  client.ask('HELLO 3');
  const keys = Array.from({ length: 30 }, (_, n) => `k${20 * n}`);
  client.send(keys.map((key) => `CHANGES WATCH ${key} KEY ${key} AFTER ${cursor}`));
  const seen = new Map(keys.map((key) => [key, [] as string[]]));
  while ([...seen.values()].some((texts) => !texts.includes('progress'))) {
    const reply = client.read(1)[0]!;
    if (reply.kind !== '>') continue;
    seen.get(watchIdOf(reply)!)!.push(...new WatchReader().read(reply).map(textOf));
  }
  for (const [key, texts] of seen) {
    expect(texts.slice(0, 4)).toEqual(['start', `put ${key} v`, 'flush', 'progress']);
  }
  const { ownReads, watchers } = scenario.state(one).watch;
  expect(ownReads + watchers.search.reads).toBeLessThan(4 * 600);
});

/** A node with the cold strings `a/1` to `a/3`, and a cursor from before they have got an expiry. */
function withRenewedCold() {
  const backlog = withBacklog(1);
  const { scenario, redis } = backlog;
  const open = (words: string) => new Watch(new ScriptedRedisClient(scenario, 1), words);
  addCold(backlog, 3, ...[1, 2, 3].map((n) => ['SET', `a/${n}`, jobOf(1000 + n)]));
  const first = open('PREFIX a/ NOVALUES');
  first.next();
  const { cursor } = first;
  const { cold } = scenario.replica(1)!.store.slab;
  const { readNow } = cold;
  const counted = { reads: 0 };
  cold.readNow = (...range) => ++counted.reads > 0 && readNow!(...range);
  redis.ask('EXPIRE a/1 900', 'EXPIRE a/2 900', 'EXPIRE a/3 900');
  expect(first.next(3)).toEqual(['put a/1 string', 'put a/2 string', 'put a/3 string']);
  expect([counted.reads, cold.reads]).toEqual([0, 0]);
  return { ...backlog, resume: () => open(`PREFIX a/ AFTER ${cursor}`) };
}

const COLD_PUTS = [1, 2, 3].map((n) => `put a/${n} ${jobOf(1000 + n)}`);

test('the event of a new expiry has its string, whether that is hot or cold, and only a watcher reads it', () => {
  const { redis, resume } = withRenewedCold();
  const watch = resume();
  expect(watch.next(4)).toEqual(['start', ...COLD_PUTS]);
  const hot = 'h'.repeat(4096);
  redis.ask('PERSIST a/1', `SET a/1 ${hot}`, 'EXPIRE a/1 9', 'GETEX a/2 EX 9', 'DEL a/2');
  expect(watch.next(5)).toEqual([
    COLD_PUTS[0],
    `put a/1 ${hot}`,
    `put a/1 ${hot}`,
    COLD_PUTS[1],
    'delete a/2',
  ]);
});

test('such an event follows its string to another file, and the history ends where a string is gone', () => {
  const { scenario, redis, resume } = withRenewedCold();
  const { files } = scenario.replica(1)!.store.slab.cold;
  const old = [...files.keys()];
  // Garbage makes the newest file sparse too.
  redis.ask(['RPUSH', 'queue', ...Array.from({ length: 60 }, (_, n) => jobOf(2000 + n))]);
  scenario.until(() => useAt(scenario, 1).coldValues === 263);
  redis.ask('DEL queue');
  scenario.until(() => !old.some((number) => files.has(number)));
  expect(resume().next(4)).toEqual(['start', ...COLD_PUTS]);
  redis.ask('DEL a/1 a/2 a/3');
  scenario.until(() => diskBytes(scenario, 1) === 0);
  expect(resume().next(2)).toEqual(['start', 'COMPACTED']);
});

test('a damaged string is in no event', () => {
  const { scenario, resume } = withRenewedCold();
  damage(scenario, 1, jobOf(1002));
  expect(resume().next(2)).toEqual(['start', 'COMPACTED']);
});
