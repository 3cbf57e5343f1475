/** A node that gets heavy commands, and the check that none of them causes a long turn. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Address } from '../../../src/client/address.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { demand } from '../harness/verdict.ts';
import { succeed } from './exchange.ts';
import { type Role, Target } from './target.ts';

/**
 * A heartbeat that falls due during a turn leaves when the turn ends. The previous one may have left
 * a whole interval before the turn began. So only a longer turn than this can cause an election.
 */
export const TURN_MS_MAX = NODE_DEFAULTS.electionTimeoutMs - NODE_DEFAULTS.heartbeatMs;

const PROBE = new URL('turn-probe.ts', import.meta.url);
/** How many lines of each probe's file have been judged. */
const linesRead = new Map<string, number>();

export function bootWithProbes(fixture: Fixture, size: number): Promise<Cluster> {
  const { NODE_OPTIONS: others = '' } = process.env;
  const NODE_OPTIONS = `${others} --import=${PROBE.href}`;
  return fixture.cluster({ size, env: { ...process.env, NODE_OPTIONS } });
}

export class TimedNode {
  readonly address: Address;
  readonly #cluster: Cluster;
  readonly #target: Target;
  #longest = { ms: 0, what: 'none was recorded' };

  private constructor(cluster: Cluster, target: Target) {
    this.address = target.address;
    this.#cluster = cluster;
    this.#target = target;
  }

  /** The cluster comes from `bootWithProbes`. Its earlier turns do not count. */
  static async find(cluster: Cluster, role: Role): Promise<TimedNode> {
    const node = new TimedNode(cluster, await Target.find(cluster, role));
    node.#takeLongestTurnMs();
    return node;
  }

  /** The CPU time of the node's main thread so far. */
  get cpuMs(): number {
    const { pid } = this.#cluster.member(this.#target.id).process!;
    return Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, 'utf8'), 10) / 1e6;
  }

  /** Fails if `action` causes an election, or a long turn on any node. */
  watch<Result>(what: string, action: () => Promise<Result>): Promise<Result> {
    return this.#target.watch(what, async () => {
      const result = await action();
      // A new connection needs a later pass of the event loop, so the probe has seen the last turn.
      await succeed(this.address, []);
      const ms = this.#takeLongestTurnMs();
      if (ms > this.#longest.ms) this.#longest = { ms, what };
      demand(ms <= TURN_MS_MAX, `a turn took ${ms} ms of CPU time; the limit is ${TURN_MS_MAX}`);
      return result;
    });
  }

  /** Waits for the followers, and describes the longest turn. */
  async finish(): Promise<string> {
    await this.watch('after the last command', () => this.#target.settle());
    return `the longest turn took ${this.#longest.ms} ms: ${this.#longest.what}`;
  }

  /** The longest turn of any node since the last call. */
  #takeLongestTurnMs(): number {
    let longestMs = 0;
    for (const { process } of this.#cluster.members) {
      // Starting is a long pass, so this fails if the probe does not run.
      const file = join(this.#cluster.folder, `turns-${process!.pid}`);
      const lines = readFileSync(file, 'utf8').split('\n').slice(0, -1);
      for (const line of lines.slice(linesRead.get(file) ?? 0)) {
        longestMs = Math.max(longestMs, Number(line));
      }
      linesRead.set(file, lines.length);
    }
    return longestMs;
  }
}
