/** Leases, locks and elections. The rules of time run against the fake, where no election disturbs them. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Call, hex, later } from '../runner/driver.ts';
import {
  answer,
  call,
  direct,
  get,
  integer,
  PATIENCE_MS,
  put,
  refuse,
  type Script,
  until,
} from '../runner/script.ts';
import type { Fate, ScriptedServer } from '../runner/server.ts';
import { cursorAt, events, watchPush } from '../runner/subscribers.ts';

const HELD: Call = { op: 'held' };
const RELEASE: Call = { op: 'release' };
const LOST = 'LEASE_LOST not-applied';
const TOKEN = answer(':7\r\n', 7);
const REGAINED: Call = { op: 'regained' };
const GONE = answer('-NOLEASE No.\r\n');
const OK = answer('+OK\r\n', 8);

/** It needs no renewal while the script runs. */
const lock = (key: string, more = {}): Call => ({
  op: 'lock',
  key,
  ttlMs: 10 * PATIENCE_MS,
  ...more,
});
const guardedPut = (key: string, value: string): Call => ({ op: 'guardedPut', key, value });

/** Answers the LEASE commands, and returns the list of their verbs so far. */
function serveLeases(server: ScriptedServer, fateOf: (verb: string) => Fate): string[] {
  const verbs: string[] = [];
  server.rule = ({ command, payload }) => {
    if (command !== 'CALL') return undefined;
    verbs.push(/GRANT|RENEW|REVOKE|GUARD/.exec(payload.toString('latin1'))![0]);
    return fateOf(verbs.at(-1)!);
  };
  return verbs;
}

