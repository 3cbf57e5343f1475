/** Draws the settings that keep keys together in a run with several groups. */
import { SINCE } from '../../src/core/capabilities.ts';
import type { Settings } from '../../src/core/types.ts';
import type { Streams } from '../world/streams.ts';

const TAG_PATTERNS_PERMILLE = 125;
const HOME_GROUP_PERMILLE = 250;

/** Both match some keys of the workload, and some prefixes of checked-keys.ts. */
const TAG_PATTERNS = 'k1 t:*:';
const SPREAD_PREFIXES = 'cache: k1 k2 t:b: {b} {c}';

type Asked = Omit<Settings, 'clusterId' | 'tableSeed'>;

export function withRingRules(settings: Asked, streams: Streams): Asked {
  const has = (level: number, stream: string, permille: number): boolean =>
    settings.groupCount > 1 &&
    settings.featureLevel >= level &&
    streams.stream(stream).permille(permille);
  let { named } = settings;
  if (has(SINCE.tagPatterns, 'stars', TAG_PATTERNS_PERMILLE))
    named = { ...named, tagPatterns: TAG_PATTERNS };
  if (has(SINCE.homeGroup, 'homes', HOME_GROUP_PERMILLE))
    named = { ...named, spreadPrefixes: SPREAD_PREFIXES };
  return named === settings.named ? settings : { ...settings, named };
}
