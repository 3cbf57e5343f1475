/**
 * Chooses the runs that have JSON, searches and redelivery.
 *
 * Most seeds form at an older feature level, so a short range of seeds could miss these features by chance.
 * One seed in every 32 therefore has them all, whatever it has drawn.
 */
import { SINCE } from '../../src/core/capabilities.ts';
import { DEFAULT_SETTINGS } from '../../src/core/settings.ts';
import { SCRIPT_BUDGETS } from '../workloads/draws/random-scripts.ts';
import type { Streams } from '../world/streams.ts';
import { type RunConfig, withoutKinds } from './config.ts';

/** The keys of workloads/redis/queue-clients.ts start with it. */
export const QUEUE_PREFIX = '{q';

const PERIOD = 32n;
/** The first such seed. It is among those that every run of CI has. */
const FIRST_SEED = 10n;
const REDELIVERY_PERMILLE = 500;
const JSON_PERMILLE = 400;
/** With this name, the seeds that were in sim/mutants/kills.json before JSON came keep their course. */
const JSON_STREAM = 'json-3351';

const hasAllFeatures = ({ seed }: Streams): boolean => BigInt(seed) % PERIOD === FIRST_SEED;

/** Whether the run's clients favour JSON commands, and one of them searches. */
export const usesJson = ({ node }: RunConfig, streams: Streams): boolean =>
  node.settings.featureLevel >= SINCE.json &&
  (hasAllFeatures(streams) || streams.stream(JSON_STREAM).permille(JSON_PERMILLE));

export const withNewFeatures = (config: RunConfig, streams: Streams): RunConfig =>
  withRedelivery(hasAllFeatures(streams) ? atNewestLevel(config) : config, streams);

/** Together these can keep a cluster from serving for most of a run. */
const LONG_OUTAGES = ['hunt', 'eclipse', 'standstill', 'clog', 'firewall', 'full-disk', 'wipe'];
const DOWN_MS_MAX = 1_200;

/** The cluster has room for indexes, and serves for long enough that the features are used. */
function atNewestLevel(config: RunConfig): RunConfig {
  const { featureLevel, quotaBytes } = DEFAULT_SETTINGS;
  const changed = { featureLevel, quotaBytes, scriptBudget: SCRIPT_BUDGETS[0] };
  const { node, nemesis } = config;
  const downMsMax = Math.min(nemesis.downMsMax, DOWN_MS_MAX);
  return {
    ...config,
    node: { ...node, settings: { ...node.settings, ...changed } },
    nemesis: withoutKinds({ ...nemesis, downMsMax }, LONG_OUTAGES),
  };
}

/** From the level of default redelivery on, the runs without the prefix have that default. */
function withRedelivery(config: RunConfig, streams: Streams): RunConfig {
  const { node } = config;
  const { featureLevel, named } = node.settings;
  const stream = streams.stream('redelivery');
  const hasDefaults = featureLevel >= SINCE.defaultRedelivery;
  const hasPrefix = stream.permille(REDELIVERY_PERMILLE);
  if (featureLevel < SINCE.redelivery || !(hasPrefix || hasDefaults)) return config;
  const redeliverPrefixes = hasPrefix ? [QUEUE_PREFIX] : [];
  const settings = { ...node.settings, named: { ...named, redeliverPrefixes } };
  const redeliverMs = stream.pick([500, 2_000, node.redeliverMs]);
  return { ...config, node: { ...node, redeliverMs, settings } };
}