export const LOCKS: Script[] = [
  {
    name: 'a lock renews itself',
    on: 'fake',
    async run({ server, open }) {
      const client = await open();
      // A busy machine may lose a short lease. Then a longer one is tried.
      for (let ttlMs = 450; ; ttlMs *= 2) {
        const renewals = [OK, refuse('QUOTA_EXCEEDED'), OK, OK];
        const verbs = serveLeases(server, (verb) =>
          verb === 'GRANT' ? TOKEN : (renewals.shift() ?? GONE),
        );
        // The lease of an earlier round may still renew itself. It must not use up these replies.
        const [name, { rule }] = [`lock of ${ttlMs} ms`, server];
        server.rule = (request) =>
          request.command === 'CALL' && !request.payload.includes(name) ? GONE : rule(request);
        await client.expect(lock(name, { ttlMs }), 7);
        const { error } = await client.start({ op: 'ended' });
        assert.equal(error?.code, 'LEASE_LOST');
        if (error.message.includes('in time')) continue;
        assert.equal(verbs.filter((verb) => verb === 'RENEW').length, 5);
        return await client.expect(HELD, false);
      }
    },
  },
  {
    name: 'a holder that cannot renew is told by its own clock',
    on: 'fake',
    async run({ server, open }) {
      const client = await open();
      const { promise: after, resolve: reply } = Promise.withResolvers<void>();
      let grantedAt = 0;
      const verbs = serveLeases(server, (verb) => {
        if (verb === 'GRANT') grantedAt = performance.now();
        return verb === 'GRANT' ? TOKEN : { ...GONE, after };
      });
      await client.expect(lock('a', { ttlMs: 1000 }), 7);
      const ended = later(client.expect({ op: 'ended' }, LOST));
      await sleep(Math.max(0, grantedAt + 810 - performance.now()));
      await client.expect(HELD, false);
      await ended;
      reply();
      await client.expect(REGAINED, false);
      await client.expect(HELD, false);
      await client.expect(guardedPut('b', ''), LOST);
      await client.expect(RELEASE, false);
      assert(!verbs.includes('GUARD') && !verbs.includes('REVOKE'));
    },
  },
  {
    name: 'a holder goes on if its lease has outlived an outage',
    on: 'fake',
    async run({ server, open }) {
      const client = await open();
      let renewal = refuse('QUOTA_EXCEEDED');
      const verbs = serveLeases(server, (verb) => (verb === 'GRANT' ? TOKEN : renewal));
      await client.expect(lock('a', { ttlMs: 1000 }), 7);
      await client.expect({ op: 'ended' }, LOST);
      await client.expect(guardedPut('b', ''), LOST);
      renewal = OK;
      await client.expect(REGAINED, true);
      const before = verbs.length;
      await until('it renews again', () => verbs.length >= before + 2);
      renewal = GONE;
      await client.expect({ op: 'ended' }, LOST);
      await until('it has ended', async () => !(await client.must(REGAINED)));
    },
  },
  {
    name: 'a late renewal at the end of an outage is repeated before the holder goes on',
    on: 'fake',
    async run({ server, open }) {
      const client = await open();
      let renewal = refuse('QUOTA_EXCEEDED');
      const early = serveLeases(server, (verb) => (verb === 'GRANT' ? TOKEN : renewal));
      await client.expect(lock('a', { ttlMs: 1000 }), 7);
      await client.expect({ op: 'ended' }, LOST);
      await until('a renewal has failed', () => early.length > 2);
      const verbs: string[] = serveLeases(server, () =>
        verbs.length === 1 ? { ...OK, after: sleep(500) } : renewal,
      );
      await until('it renews again', () => verbs.length > 1);
      await client.expect(HELD, false);
      renewal = OK;
      await client.expect(REGAINED, true);
    },
  },
  {
    name: 'a lease that its program has left is not kept alive',
    on: 'fake',
    async run({ server, open }) {
      const client = await open();
      let renewal = refuse('QUOTA_EXCEEDED');
      let verbs = serveLeases(server, (verb) => (verb === 'GRANT' ? TOKEN : renewal));
      await client.expect(lock('a', { ttlMs: 1000 }), 7);
      await client.expect({ op: 'ended' }, LOST);
      renewal = OK;
      verbs = serveLeases(server, () => renewal);
      await until('it is found alive', () => verbs.length > 0);
      // Only time can show that nothing more is sent.
      await sleep(1500);
      await client.expect(REGAINED, false);
    },
  },
  {
    name: 'a waiter does not poll',
    on: 'fake',
    async run({ server, open }) {
      const client = await open({ backoffMaxMs: 10 });
      let fate = answer('_\r\n');
      const first = [fate, fate, refuse('RESTORING')];
      const verbs = serveLeases(server, () => first.shift() ?? fate);
      const untilGrants = (count: number) => until(`${count} grants`, () => verbs.length >= count);
      const locked = later(client.expect(lock('a'), 7));
      await untilGrants(2);
      assert.equal(server.subscribers[0]!.commands.at(-1), 'CHANGES WATCH w KEY a NOVALUES');
      server.subscribers[0]!.send(
        events(2, ['put', 2, 'a', 'lease', null]) + watchPush('progress', cursorAt(3), 0),
      );
      await sleep(400);
      assert.equal(verbs.length, 2);
      server.subscribers[0]!.send(events(4, ['expire', 4, 'a', null, null]));
      // It outlasts the refusal.
      await untilGrants(4);
      // The release may have been in the gap.
      fate = TOKEN;
      server.subscriberRule = (words) =>
        words.includes('AFTER') ? `+OK\r\n${watchPush('end', 'COMPACTED', 'No.')}` : undefined;
      server.subscribers[0]!.socket.end();
      await locked;
      assert.equal(verbs.length, 5);
      await until('the watch is closed', () => server.sockets.size === 1);
      await client.expect(RELEASE, true);
    },
  },
  {
    name: 'locks and guarded writes',
    on: 'real',
    async run(world) {
      const [first, second] = [await direct(world, { db: 6 }), await direct(world, { db: 6 })];
      const [name, key] = [world.key, `${world.key}data`];
      const token = await first.must<number>(lock(name));
      await second.expect(lock(name, { waitMs: 0 }), null);
      await second.expect(lock(name, { waitMs: 100 }), null);
      const waiting = later(second.must<number>(lock(name)));
      await first.expect(guardedPut(key, '1'), null);
      await first.expect({ op: 'guardedCall', words: ['INCR', key] }, integer(2));
      await first.expect({ op: 'guardedCall', words: ['LPOP', key] }, 'COMMAND_FAILED not-applied');
      const calls = [call('INCR', key), call('LPOP', key), call('INCR', key)];
      const [three, failed, four] = await first.must<object[]>({ op: 'guardedAll', calls });
      assert.deepEqual([three, Object.keys(failed!), four], [integer(3), ['error'], integer(4)]);
      await first.expect(lock(key), 'WRONG_TYPE not-applied');
      await first.expect(HELD, true);
      await first.expect(RELEASE, true);
      await first.expect(RELEASE, false);
      assert((await waiting) > token, 'the token did not rise');
      await first.expect(guardedPut(key, 'released'), LOST);
      // Only the cluster knows that the second holder has been replaced.
      await first.expect({ op: 'delete', key: name }, true);
      await first.must(lock(name));
      await second.expect(HELD, true);
      await second.expect(guardedPut(key, 'replaced'), LOST);
      await second.expect({ op: 'ended' }, LOST);
      await first.expect(get(key), '4');
      await first.expect(RELEASE, true);
    },
  },
  {
    name: 'keys that share a lease',
    on: 'real',
    async run(world) {
      const [client, prefix] = [await direct(world), world.key];
      const keys = [`${prefix}a`, `${prefix}b`, `${prefix}c`];
      const name = await client.must<string>({ op: 'lease', prefix, ttlMs: 10 * PATIENCE_MS });
      assert(name.startsWith(prefix) && name.length >= prefix.length + 32, name);
      for (const key of keys) await client.must({ op: 'attach', key, value: 'up' });
      await client.must(put(keys[2]!, 'kept'));
      await client.expect({ op: 'getMany', keys }, ['up', 'up', 'kept']);
      await client.expect(RELEASE, true);
      await client.expect({ op: 'getMany', keys }, [null, null, 'kept']);
      await client.expect({ op: 'attach', key: keys[0], value: '' }, LOST);
    },
  },
  {
    name: 'an election through a failover',
    on: 'real',
    async run(world) {
      const [first, second, { key }] = [await direct(world), await direct(world), world];
      const observe = { op: 'observe', key };
      await second.expect(observe, null);
      const token = await first.must<number>(lock(key, { value: 'first' }));
      await second.expect(observe, { token, value: hex('first') });
      const elected = later(second.must<number>(lock(key, { value: 'second' })));
      const moved = later(second.expect(observe, { token, value: hex('moved') }));
      await world.backend.killLeader();
      await first.must({ op: 'setValue', value: 'moved' });
      await moved;
      await first.expect(RELEASE, true);
      const leader = { token: await elected, value: hex('second') };
      await first.expect({ op: 'holder', key }, leader);
      await second.expect(observe, leader);
      await second.expect(RELEASE, true);
      await first.expect({ op: 'holder', key }, null);
      for (const client of [first, second]) await client.must({ op: 'close' });
    },
  },
];
