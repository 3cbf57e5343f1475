/**
 * In a part of the runs, an operator reads and changes settings at any node, with SETTINGS and CONFIG.
 * Some requests are invalid. The reference store judges each one that reaches the log.
 *
 * No value closes another client's connection or loses a write, because other checks forbid both.
 */
import { recur } from '../../run/recur.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { SCRIPT_BUDGETS } from '../draws/random-scripts.ts';
import { Caller } from './caller.ts';

const SETTINGS_EVENT = eventKind('settings');
/** Mean intervals between the requests. 0: the run has no such operator. */
const INTERVALS_MS = [0, 100, 300];
const REQUESTS_MAX = 100;
const INVALID_PERMILLE = 100;

type Choice = readonly [name: string, values: readonly (string | number)[]];

const VALID: readonly Choice[] = [
  ['durability', ['durable', 'STRICT']],
  ['read-leases', ['on', 'off']],
  ['script-budget', SCRIPT_BUDGETS],
  ['sessions-max', [3, 65_536, 65_536]],
  ['session-idle', [10_000, 3_600_000]],
  ['session-results', [2 ** 20, 2 ** 26]],
  ['sentinel-names', ['', 'a b', '["a b"]']],
  ['timeout', [0, 2 ** 31 - 1]],
  ['maxclients', [5_000, 10_000, 16_000]],
  ['etcd-reserve', [0, 2_000]],
  ['Cluster-Name', ['', 'a', 'n'.repeat(63)]],
];

const INVALID: readonly Choice[] = [
  ['quota', [0, 2 ** 41]],
  ['maxmemory', [2 ** 50]],
  ['cache-size', [-1]],
  ['etcd-reserve', [2 ** 50]],
  ['maxclients', [0, 16_001, '']],
  ['cluster-name', ['a b', 'n'.repeat(64)]],
  ['feature-level', [99]],
  ['groups', [31]],
  ['unknown', [1]],
];

export class SettingsClient {
  readonly #scenario: Scenario;
  readonly #stream: Stream;
  #caller: Caller | null = null;
  #requestsLeft = REQUESTS_MAX;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#stream = scenario.world.streams.stream('settings-client');
  }

  start(meanMs = this.#stream.pick(INTERVALS_MS)): void {
    const { world } = this.#scenario;
    recur(
      { scheduler: world.scheduler, kind: SETTINGS_EVENT, stream: this.#stream, meanMs },
      () => {
        if (this.#requestsLeft === 0) return 'over';
        this.#step();
        return 'again';
      },
    );
  }

  end(): void {
    this.#requestsLeft = 0;
    this.#caller?.disconnect();
  }

  #step(): void {
    const [caller, stream] = [this.#caller, this.#stream];
    if (caller === null || caller.isOver || caller.isOverdue || stream.permille(100)) {
      caller?.disconnect();
      this.#caller = new Caller(this.#scenario, stream.pick(this.#scenario.reachable), 'settings');
    } else if (caller.isIdle) {
      this.#requestsLeft--;
      caller.send(this.#words());
    }
  }

  #words(): string[] {
    const stream = this.#stream;
    const { quotaBytes } = this.#scenario.cluster.config.node.settings;
    const valid: Choice[] = [...VALID, ['quota', [quotaBytes, quotaBytes, 6_000]]];
    const pairs = Array.from({ length: stream.pick([1, 1, 2, 3]) }, () => {
      const [name, values] = stream.pick(stream.permille(INVALID_PERMILLE) ? INVALID : valid);
      return [name, `${stream.pick(values)}`];
    }).flat();
    const command = stream.pick(['SETTINGS', 'SETTINGS', 'CONFIG']);
    return stream.permille(200) ? [command, 'GET', pairs[0]!] : [command, 'SET', ...pairs];
  }
}
