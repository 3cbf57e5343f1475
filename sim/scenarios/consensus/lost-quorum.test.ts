/** A request for a group without a quorum fails at once, and a failover stays hidden. */
import { describe, expect, test } from 'vitest';
import type { GroupId } from '../../../src/base/units.ts';
import { groupCountFor } from '../../../src/core/router/ring.ts';
import { SILENCE_MS } from '../../../src/node/clients/retry-words.ts';
import { startScenario } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const NULL = '$-1\r\n';
const SEEDS = [10];

/** Five nodes. `dead` are two voters of `group`, and `other` keeps its quorum without them. */
function start(seed: number) {
  const settings = { groupCount: groupCountFor(4) };
  const scenario = startScenario(5, { settings, heartbeatMs: 50 }, { clients: 0 }, `${seed}`);
  scenario.converge({ stepUs: 20_000 });
  const { homes } = scenario.state(1).placement.record!;
  const group = (1 + (seed % 4)) as GroupId;
  const voters: readonly number[] = homes[group]!;
  const [choice] = voters.flatMap((left) => {
    const dead = voters.filter((id) => id !== left).sort();
    const other = homes.findIndex(
      (ids, id) => id > 0 && ids.filter((it) => dead.includes(it)).length < 2,
    );
    return other < 0 ? [] : [{ left, dead, other }];
  });
  const keyOf = (id: number): string => {
    for (let n = 0; ; n++) if (scenario.groupOf(`k${n}`) === id) return `k${n}`;
  };
  const { left, dead, other } = choice!;
  const nodes = { voter: left, outsider: scenario.world.nodes.find((id) => !voters.includes(id))! };
  const named = (start: string): unknown =>
    expect.stringMatching(`^-${start} .*group ${group} has no quorum.* ${dead.join(', ')}\\)`);
  return { scenario, group, voters, dead, nodes, named, bad: keyOf(group), good: keyOf(other) };
}

describe.each(SEEDS)('seed %i', (seed) => {
  test.each(['voter', 'outsider'] as const)('a lost quorum holds up no request at a %s', (kind) => {
    const { scenario, group, dead, nodes, named, bad, good } = start(seed);
    const client = new ScriptedRedisClient(scenario, nodes[kind]);
    const ask = (withinMs: number, ...commands: string[]): string[] => {
      const sentAt = scenario.nowUs();
      const replies = client.ask(...commands);
      expect((scenario.nowUs() - sentAt) / 1_000).toBeLessThan(withinMs);
      return replies;
    };
    for (const id of dead) scenario.kill(id);
    scenario.pass(scenario.timeouts(4));
    // This one already waits when the loss becomes known.
    const down = named('CLUSTERDOWN NO_LEADER');
    expect(ask(scenario.timeouts(10), `GET ${bad}`, `GET ${good}`)).toEqual([down, NULL]);

    const soon = SILENCE_MS + 20;
    for (const command of [`GET ${bad}`, `SET ${bad} v`, `MGET ${good} ${bad}`]) {
      expect(ask(soon, command, `GET ${good}`), command).toEqual([down, NULL]);
    }
    expect(ask(20, `GET ${bad}`, `INCR ${good}`)).toEqual([named('REFUSED NO_LEADER'), ':1\r\n']);
    expect(ask(soon, `BLPOP ${bad} 0`)).toEqual([down]);
    expect(ask(20, `DEL ${bad} ${good}`)).toEqual([named('UNCERTAIN')]);
    client.ask('HELLO 3');
    client.send([`CHANGES WATCH w KEY ${bad}`]);
    scenario.pass(20);
    expect(client.texts().join()).toContain(`group ${group} has no quorum`);
    const native = scenario.client(nodes[kind]);
    native.get(bad);
    scenario.pass(20);
    expect(native.reply?.code).toBe('NO_LEADER');

    // Once the voters are back, requests wait for the election.
    scenario.start(dead[0]!);
    scenario.until(() => scenario.state(nodes[kind]).routes[group]!.routing.lostQuorum === null);
    expect(client.ask(`INCR ${bad}`)).toEqual([':1\r\n']);
  });

  test('a slow election among a quorum stays hidden', () => {
    const { scenario, group, voters, nodes, bad } = start(seed);
    const leader = scenario.leader(group)!;
    const [one, other] = voters.filter((id) => id !== leader);
    const client = new ScriptedRedisClient(scenario, nodes.outsider);
    scenario.cut(one!, other!);
    scenario.kill(leader);
    scenario.pass(scenario.timeouts(8));
    client.send([`INCR ${bad}`]);
    scenario.pass(scenario.timeouts(4));
    scenario.heal();
    expect(client.texts(1)).toEqual([':1\r\n']);
  });

  test('a node that was paused does not take the others for dead', () => {
    const { scenario, nodes, bad } = start(seed);
    const client = new ScriptedRedisClient(scenario, nodes.outsider);
    const rule = scenario.world.net.hold(({ target }) => target === nodes.outsider);
    scenario.pause(nodes.outsider);
    scenario.pass(scenario.timeouts(8));
    client.send([`INCR ${bad}`]);
    scenario.resume(nodes.outsider);
    scenario.pass(scenario.timeouts(1));
    scenario.release(rule);
    expect(client.texts(1)).toEqual([':1\r\n']);
  });
});
