/** The flags of `kv serve` for several groups. */
import { Option } from 'commander';
import { parseDuration } from '../../base/quantities.ts';
import {
  DATA_GROUPS_MAX,
  DEFAULT_POLICY,
  HEAL_AFTER_MS_MIN,
  isZone,
  REPLICAS_MAX,
} from '../../core/placement/record.ts';
import { groupCountFor } from '../../core/router/ring.ts';
import { readTagPatterns, TAG_PATTERNS_HELP } from '../../core/tag-patterns.ts';
import { durationText } from '../../runtime/groups/texts.ts';
import type { Asked } from '../../runtime/log/ignored-flags.ts';
import { integerWithin, textParser, valueParser } from '../options/arguments.ts';

export interface GroupFlags {
  readonly groups?: number;
  readonly tagPatterns?: string;
  /** Empty, as from a variable without a value: none. */
  readonly zone?: string;
  readonly replicas?: number;
  readonly healAfter?: number;
}

export function serveGroupOptions(): Option[] {
  const { replicas, healAfterMs } = DEFAULT_POLICY;
  return [
    new Option(
      '--groups <n>',
      `groups that share the keys of a new cluster, 1 to ${DATA_GROUPS_MAX} (default: 1)`,
    ).argParser(integerWithin(1, DATA_GROUPS_MAX)),
    new Option(
      '--tag-patterns <patterns>',
      'in a new cluster, keys that start with the same match stay in one group, as with "bull:*:"',
    ).argParser(tagPatternsParser),
    new Option(
      '--zone <name>',
      "with groups: this node's machine, rack or zone; a group has one replica in it at most",
    ).argParser(zone),
    new Option(
      '--replicas <n>',
      `with groups: the replicas of each in a new cluster (default: ${replicas})`,
    ).argParser(integerWithin(1, REPLICAS_MAX)),
    new Option(
      '--heal-after <duration>',
      `with groups: when a new cluster replaces a dead node's replicas (default: "${durationText(healAfterMs)}")`,
    ).argParser(healAfter),
  ];
}

export function groupsAskedBy(flags: GroupFlags): Asked {
  const { groups, tagPatterns, zone, replicas, healAfter } = flags;
  return {
    ...(groups === undefined ? {} : { groupCount: groupCountFor(groups) }),
    ...(tagPatterns ? { named: { tagPatterns } } : {}),
    ...(zone ? { zone } : {}),
    ...(replicas === undefined ? {} : { replicas }),
    ...(healAfter === undefined ? {} : { healAfterMs: healAfter }),
  };
}

/** The record of the placement has room for twelve digits. */
const HEAL_AFTER_MS_MAX = 365 * 86_400_000;

export const HEAL_AFTER_HELP = 'a duration from 1s to 365d, like 90s, 10m or 2h';

/** Milliseconds, or null. */
export function parseHealAfter(text: string): number | null {
  const ms = parseDuration(text) ?? 0;
  return ms >= HEAL_AFTER_MS_MIN && ms <= HEAL_AFTER_MS_MAX ? ms : null;
}

const healAfter = valueParser(HEAL_AFTER_HELP, parseHealAfter);

export const tagPatternsParser = valueParser(TAG_PATTERNS_HELP, readTagPatterns);

const zone = textParser(
  'up to 63 letters, digits, dots, dashes and underscores, with a letter or digit first',
  (text) => text === '' || isZone(text),
);
