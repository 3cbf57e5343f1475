/** The start of directed tests with several groups, on more nodes than each group has replicas. */
import type { GroupId } from '../../src/base/units.ts';
import { groupCountFor } from '../../src/core/router/ring.ts';
import type { Settings } from '../../src/core/types.ts';
import { hasConverged } from '../run/liveness.ts';
import { type Knobs, startGrowing } from './directed.ts';
import { ScriptedRedisClient } from './redis-client.ts';
import type { Scenario } from './scenario.ts';

const LIMIT = { ms: 60_000, stepUs: 20_000 };

export class SpreadCluster {
  readonly scenario: Scenario;
  /** A group, a tag of it, and a node that has no replica of it. */
  readonly group: GroupId;
  readonly tag: string;
  readonly outsider: number;

  /** Three groups on four nodes, or with `replicas` on fewer. The last `joiners` nodes are added later. */
  constructor(knobs: Knobs = {}, changes: Partial<Settings> = {}, joiners = 0) {
    const settings = { groupCount: groupCountFor(3), ...changes };
    const scenario = startGrowing(4, 4 + joiners, { settings, heartbeatMs: 50, ...knobs });
    this.scenario = scenario;
    for (const client of scenario.workload) client.isStopped = true;
    const founders = scenario.world.nodes.slice(0, 4);
    scenario.until(() => hasConverged(scenario.cluster, founders), LIMIT);
    this.tag = '{a}';
    this.group = scenario.groupOf(this.tag);
    this.outsider = founders.find((id) => scenario.replica(id, this.group) === null)!;
  }

  get leader(): number {
    return this.scenario.leader(this.group)!;
  }

  connect(node = this.outsider): ScriptedRedisClient {
    return new ScriptedRedisClient(this.scenario, node);
  }

  /** Members change only on loopback. */
  operator(): ScriptedRedisClient {
    return new ScriptedRedisClient(this.scenario, this.outsider, '127.0.0.1:1');
  }

  /** A key of each group, in the order of the groups. */
  keysOfAll(prefix = 'k'): string[] {
    return this.scenario.groups.slice(1).map((group) => this.keyOf(group, prefix));
  }

  keyOf(group: number, prefix = 'k'): string {
    for (let n = 0; ; n++) if (this.scenario.groupOf(prefix + n) === group) return prefix + n;
  }

  /** Runs `send`, and kills the leader once it has applied that without the outsider learning of it. */
  loseReplies(send: () => void): void {
    const { scenario, leader, group } = this;
    const { revision } = scenario.replica(leader, group)!.store;
    scenario.hold(leader, this.outsider);
    send();
    scenario.until(() => scenario.replica(leader, group)!.store.revision > revision);
    scenario.kill(leader);
  }
}
