/**
 * Draws the settings with which a run's cluster forms.
 *
 * Most runs have exactly those of a new cluster, apart from the number of groups. The others are tuned:
 * they have small limits, read leases or other rules, and operators change their settings. Some of those
 * form at an older feature level at which a node serves, and faults/level-raises.ts may raise it.
 */
import { FEATURE_LEVEL_MAX, SERVED_LEVEL_MIN } from '../../src/core/capabilities.ts';
import { INITIAL_NAMED } from '../../src/core/named-settings.ts';
import { DEFAULT_SETTINGS } from '../../src/core/settings.ts';
import { SCRIPT_BUDGETS } from '../workloads/draws/random-scripts.ts';
import type { Stream } from '../world/streams.ts';

type Settings = typeof DEFAULT_SETTINGS;

/** The feature levels of the earlier releases at which a node still serves. */
const OLD_LEVELS = [SERVED_LEVEL_MIN];
/** The keys of workloads/redis/queue-clients.ts start with it. */
export const QUEUE_PREFIX = '{q';

export const TUNED_PERMILLE = 450;
const OLD_LEVEL_PERMILLE = 400;
const READ_LEASES_PERMILLE = 750;
const LOADING_PERMILLE = 400;
const QUEUE_PREFIX_PERMILLE = 600;
const TAG_PATTERNS_PERMILLE = 250;
const HOME_GROUP_PERMILLE = 400;

/** A few keys fill the smallest of these. */
const SMALL_QUOTAS_BYTES = [800, 1_500, 6_000];
const SMALL_QUOTA_PERMILLE = 300;
/** Both match some keys of the workload, and some prefixes of checked-keys.ts. */
const TAG_PATTERNS = 'k1 t:*:';
const SPREAD_PREFIXES = 'cache: k1 k2 t:b: {b} {c}';

export const drawLevel = (stream: Stream): number =>
  stream.permille(OLD_LEVEL_PERMILLE) ? stream.pick(OLD_LEVELS) : FEATURE_LEVEL_MAX;

export const defaultSettings = (groupCount: number): Settings => ({
  ...DEFAULT_SETTINGS,
  groupCount,
  named: INITIAL_NAMED,
});

export function drawTunedSettings(stream: Stream, groupCount: number): Settings {
  const { quotaBytes, sessionsMax, sessionIdleMs, sessionResultBytesMax } = DEFAULT_SETTINGS;
  const { tagPatterns, spreadPrefixes } = INITIAL_NAMED;
  const hasRule = (permille: number): boolean => stream.permille(permille) && groupCount > 1;
  return {
    ...DEFAULT_SETTINGS,
    groupCount,
    featureLevel: drawLevel(stream),
    durability: stream.pick(['durable', 'strict']),
    quotaBytes: stream.permille(SMALL_QUOTA_PERMILLE)
      ? stream.pick(SMALL_QUOTAS_BYTES)
      : quotaBytes,
    // With the small limits, sessions expire while their clients still use them.
    sessionsMax: stream.pick([sessionsMax, sessionsMax, sessionsMax, 2, 6]),
    sessionIdleMs: stream.pick([sessionIdleMs, 1_000, 2_000]),
    sessionResultBytesMax: stream.pick([sessionResultBytesMax, 4_096]),
    scriptBudget: SCRIPT_BUDGETS[0],
    readLeases: stream.permille(READ_LEASES_PERMILLE),
    named: {
      ...INITIAL_NAMED,
      outageReply: stream.permille(LOADING_PERMILLE) ? 'loading' : 'clusterdown',
      redeliverPrefixes: stream.permille(QUEUE_PREFIX_PERMILLE) ? [QUEUE_PREFIX] : [],
      tagPatterns: hasRule(TAG_PATTERNS_PERMILLE) ? TAG_PATTERNS : tagPatterns,
      spreadPrefixes: hasRule(HOME_GROUP_PERMILLE) ? SPREAD_PREFIXES : spreadPrefixes,
    },
  };
}
