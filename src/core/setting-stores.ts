/** Translates between the values of setting-table.ts and the four stores that hold them. */
import type { NamedChange } from './named-settings.ts';
import {
  type Assignment,
  assignmentsIn,
  type Setting,
  type SettingValues,
  valuesFrom,
} from './setting-table.ts';
import { DURABILITIES, type SettingChange, type SettingName } from './settings.ts';
import type { Durability, Policy, Settings } from './types.ts';

/** A cluster's settings before its formation has given it an id. */
type Unformed = Omit<Settings, 'clusterId' | 'tableSeed'>;

export interface Stores {
  readonly settings: Settings;
  /** Null: the cluster has one group, or its record is not known. */
  readonly policy: Policy | null;
  /** Null: the catalog has no record of notifications. */
  readonly notifications: string | null;
}

/** The values in force, also of settings that the cluster's feature level cannot change. */
export function valuesIn({ settings, policy, notifications }: Stores): SettingValues {
  const values: SettingValues = {
    ...settings,
    ...settings.named,
    quota: settings.quotaBytes,
    // Of several groups, the first has no keys.
    groups: Math.max(1, settings.groupCount - 1),
    readLeases: settings.readLeases ? 'on' : 'off',
    notifyKeyspaceEvents: notifications ?? settings.named.notifyKeyspaceEvents,
    ...(policy && { ...policy, healing: policy.isPaused ? 'paused' : 'on' }),
  };
  return valuesFrom(assignmentsIn(values));
}

/** The settings of a new cluster that is given these values. */
export function initialSettings(defaults: Unformed, values: SettingValues): Unformed {
  const given = assignmentsIn(values);
  const inHeader = given.filter(([{ store }]) => store === 'header');
  const { quota, groups = 1, readLeases, ...rest } = valuesFrom(inHeader);
  return {
    ...defaults,
    ...rest,
    quotaBytes: quota ?? defaults.quotaBytes,
    groupCount: groups === 1 ? 1 : groups + 1,
    readLeases: readLeases === 'on',
    named: { ...defaults.named, ...valuesFrom(given.filter(([it]) => it.field !== undefined)) },
  };
}

/** Whether every group has a copy of the setting. The others are records of the catalog. */
export const isInGroups = ({ store }: Setting): boolean => store === 'header' || store === 'named';

/** The change for a setting that is in the groups, and is not fixed. */
export function changeOf([{ key, store }, value]: Assignment): SettingChange {
  if (store === 'named') return { name: key, value } as NamedChange;
  if (key === 'durability') return { name: key, value: DURABILITIES.indexOf(value as Durability) };
  if (key === 'readLeases') return { name: key, value: Number(value === 'on') };
  return { name: key === 'quota' ? 'quotaBytes' : (key as SettingName), value: value as number };
}
