/** The start of a directed test: a small cluster in a world without random faults. */
import { DEFAULT_SETTINGS } from '../../src/core/settings.ts';
import type { Settings } from '../../src/core/types.ts';
import { NODE_DEFAULTS } from '../../src/node/config.ts';
import {
  drawRunConfig,
  type NodeKnobs,
  type RunConfig,
  type WorkloadConfig,
} from '../run/config.ts';
import { NO_OVERRIDES } from '../run/run.ts';
import { calmWorldConfig, withTrail } from '../world/config.ts';
import { Streams } from '../world/streams.ts';
import { ScriptedRedisClient } from './redis-client.ts';
import { Scenario } from './scenario.ts';

const CODE_OF_A = 97;

/** The knobs and settings in which a test's nodes differ from the defaults. */
export type Knobs = Partial<Omit<NodeKnobs, 'settings'> & { settings: Partial<Settings> }>;

/** Starts the nodes and two random clients. Another `seed` gives another cluster. */
export function startScenario(
  nodes: number,
  knobs: Knobs = {},
  workload: Partial<WorkloadConfig> = {},
  seed = '1',
): Scenario {
  return start(configOf(nodes, knobs, workload), seed);
}

/** The same, but only the first `founders` nodes form the cluster. The others ask to join. */
export function startGrowing(
  founders: number,
  nodes: number,
  knobs: Knobs = {},
  zones = 0,
): Scenario {
  return start({ ...configOf(nodes, knobs, {}), founders, zones }, '1');
}

/** Nodes that name the authors of commands, and no random clients. */
export function startWithTrail(nodes: number, knobs: Knobs = {}): Scenario {
  const config = configOf(nodes, knobs, { clients: 0 });
  return start({ ...config, world: withTrail(config.world) }, '1');
}

/** Nodes whose turns may wait for the disk, and no random clients. */
export function startSyncingInTurn(
  nodes: number,
  knobs: Partial<NodeKnobs> = {},
  seed = '1',
): Scenario {
  const config = configOf(nodes, knobs, { clients: 0 });
  config.world.process.syncsInTurn = true;
  return start(config, seed);
}

/** A cluster without random clients, in which every node has applied a first write. */
export function startSettled(nodes: number, knobs: Knobs = {}): Scenario {
  const scenario = startScenario(nodes, knobs, { clients: 0 });
  scenario.request((native) => native.remove('k'));
  scenario.converge();
  return scenario;
}

/** The same, but that write stores a key. */
export function startWritten(nodes: number, knobs: Knobs = {}, key = 'k', value = 'old'): Scenario {
  const scenario = startScenario(nodes, knobs, { clients: 0 });
  scenario.request((client) => client.put(key, value));
  scenario.converge();
  return scenario;
}

/** Three settled nodes. `one` and `other` are the followers, and `connect` gives a Redis client. */
export function startThree(knobs: Knobs = {}) {
  const scenario = startSettled(3, knobs);
  const leader = scenario.awaitLeader();
  const [one, other] = scenario.others(leader) as unknown as [number, number];
  const connect = (node: number) => new ScriptedRedisClient(scenario, node);
  return { scenario, leader, one, other, connect };
}

/** A cluster in which every node has applied more than 30 entries. Its random clients go on. */
export function startWorking(nodes: number, knobs: Knobs = {}): Scenario {
  const scenario = startScenario(nodes, knobs);
  const hasWorked = (): boolean =>
    scenario.leader() !== null &&
    scenario.cluster
      .running()
      .every(({ state }) => (state.groups[0]?.store.appliedIndex ?? 0) > 30);
  scenario.until(hasWorked);
  return scenario;
}

/** Faults that the replicated state of three nodes must outlast, with their names. */
export const NODE_FAULTS: [string, (scenario: Scenario) => void][] = [
  [
    'a new leader',
    (scenario) => {
      const old = scenario.awaitLeader();
      scenario.kill(old);
      scenario.awaitNewLeader(old);
      scenario.start(old);
    },
  ],
  [
    'a power loss after a snapshot',
    (scenario) => {
      for (const id of [1, 2, 3]) scenario.snapshot(id);
      scenario.until(() => [1, 2, 3].every((id) => scenario.snapshotIndex(id) > 0));
      scenario.powerCycle([1, 2, 3]);
    },
  ],
  ['a replaced disk', (scenario) => scenario.replaceDisk(scenario.follower())],
];

function start(config: RunConfig, seed: string): Scenario {
  const scenario = new Scenario(seed, config);
  scenario.world.startAll();
  for (let n = 0; n < config.workload.clients; n++) {
    const client = scenario.randomClient(String.fromCharCode(CODE_OF_A + n));
    scenario.workload.push(client);
    client.start();
  }
  return scenario;
}

function configOf(nodes: number, knobs: Knobs, changes: Partial<WorkloadConfig>): RunConfig {
  const drawn = drawRunConfig(new Streams('1'), NO_OVERRIDES);
  const node: NodeKnobs = {
    ...NODE_DEFAULTS,
    electionTimeoutMs: 150,
    heartbeatMs: 25,
    readLeaseMs: 150,
    announceMs: 50,
    positionsMs: 0,
    idleMarkMs: 50,
    segmentBytes: 262_144,
    regionBytes: 65_536,
    ...knobs,
    settings: { ...DEFAULT_SETTINGS, ...knobs.settings },
  };
  const quick = { clients: 2, keys: 10, thinkMs: 15, pipeline: 4, patienceMs: 1_000 };
  const workload = {
    ...drawn.workload,
    ...quick,
    weights: [3, 1, 3, 1, 1, 1, 1],
    sessionPermille: 0,
    dawdlePermille: 0,
    ...changes,
  };
  const world = calmWorldConfig();
  return { ...drawn, nodes, founders: null, zones: 0, node, workload, isOld: true, world };
}
