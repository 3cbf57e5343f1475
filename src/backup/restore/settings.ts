/**
 * Chooses the settings that a restore takes from the backup, by the table's column `restore`.
 * A setting that the new cluster was given stays. One that has its default takes the backup's.
 */

import type { StoreState } from '../../core/engine/state.ts';
import { wordsToGet } from '../../core/features/settings/public.ts';
import { isSameValue } from '../../core/named-settings.ts';
import { plainText } from '../../core/setting-kinds.ts';
import { type Assignment, type SettingValues, valuesFrom } from '../../core/setting-table.ts';
import { unusualSettingsOf } from '../contents.ts';
import type { GroupStatus, Job } from './target.ts';

/** The settings that come before the keys. quota.ts has chosen `quota`. */
export function earlySettings(
  status: GroupStatus,
  state: StoreState,
  quota: number,
): SettingValues {
  const own: SettingValues = { ...status, ...JSON.parse(status.named) };
  const taken = unusualSettingsOf(state).filter(
    ([{ key, restore, usual }]) => restore === 'early' && isSameValue(own[key], usual),
  );
  return { ...(quota === status.quota ? {} : { quota }), ...valuesFrom(taken) };
}

/** The settings that come after the keys. */
export async function lateSettings(
  { target, account }: Job,
  state: StoreState,
  quota: number,
): Promise<SettingValues> {
  const taken: Assignment[] = [];
  for (const [setting, value] of unusualSettingsOf(state)) {
    if (setting.restore !== 'late') continue;
    if (setting.key === 'etcdReserve' && Number(value) >= quota) {
      const text = 'the setting etcd-reserve is left out, because the quota is not above it';
      account.miss({ part: 'settings', text });
      continue;
    }
    const own = await target.write(0, [wordsToGet(setting)]);
    if (`${own![0]}` === plainText(setting.usual)) taken.push([setting, value]);
  }
  return valuesFrom(taken);
}
