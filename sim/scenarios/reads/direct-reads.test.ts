/** What clients get from the reader, and what operators see of it. */
import { describe, expect, test } from 'vitest';
import { STATUS } from '../../../src/core/types.ts';
import { LentClient, MISSING, PLACES, startLent } from '../lent-client.ts';
import { bulk, ScriptedRedisClient } from '../redis-client.ts';

const OK = '+OK\r\n';
const OLD = bulk('old');
const DAY_MS = 86_400_000;

function fieldsOf(text: string, names: readonly string[]): number[] {
  return names.map((name) => Number(new RegExp(`\\b${name}[:=](\\d+)`).exec(text)?.[1] ?? 0));
}

const growth = (before: string, after: string, names: readonly string[]): number[] =>
  fieldsOf(after, names).map((value, at) => value - fieldsOf(before, names)[at]!);

describe.each(PLACES)('at a %s', (place) => {
  test('the reader answers in RESP2, RESP3 and frames, from the right database', () => {
    const { scenario, node, writer, reader } = startLent(place);
    expect(reader.askDirectly('GET k', 'MGET k none')).toEqual([OLD, `*2\r\n${OLD}${MISSING}`]);
    reader.ask('HELLO 3', 'SELECT 2');
    reader.awaitLoan();
    expect(reader.askDirectly('GET k')).toEqual(['_\r\n']);
    writer.ask('SELECT 2', 'SET k two');
    expect(reader.askDirectly('GET k')).toEqual([bulk('two')]);
    writer.ask('FLUSHDB');
    expect(reader.askDirectly('GET k')).toEqual(['_\r\n']);

    const native = scenario.client(node);
    const direct = reader.countDirect(() => {
      for (let n = 0; n < 2; n++) {
        native.get('k');
        expect(native.answer()).toMatchObject({ status: STATUS.VALUE, value: 'old' });
      }
    });
    expect(direct).toBe(1);
    expect(native.replies[1]).toEqual(native.replies[0]);
    scenario.finish();
  });

  test('a pipeline keeps its order wherever it is cut', () => {
    const { scenario, reader } = startLent(place);
    const get = '*2\r\n$3\r\nGET\r\n$1\r\nk\r\n';
    const text = `${get}${get}SET k new\r\n${get}SET k old\r\n`;
    for (let cut = 1; cut < text.length; cut++) {
      reader.awaitLoan();
      reader.sendRaw(text.slice(0, cut));
      scenario.pass(cut % 2 === 0 ? 0.15 : 2);
      reader.sendRaw(text.slice(cut));
      expect(reader.texts(5)).toEqual([OLD, OLD, OK, bulk('new'), OK]);
    }
    scenario.finish();
  });

  test('a revoked right ends the loan before it takes effect', () => {
    const { scenario, node, writer } = startLent(place);
    const setUser = (keys: string, commands = '+@all -@admin'): void => {
      expect(writer.ask(`ACL SETUSER u reset on >p ${keys} ${commands}`)).toEqual([OK]);
      scenario.converge({ stepUs: 5 });
    };
    writer.ask('MSET a:1 one b:1 two');
    setUser('~a:* ~b:*');
    scenario.pass(100);
    const user = new LentClient(scenario, node);
    expect(user.ask('AUTH u p')).toEqual([OK]);
    user.awaitLoan('GET a:1');
    expect(user.ask('MGET a:1 k')[0]).toMatch(/^-NOPERM/);
    user.awaitLoan('GET a:1');
    expect(user.askDirectly('GET b:1')).toEqual([bulk('two')]);

    setUser('~a:*');
    // The core gets no further turn, so the loan must be over already.
    scenario.stall(node);
    expect(user.askWithin('GET b:1', 10)).toEqual([]);
    scenario.resume(node);
    expect(user.texts(1)[0]).toMatch(/^-NOPERM/);
    expect(user.ask('GET b:1')[0]).toMatch(/^-NOPERM/);
    user.awaitLoan('GET a:1');
    setUser('~a:*', '-@all');
    for (let n = 0; n < 2; n++) expect(user.ask('GET a:1')[0]).toMatch(/^-NOPERM/);
    scenario.finish();
  });

  test('no read returns a key whose time is up, although the log cannot remove it', () => {
    const { scenario, writer, reader } = startLent(place, { electionTimeoutMs: 1_000 });
    writer.ask('SET brief v PX 1500');
    const endUs = scenario.nowUs() + 1_500_000;
    expect(reader.askDirectly('GET brief')).toEqual([bulk('v')]);
    scenario.pass(1_400);
    for (const id of scenario.world.nodes) scenario.stallDisk(id, 200);
    scenario.until(() => scenario.nowUs() > endUs + 2_000);
    expect(reader.ask('GET brief')).toEqual([MISSING]);
    scenario.finish();
  });

  test.each([DAY_MS, -DAY_MS])('no read returns an expired key after a jump of %i ms', (byMs) => {
    const { scenario, writer, reader } = startLent(place);
    const lifeMs = byMs > 0 ? 60_000 : 1_500;
    writer.ask(`SET brief v PX ${lifeMs}`);
    expect(reader.askDirectly('GET brief')).toEqual([bulk('v')]);
    for (const id of scenario.world.nodes) scenario.world.clock(id).step(byMs);
    // The leader hears of the other clocks with the next heartbeats.
    scenario.pass(byMs > 0 ? 0 : lifeMs + 100);
    for (const id of scenario.world.nodes) scenario.stallDisk(id, 100);
    scenario.pass(place === 'sole voter' ? 0 : 2 * scenario.knobs.heartbeatMs);
    expect(reader.ask('GET brief')).toEqual([MISSING]);
    reader.awaitLoan();
    scenario.finish();
  });

  test('MONITOR sees every read after its reply', () => {
    const { scenario, node, reader } = startLent(place);
    const monitor = new ScriptedRedisClient(scenario, node);
    expect(monitor.ask('MONITOR')).toEqual([OK]);
    for (let n = 0; n < 5; n++) reader.ask(`GET k${n}`);
    const keys = monitor.texts(5).map((line) => /"GET" "(\w+)"/i.exec(line)?.[1]);
    expect(keys).toEqual(['k0', 'k1', 'k2', 'k3', 'k4']);
    monitor.connection.close(false);
    reader.awaitLoan();
    scenario.finish();
  });

  test('INFO and CLIENT LIST count the reader’s replies exactly', () => {
    const { scenario, node, reader } = startLent(place);
    const operator = new ScriptedRedisClient(scenario, node);
    const look = () => {
      const [info, list] = operator.ask('INFO everything', 'CLIENT LIST');
      const line = list!.split('\n').find((it) => it.includes('addr=lent'))!;
      return { info: info!, line, bytes: info!.length + list!.length };
    };
    const before = look();
    scenario.pass(3_000);
    const replies = reader.askDirectly('GET k', 'GET x', 'GET k', 'MGET k x y');
    const after = look();
    const [bytesIn, bytesOut] = [3 * 20 + 35, replies.join('').length];
    const counts = ['cmdstat_get:calls', 'cmdstat_mget:calls', 'keyspace_hits', 'keyspace_misses'];
    expect(growth(before.info, after.info, counts)).toEqual([3, 1, 3, 3]);
    // The operator's own two commands count too.
    const totals = ['total_commands_processed', 'total_net_input_bytes', 'total_net_output_bytes'];
    expect(growth(before.info, after.info, totals)).toEqual([
      4 + 2,
      bytesIn + 57,
      bytesOut + before.bytes,
    ]);
    const own = ['tot-cmds', 'tot-net-in', 'tot-net-out'];
    expect(growth(before.line, after.line, own)).toEqual([4, bytesIn, bytesOut]);
    expect(after.line).toMatch(/ idle=0 .* cmd=mget /);
    scenario.finish();
  });
});

