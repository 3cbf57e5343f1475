/** The start of a directed test of reads without a turn: a Redis client whose connection is lent. */
import type { NodeId } from '../../src/base/units.ts';
import { type Knobs, startWritten } from './directed.ts';
import { type RedisCommand, ScriptedRedisClient } from './redis-client.ts';
import type { Scenario } from './scenario.ts';

/** The first two read under a permit, the others under tickets. */
export const PLACES = ['sole voter', 'leader with a lease', 'leader', 'follower'] as const;
export type Place = (typeof PLACES)[number];

export const MISSING = '$-1\r\n';

export class LentClient extends ScriptedRedisClient {
  readonly #scenario: Scenario;
  readonly #node: number;

  constructor(scenario: Scenario, node: number) {
    super(scenario, node, 'lent');
    this.#scenario = scenario;
    this.#node = node;
  }

  /** Repeats the read until the reader answers it. */
  awaitLoan(read = 'GET k'): void {
    const isDirect = (): boolean => this.countDirect(() => this.ask(read)) > 0;
    this.#scenario.until(isDirect, { ms: 2_000 }, 'the reader answers no read');
  }

  /** Sends a pipeline that the reader must answer alone. */
  askDirectly(...commands: RedisCommand[]): string[] {
    this.#scenario.pass(1);
    const direct = this.countDirect(() => {
      this.send(commands);
      this.#scenario.pass(10);
    });
    this.#scenario.check(direct === commands.length, `the reader answers only ${direct} reads`);
    return this.texts(commands.length);
  }

  /** The reads that the node's reader answers during `act`. */
  countDirect(act: () => void): number {
    const before = this.#scenario.directReads(this.#node);
    act();
    return this.#scenario.directReads(this.#node) - before;
  }

  /** The replies that arrive within `ms` of the command. */
  askWithin(command: RedisCommand, ms: number): string[] {
    this.send([command]);
    this.#scenario.pass(ms);
    return this.texts();
  }
}

/** The key `k` has the value `old`. `writer` is a client of the leader. */
export function startLent(place: Place, knobs: Knobs = {}) {
  const settings = { readLeases: place === 'leader with a lease' };
  const nodes = place === 'sole voter' ? 1 : 3;
  const scenario = startWritten(nodes, { settings, ...knobs });
  scenario.pass(2 * scenario.knobs.heartbeatMs);
  const leader = scenario.awaitLeader() as NodeId;
  const node = (place === 'follower' ? scenario.follower() : leader) as NodeId;
  const writer = new ScriptedRedisClient(scenario, leader);
  const reader = new LentClient(scenario, node);
  reader.awaitLoan();
  return { scenario, leader, node, writer, reader };
}
