/** Some of the runs that start at the feature level of `redeliver-prefixes` have that setting. */
import { SINCE } from '../../src/core/capabilities.ts';
import type { Streams } from '../world/streams.ts';
import type { RunConfig } from './config.ts';

/** The keys of workloads/redis/queue-clients.ts start with it. */
export const QUEUE_PREFIX = '{q';

const REDELIVERY_PERMILLE = 500;

export function withRedelivery(config: RunConfig, streams: Streams): RunConfig {
  const { node } = config;
  const { featureLevel, named } = node.settings;
  const stream = streams.stream('redelivery');
  if (featureLevel < SINCE.redelivery || !stream.permille(REDELIVERY_PERMILLE)) return config;
  const settings = { ...node.settings, named: { ...named, redeliverPrefixes: [QUEUE_PREFIX] } };
  const redeliverMs = stream.pick([500, 2_000, node.redeliverMs]);
  return { ...config, node: { ...node, redeliverMs, settings } };
}