test.each(PLACES.slice(0, 2))('the stalled core of a %s stops answering within 500 ms', (place) => {
  const { scenario, node, reader } = startLent(place, {
    electionTimeoutMs: 2_000,
    readLeaseMs: 2_000,
  });
  scenario.stall(node);
  expect(reader.askDirectly('GET k')).toEqual([OLD]);
  scenario.pass(490);
  expect(reader.askWithin('GET k', 1_000)).toEqual([]);
  scenario.resume(node);
  expect(reader.texts(1)).toEqual([OLD]);
  scenario.finish();
});

test.each(PLACES.slice(2))(
  'reads that return from the reader of a %s keep their deadline',
  (place) => {
    const knobs = { electionTimeoutMs: 5_000, heartbeatMs: 200, requestTimeoutMs: 1_500 };
    const { scenario, node, reader } = startLent(place, knobs);
    const other = new ScriptedRedisClient(scenario, node);
    scenario.isolate(node);
    const sinceUs = scenario.nowUs();
    reader.send(['GET k']);
    other.send(['GET k']);
    expect(other.texts(1)[0]).toMatch(/^-/);
    const coreMs = (scenario.nowUs() - sinceUs) / 1_000;
    expect(reader.texts(1)[0]).toMatch(/^-/);
    const probes = Object.keys(scenario.cluster.probes.summary({}));
    expect(probes).toContainEqual(expect.stringMatching(/^reads-returned-(late|revoked)$/));
    // The core looks for timeouts every 100 ms.
    expect((scenario.nowUs() - sinceUs) / 1_000).toBeLessThanOrEqual(coreMs + 100);
    scenario.finish();
  },
);
