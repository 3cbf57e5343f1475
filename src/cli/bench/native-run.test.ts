/** The native load against the JavaScript one: the same requests, the same counts. */
import dns from 'node:dns';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { tinyServers } from '../../client/testing/open-servers.ts';
import { type Fate, type Seen, TinyServer } from '../../client/testing/tiny-server.ts';
import { bestImplementation } from '../../runtime/native/choice.ts';
import { runNativeShares } from './native-run.ts';
import { fillSharesOf, type Plan, sharesOf } from './plan.ts';
import { tableReport } from './report.ts';
import { type Finding, runShares } from './run.ts';
import { PLAN as SMALL } from './testing/plan-fixture.ts';

const { addon, reason } = bestImplementation();

const serve = tinyServers();

const PLAN: Plan = {
  ...SMALL,
  connections: 1,
  operations: 2000,
  mix: { get: 5, put: 3, del: 1 },
  keys: 1000,
  threads: { native: 2, node: 1 },
};

function good(finding: Finding | string): Finding {
  if (typeof finding === 'string') throw new Error(finding);
  return finding;
}

describe.skipIf(addon === null)(`the native load (skipped without it: ${reason})`, () => {
  const run = async (plan: Plan, shares = sharesOf(plan)) =>
    good(await runNativeShares(addon!, plan, shares));

  test.each(['uniform', 'zipfian'] as const)(
    'sends, byte for byte, what the JavaScript load sends: %s keys',
    async (distribution) => {
      const [left, right] = [await serve(), await serve()];
      const plan = { ...PLAN, distribution, isStale: true };
      await run({ ...plan, addresses: [left.address] });
      await runShares(
        { ...plan, addresses: [right.address] },
        sharesOf({ ...plan, addresses: [right.address] }),
      );
      expect(left.seen.length).toBe(2000);
      expect(left.seen).toEqual(right.seen);
    },
  );

  test('each connection has its own seed, regardless of threads', async () => {
    const keysOf = async (threads: number) => {
      const server = await serve();
      const plan = { ...PLAN, addresses: [server.address], connections: 5 };
      await run({ ...plan, threads: { native: threads, node: 1 } });
      return server.seen.map(({ key }) => key).sort();
    };
    const keys = await keysOf(1);
    expect(new Set(keys).size).toBeGreaterThan(800);
    expect(await keysOf(3)).toEqual(keys);
  });

  test('counts operations, misses and refusals as the JavaScript load does', async () => {
    const fateOf = ({ command, key }: Seen): Fate =>
      command === 2 && key.endsWith('7') ? 'OVERLOADED' : 'answer';
    const [left, right] = [await serve(fateOf), await serve(fateOf)];
    const ours = await run({ ...PLAN, addresses: [left.address] });
    const plan = { ...PLAN, addresses: [right.address] };
    const theirs = good(await runShares(plan, sharesOf(plan)));
    const counts = ({ tally }: Finding) => ({
      done: tally.latencies.map(({ total }) => total),
      misses: tally.misses,
      errors: tally.errors,
      reasons: [...tally.reasons],
    });
    expect(counts(ours)).toEqual(counts(theirs));
    expect(ours.tally.reasons.get('OVERLOADED')).toBeGreaterThan(20);
  });

  test('its latencies are between zero and the total time', async () => {
    const server = await serve();
    const { tally, seconds, load } = await run({ ...PLAN, addresses: [server.address] });
    const { latency } = tally.total();
    expect(load).toBe('native');
    expect(latency.total).toBe(2000);
    expect(latency.quantile(0.5)).toBeGreaterThan(0);
    expect(latency.maximum).toBeLessThanOrEqual(Math.ceil(seconds * 1e6));
  });

  test('the report says where the load came from', async () => {
    const server = await serve();
    const plan = { ...PLAN, addresses: [server.address] };
    expect(tableReport(plan, await run(plan))).toContain('load from native threads: 1 threads');
  });

  test('filling writes its keys in order', async () => {
    const server = await serve();
    const plan = { ...PLAN, addresses: [server.address], keys: 10 };
    await run(plan, fillSharesOf(plan));
    expect([...server.store.keys()]).toEqual(
      Array.from({ length: 10 }, (_, key) => `key:${`${key}`.padStart(12, '0')}`),
    );
  });

  test('every address of a name is tried, and both loads say why none accepts', async () => {
    const server = await TinyServer.open();
    const found = [
      { address: '::1', family: 6 },
      { address: '127.0.0.1', family: 4 },
    ];
    const answer = (_: string, { all }: dns.LookupOptions, done: (...result: unknown[]) => void) =>
      process.nextTick(done, null, all ? found : '::1', 6);
    const lookup = vi.spyOn(dns, 'lookup').mockImplementation(answer as never);
    onTestFinished(() => lookup.mockRestore());
    const plan = { ...PLAN, addresses: [{ ...server.address, host: 'localhost' }], operations: 10 };
    await run(plan).finally(() => server.close());
    expect(server.seen.length).toBe(10);
    expect(await runNativeShares(addon!, plan, sharesOf(plan))).toContain('::1');
    expect(await runShares(plan, sharesOf(plan))).toContain('connect E');
  });

  test('reports a refused connection and an unknown host', async () => {
    const server = await TinyServer.open();
    const { address } = server;
    await server.close();
    const plan = { ...PLAN, addresses: [address] };
    expect(await runNativeShares(addon!, plan, sharesOf(plan))).toBe('Connection refused');
    const nowhere = { ...PLAN, addresses: [{ host: 'nowhere.invalid', port: 1 }] };
    expect(await runNativeShares(addon!, nowhere, sharesOf(nowhere))).toContain('nowhere.invalid');
  });
});
