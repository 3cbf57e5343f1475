/** The configuration of a seed's run: what its sort draws, without what a schedule has turned off. */
import { FEATURE_LEVEL_MAX, SINCE } from '../../src/core/capabilities.ts';
import { NODE_DEFAULTS } from '../../src/node/config.ts';
import { Streams } from '../world/streams.ts';
import { drawRunConfig, type NodeKnobs, type RunConfig, type RunOverrides } from './config.ts';
import { drawDenseConfig } from './dense.ts';
import { drawValueFiles } from './node-knobs.ts';

const VALUE_FILES_PERMILLE = 600;
const PIECES_PERMILLE = 250;
const PIECE_CRASHES = 4;

const defaultsOf = (...names: (keyof typeof NODE_DEFAULTS)[]): Partial<NodeKnobs> =>
  Object.fromEntries(names.map((name) => [name, NODE_DEFAULTS[name]]));

interface NodeFeature {
  /** The knobs under which a short run does not reach it. */
  readonly off: Partial<NodeKnobs>;
  /** Where to look if a failure needs it. */
  readonly code: string;
}

/** What nodes do only under small limits. */
export const NODE_FEATURES: Readonly<Record<string, NodeFeature>> = {
  'cold-values': {
    off: defaultsOf('storeMemoryBytesMax'),
    code: 'src/node/values and src/core/engine/cold. Their budget of memory also makes a cache evict',
  },
  'paused-commands': {
    off: defaultsOf('turnWorkMax'),
    code: 'src/core/budget, and each loop that yields to it',
  },
  'frequent-snapshots': {
    off: defaultsOf('snapshotLogBytes', 'snapshotLogEntries', 'snapshotLogWork'),
    code: 'src/node/snapshots and src/core/engine/snapshot',
  },
};

export function featuresOf({ node }: RunConfig): string[] {
  const isOn = (off: Partial<NodeKnobs>): boolean =>
    Object.entries(off).some(([knob, value]) => node[knob as keyof NodeKnobs] !== value);
  return Object.keys(NODE_FEATURES).filter((name) => isOn(NODE_FEATURES[name]!.off));
}

export function configOfSeed(seed: string, isDense: boolean, overrides: RunOverrides): RunConfig {
  const streams = new Streams(seed);
  const whole = isDense ? drawDenseConfig(seed, streams, overrides) : drawWide(streams, overrides);
  const drawn = withPieces(whole, streams, overrides);
  const { off, clients } = overrides.schedule;
  const node = { ...drawn.node };
  for (const name of off) Object.assign(node, NODE_FEATURES[name]?.off);
  const isOn = (name: string): boolean =>
    !off.includes(name) && ((name !== 'queues' && name !== 'pieces') || clients !== 0);
  return { ...drawn, node, workloads: drawn.workloads.filter(isOn) };
}

/** Some seeds of the newest level send and store all but the shortest values in pieces. */
function withPieces(config: RunConfig, streams: Streams, overrides: RunOverrides): RunConfig {
  const { node, nemesis, dense } = config;
  const { hasPieces = false, off } = overrides.schedule;
  const isDrawn = dense?.hasPieces ?? streams.stream('pieces').permille(PIECES_PERMILLE);
  if (!hasPieces && !(isDrawn && node.settings.featureLevel >= SINCE.largeValues)) return config;
  const named = { ...node.settings.named, pieceThreshold: 64 };
  const isCalm = dense?.isCalm === true || overrides.faults !== null || off.includes('piece-crash');
  return {
    ...config,
    node: { ...node, settings: { ...node.settings, featureLevel: FEATURE_LEVEL_MAX, named } },
    nemesis: { ...nemesis, pieceCrashes: isCalm ? 0 : PIECE_CRASHES },
    workloads: [...config.workloads, 'pieces'],
  };
}

function drawWide(streams: Streams, overrides: RunOverrides): RunConfig {
  const config = drawRunConfig(streams, overrides);
  const stream = streams.stream('value-files');
  if (!stream.permille(VALUE_FILES_PERMILLE)) return config;
  return { ...config, node: { ...config.node, ...drawValueFiles(stream) } };
}
