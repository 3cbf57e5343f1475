/** Lets some runs answer Redis clients with LOADING, as a new cluster does. */
import { SINCE } from '../../src/core/capabilities.ts';
import type { Streams } from '../world/streams.ts';
import type { RunConfig } from './config.ts';

const LOADING_PERMILLE = 400;

/** The other runs have the setting of an upgraded cluster. */
export function withLoading(config: RunConfig, streams: Streams): RunConfig {
  const stream = streams.stream('outage-reply');
  const { settings } = config.node;
  if (settings.featureLevel < SINCE.outageReply || !stream.permille(LOADING_PERMILLE))
    return config;
  const named = { ...settings.named, outageReply: 'loading' } as const;
  const node = { ...config.node, saysLoadingAtStart: true, settings: { ...settings, named } };
  return { ...config, node };
}
