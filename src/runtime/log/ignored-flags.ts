/** The flags of `kv serve` that have no effect, because the cluster has decided otherwise. */
import {
  NAMED_SETTINGS,
  type NamedSettings,
  namedChanges,
  namedText,
} from '../../core/named-settings.ts';
import type { Policy } from '../../core/placement/record.ts';
import { dataGroupCount } from '../../core/router/ring.ts';
import type { Settings } from '../../core/types.ts';
import { durationText } from '../groups/texts.ts';

/** What flags name. */
export interface Asked extends Partial<Omit<Settings, 'named'>> {
  readonly named?: Partial<NamedSettings>;
  readonly replicas?: number;
  readonly healAfterMs?: number;
  readonly zone?: string;
}

const GROUP_FLAGS = {
  replicas: '--replicas',
  healAfterMs: '--heal-after',
  zone: '--zone',
} as const;

/** `policy` null: there is one group, or its record is not known yet. */
export function ignoredFlags(asked: Asked, settings: Settings, policy: Policy | null): string[] {
  const { replicas, healAfterMs, zone, groupCount = settings.groupCount, ...all } = asked;
  const { awaitsRestore, named, ...rest } = all;
  const notes = (Object.keys(rest) as (keyof typeof rest)[])
    .filter((name) => rest[name] !== settings[name])
    .map((name) => `${name} is ${settings[name]}, not ${rest[name]} as asked`);
  for (const { name, value } of namedChanges(settings.named, { ...settings.named, ...named })) {
    const [is, wanted] = [settings.named[name], value].map(namedText);
    notes.push(`${NAMED_SETTINGS[name].name} is "${is}", not "${wanted}" as asked`);
  }
  if (awaitsRestore === true && !settings.awaitsRestore) {
    notes.push(
      '--await-restore has no effect, because the node with the lowest id formed the cluster without it',
    );
  }
  if (groupCount !== settings.groupCount) {
    notes.push(
      `groups is ${dataGroupCount(settings.groupCount)}, not ${dataGroupCount(groupCount)} as asked. ` +
        'The node with the lowest id fixed that when the cluster formed. ' +
        'For another number, restore a backup into a new cluster',
    );
  } else if (settings.groupCount === 1) {
    const flags = Object.entries(GROUP_FLAGS).filter(([name]) => name in asked);
    notes.push(...flags.map(([, flag]) => `${flag} has no effect, because there is one group`));
  }
  if (policy !== null && replicas !== undefined && replicas !== policy.replicas) {
    notes.push(`replicas is ${policy.replicas}, not ${replicas} as asked`);
  }
  if (policy !== null && healAfterMs !== undefined && healAfterMs !== policy.healAfterMs) {
    const [is, wanted] = [policy.healAfterMs, healAfterMs].map(durationText);
    notes.push(`heal-after is ${is}, not ${wanted} as asked`);
  }
  return notes.map((note) => `SETTING_IGNORED: ${note}`);
}
