/**
 * The world of direct reads: a small cluster with one group, in which nearly every request is a read
 * of a lent connection. Short episodes take it to the edges at which a loan, a permit, a ticket or a
 * mandate must end. The checkers are those of every cluster.
 */
import { InvariantViolation } from '../../src/base/assert.ts';
import { DEFAULT_SETTINGS } from '../../src/core/settings.ts';
import { NODE_DEFAULTS } from '../../src/node/config.ts';
import type { Chronicle } from '../run/chronicle.ts';
import { drawRunConfig, type NodeKnobs, type RunConfig } from '../run/config.ts';
import { NO_OVERRIDES } from '../run/run.ts';
import { drawLevel } from '../run/settings.ts';
import { awaitRecovery } from '../scenarios/final/recovery.ts';
import { Scenario } from '../scenarios/scenario.ts';
import { calmWorldConfig, type WorldConfig } from '../world/config.ts';
import type { Failure } from '../world/faults.ts';
import { withPurityGuards } from '../world/purity.ts';
import { type Stream, Streams } from '../world/streams.ts';
import type { TraceRecorder } from '../world/trace.ts';
import { startBorrowers } from './borrowers.ts';
import { Episodes } from './episodes.ts';
import type { ReadFault } from './faults.ts';

/** No episode starts after this many events, which keeps a run at a fraction of a seed's cost. */
const EVENTS_MAX = 6_000;
const PATIENT_MS = 400;
/** A native client that nearly always reads. Its replies must be linearizable. */
const READING = { keys: 2, weights: [12, 0, 1, 1, 0, 0, 0], pipeline: 2, thinkMs: 60 };

export interface ReadOptions {
  readonly faults: readonly ReadFault[];
  /** No episode starts after this time. Null: only the events count. */
  readonly chaosMs: number | null;
  readonly recorder: TraceRecorder | null;
  readonly chronicle: Chronicle | null;
}

type Failed = Pick<Failure, 'checker' | 'message' | 'stack'>;

export function runReads(seed: string, options: ReadOptions) {
  const config = drawConfig(new Streams(seed));
  const scenario = new Scenario(seed, config);
  const { world, cluster } = scenario;
  world.scheduler.recorder = options.recorder;
  if (options.chronicle !== null) cluster.recordTo(options.chronicle);
  const thrown = withPurityGuards(
    () => world.elapsedMs(),
    () => failureOf(() => runPhases(scenario, options)),
  );
  const failure = scenario.failures[0] ?? thrown;
  const faults = world.faults.summary();
  return {
    verdict: failure === null ? ('pass' as const) : ('violation' as const),
    checker: failure?.checker ?? null,
    message: failure?.message ?? '',
    stack: failure?.stack ?? '',
    digest: world.scheduler.digestHex(),
    simulatedMs: world.elapsedMs(),
    events: world.scheduler.events(),
    operations: scenario.history.completed,
    faults,
    probes: cluster.probes.summary(faults),
    nodes: config.nodes,
  };
}

function failureOf(run: () => void): Failed | null {
  try {
    run();
    return null;
  } catch (error) {
    const { message, stack = '' } = error as Error;
    const checker = error instanceof InvariantViolation ? error.checker : 'internal';
    return { checker, message, stack };
  }
}

function runPhases(scenario: Scenario, { faults, chaosMs }: ReadOptions): void {
  const { world } = scenario;
  const episodes = new Episodes(scenario, faults);
  varyRequestTimeouts(scenario);
  world.startAll();
  awaitRecovery(scenario);
  episodes.open();
  startBorrowers(scenario);
  const native = scenario.randomClient('g0', { ...READING, dawdlePermille: 0, sessionPermille: 0 });
  scenario.workload.push(native);
  native.start();
  while (world.scheduler.events() < EVENTS_MAX && world.elapsedMs() < (chaosMs ?? Infinity)) {
    episodes.next();
  }
  episodes.close();
  scenario.checkHistory();
}

/**
 * A leader's sweep sometimes ends a forwarded write before the follower's does. That is the rule if
 * the follower is much more patient, so one node is. The others' timeout is the shortest that covers
 * the two heartbeats for which a follower holds a read, given that sweeps are 100 ms apart.
 */
function varyRequestTimeouts({ world, cluster, knobs }: Scenario): void {
  const patient = world.streams.stream('request-timeouts').pick(world.nodes);
  const shortMs = Math.max(20, 2 * knobs.heartbeatMs - 80);
  for (const node of world.nodes) {
    cluster.ownKnobs.set(node, { requestTimeoutMs: node === patient ? PATIENT_MS : shortMs });
  }
}

function drawConfig(streams: Streams): RunConfig {
  const stream = streams.stream('reads:config');
  const drawn = drawRunConfig(streams, NO_OVERRIDES);
  return {
    ...drawn,
    nodes: stream.pick([1, 3, 3, 3, 3, 3, 5]),
    founders: null,
    zones: 0,
    isOld: false,
    node: drawNode(stream.fork()),
    world: drawWorld(stream.fork()),
    workload: { ...drawn.workload, valueBytesMax: 8, patienceMs: 1_000 },
  };
}

/** With the short timeouts, a new leader can serve before a permit or a mandate has run out. */
function drawNode(stream: Stream): NodeKnobs {
  const electionTimeoutMs = stream.pick([150, 150, 200, 700]);
  return {
    ...NODE_DEFAULTS,
    settings: {
      ...DEFAULT_SETTINGS,
      featureLevel: drawLevel(stream),
      readLeases: stream.permille(400),
    },
    electionTimeoutMs,
    heartbeatMs: Math.floor(electionTimeoutMs / 4),
    readLeaseMs: electionTimeoutMs,
    announceMs: 50,
    positionsMs: 0,
    hashMs: 100,
    segmentBytes: 65_536,
    regionBytes: 65_536,
    reclaimMs: 30,
    trailingEntries: 0,
    turnWorkMax: stream.pick([1_500, 1_500, NODE_DEFAULTS.turnWorkMax]),
    limits: { ...NODE_DEFAULTS.limits, openWorkMax: stream.pick([3_000, 1_000_000]) },
  };
}

/** Only delays and duplicates happen by themselves. All other faults belong to episodes. */
function drawWorld(stream: Stream): WorldConfig {
  const world = calmWorldConfig();
  const { net, disk, process } = world;
  const delay = (spreads: readonly number[]) => ({
    min: 50,
    spread: stream.pick(spreads),
    max: 20_000,
  });
  net.peers.frames.delay = delay([100, 1_000, 4_000]);
  net.peers.frames.duplicatePermille = stream.pick([0, 20]);
  net.clients.delay = delay([100, 1_000]);
  disk.syncLatency = delay([100, 3_000]);
  process.gather = { ...delay([1, 200, 2_000]), min: 0 };
  process.turnInputsMax = stream.pick([2, 4_096, 4_096]);
  // Peers without a reader make the others use tickets.
  process.readerPermille = stream.pick([1_000, 1_000, 700]);
  return world;
}
