/**
 * The world of moves (ADR 0076). A seed is several short moves, each between new clusters of its own
 * shapes. A move may go back and forth in up to three legs (leg.ts), which oracle.ts judges.
 */
import { InvariantViolation } from '../../src/base/assert.ts';
import { CLOCK_ERROR_MS, EPOCH_MS } from '../../src/core/revisions.ts';
import { groupCountFor } from '../../src/core/router/ring.ts';
import type { Happening } from '../run/chronicle.ts';
import { drawLevel } from '../run/settings.ts';
import { withPurityGuards } from '../world/purity.ts';
import { Streams } from '../world/streams.ts';
import type { TraceRecorder } from '../world/trace.ts';
import { MOVE_FAULTS, type MoveFault } from './faults.ts';
import { Leg } from './leg.ts';
import { Network } from './network.ts';
import { Site } from './site.ts';

const MOVES = 4;
export const CHAOS_MS = 2_000;

export interface MoveOptions {
  readonly faults: readonly MoveFault[];
  /** The longest chaos of a leg. */
  readonly chaosMs: number;
  readonly recorder: TraceRecorder | null;
  readonly story: Happening[] | null;
}

export function runMoves(seed: string, options: MoveOptions) {
  const streams = new Streams(seed);
  const network = new Network(streams.stream('moves'), options.story);
  const { scheduler } = network;
  scheduler.recorder = options.recorder;
  const error = withPurityGuards(
    () => network.nowMs,
    () => {
      try {
        for (let move = 0; move < MOVES; move++) {
          network.stream = streams.stream(`move ${move}`);
          runMove(network, options);
        }
        return null;
      } catch (thrown) {
        return thrown as Error;
      }
    },
  );
  return {
    verdict: error === null ? ('pass' as const) : ('violation' as const),
    checker: error && (error instanceof InvariantViolation ? error.checker : 'internal'),
    message: error?.message ?? '',
    stack: error?.stack ?? '',
    digest: scheduler.digestHex(),
    simulatedMs: network.nowMs,
    events: scheduler.events(),
    operations: network.operations,
    faults: network.faults.summary(),
    probes: network.probes.summary(),
  };
}

function runMove(network: Network, { faults, chaosMs }: MoveOptions): void {
  const { stream } = network;
  const featureLevel = drawLevel(stream);
  const sites = (stream.permille(200) ? [1, 2, 3] : [1, 2]).map((number) => {
    // Near the epoch, a promotion's revisions fit 31 bits. Larger ones would slow V8 for later seeds.
    const startMs = EPOCH_MS + stream.below(CLOCK_ERROR_MS / 2);
    const groupCount = groupCountFor(stream.pick([1, 1, 2, 3]));
    return new Site({ number, groupCount, featureLevel, clockMs: () => startMs + network.nowMs });
  });
  const shapes = sites.map(({ groups }) => groups.length).join(', ');
  network.tell(null, () => `new clusters at level ${featureLevel} have ${shapes} groups`);
  const common = { keys: keysFor(sites), tokens: new Map<string, number>() };
  let [source, standbys] = [sites[0]!, sites.slice(1)];
  for (let legs = stream.between(1, 3); legs > 0; legs--) {
    const drawn = MOVE_FAULTS.filter((fault) => stream.permille(800) && faults.includes(fault));
    const successor = new Leg(network, { ...common, source, standbys }).run(drawn, chaosMs);
    [source, standbys] = [successor, [source]];
  }
}

/** Two locks, and a string in every group that can have keys. */
function keysFor(sites: readonly Site[]): string[] {
  const keys = new Set(['key0']);
  for (const site of sites) {
    for (const group of site.groups.slice(1)) {
      let number = 0;
      while (site.groupOf(`key${number}`) !== group) number++;
      keys.add(`key${number}`);
    }
  }
  return [...keys, 'lock0', 'lock1'];
}
