/** Restarts one node after the other in order, while Redis clients work at all nodes. */
import { groupCountFor } from '../../src/core/router/ring.ts';
import { isTransferring } from '../../src/node/group.ts';
import { startScenario } from './directed.ts';
import { bulk, ScriptedRedisClient } from './redis-client.ts';
import type { Scenario } from './scenario.ts';

/** Commands on a counter, and their replies once it has been incremented `count` times. */
type Round = (key: string, count: number) => readonly (readonly [string, string])[];

export const ROUNDS = {
  writes: (key, count) => [[`INCR ${key}`, `:${count + 1}\r\n`]],
  reads: (key) => [[`GET ${key}`, '$-1\r\n']],
  both: (key, count) => [
    count % 2 === 0 ? [`INCRBY ${key} 2`, `:${count + 2}\r\n`] : [`GET ${key}`, bulk(count + 1)],
  ],
  split: (key) => [
    [`DEL ${key} ${key}a ${key}b`, ':0\r\n'],
    [`MGET ${key} ${key}a`, '*2\r\n$-1\r\n$-1\r\n'],
  ],
  others: (key, count) => [
    ['MULTI', '+OK\r\n'],
    [`RPUSH ${key} ${count}`, '+QUEUED\r\n'],
    ['EXEC', '*1\r\n:1\r\n'],
    [`BLPOP ${key} 0`, `*2\r\n${bulk(key)}${bulk(count)}`],
    [`PUBLISH news ${count}`, ':0\r\n'],
  ],
} satisfies Record<string, Round>;

export interface Shape {
  readonly nodes: number;
  readonly groups: number;
  readonly rounds: readonly Round[];
}

/** A client sends no more while this many replies are missing. */
const IN_FLIGHT_MAX = 24;
const STEP_MS = 2;

/** One connection. It does not wait for replies, like one that many callers share. */
class Counting {
  readonly faults: string[] = [];
  readonly #client: ScriptedRedisClient;
  readonly #keys: readonly string[];
  readonly #round: Round;
  readonly #expected: (readonly [string, string])[] = [];
  #count = 0;

  constructor(client: ScriptedRedisClient, keys: readonly string[], round: Round) {
    this.#client = client;
    this.#keys = keys;
    this.#round = round;
  }

  send(): void {
    this.#check(this.#client.texts());
    if (this.#expected.length >= IN_FLIGHT_MAX) return;
    const pairs = this.#keys.flatMap((key) => this.#round(key, this.#count));
    this.#count++;
    this.#expected.push(...pairs);
    this.#client.send(pairs.map(([command]) => command));
  }

  finish(): void {
    this.#check(this.#client.texts(this.#expected.length));
    if (this.#client.isClosed) this.faults.push('the connection was closed');
  }

  #check(replies: readonly string[]): void {
    for (const reply of replies) {
      const [command, right] = this.#expected.shift()!;
      if (reply !== right && this.faults.length === 0) this.faults.push(`${command}: ${reply}`);
    }
  }
}

/** A client of the node that stops. It sends one write after the other, until the node turns it away. */
class Leaving {
  readonly faults: string[] = [];
  readonly #client: ScriptedRedisClient;
  readonly #command: string;
  #isWaiting = false;
  #isOver = false;

  constructor(client: ScriptedRedisClient, command: string) {
    this.#client = client;
    this.#command = command;
  }

  send(): void {
    for (const reply of this.#client.texts()) {
      this.#isWaiting = false;
      this.#isOver = reply.startsWith('-');
      if (/^-(?!CLUSTERDOWN)/.test(reply)) this.faults.push(`${this.#command}: ${reply}`);
    }
    if (this.#isWaiting || this.#isOver || this.#client.isClosed) return;
    this.#isWaiting = true;
    this.#client.send([this.#command]);
  }

  finish(): void {
    this.send();
    if (this.#isWaiting) this.faults.push(`${this.#command} has no reply`);
  }
}

/** The first wrong reply of each connection. */
export function restartInOrder(seed: number, { nodes, groups, rounds }: Shape): string[] {
  const settings = { groupCount: groupCountFor(groups) };
  const knobs = { settings, heartbeatMs: 50, balanceMs: 50 };
  const scenario = startScenario(nodes, knobs, { clients: 0 }, `${seed}`);
  scenario.converge({ stepUs: 20_000 });
  addJitter(scenario, seed);
  return scenario.world.nodes.flatMap((stopped) => {
    const staying = scenario.others(stopped).flatMap((id) =>
      rounds.map((round, at) => {
        const keys = keysOfAll(scenario, `${stopped}.${id}.${at}.`);
        return new Counting(new ScriptedRedisClient(scenario, id), keys, round);
      }),
    );
    const own = keysOfAll(scenario, `${stopped}.own.`);
    const leaving = [...own.map((key) => `INCR ${key}`), `DEL ${own.join('x ')}x`].map(
      (command) => new Leaving(new ScriptedRedisClient(scenario, stopped), command),
    );
    const clients = [...staying, ...leaving];
    const work = (ms: number): void => {
      for (let step = 0; step < ms / STEP_MS; step++) {
        for (const client of clients) {
          client.send();
          scenario.pass(STEP_MS / clients.length);
        }
      }
    };
    work(6);
    const { nonce } = scenario.state(stopped);
    scenario.shutDown(stopped);
    work(24);
    const isBack = (): boolean => (scenario.cluster.node(stopped)?.state.nonce ?? nonce) !== nonce;
    scenario.until(() => {
      for (const client of leaving) client.send();
      return isBack();
    });
    // The node gets groups to lead again.
    const hasTransfer = () => scenario.replicas().some(isTransferring);
    const endUs = scenario.nowUs() + scenario.timeouts(8) * 1_000;
    while (scenario.nowUs() < endUs)
      if (scenario.wait(hasTransfer, { ms: 50, stepUs: 50 })) work(10);
    for (const client of clients) client.finish();
    return clients.flatMap(({ faults }) => faults);
  });
}

/** Messages and syncs take different times, so that each seed has another order of events. */
function addJitter({ world }: Scenario, seed: number): void {
  const frameUs = 100 << (seed % 5);
  world.config.net.peers.frames.delay = { min: 50, spread: frameUs, max: 8 * frameUs };
  for (const id of world.nodes) {
    const syncUs = 200 << ((seed + id) % 4);
    world.disk(id).options.knobs.syncLatency = { min: 100, spread: syncUs, max: 8 * syncUs };
  }
}

function keysOfAll(scenario: Scenario, prefix: string): string[] {
  const keys = new Map<number, string>();
  for (let n = 0; keys.size < Math.max(1, scenario.groups.length - 1); n++) {
    keys.set(scenario.groupOf(prefix + n), prefix + n);
  }
  return [...keys.values()];
}
