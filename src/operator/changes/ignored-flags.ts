/** The flags of `kv serve` that have no effect, because the cluster has decided otherwise. */
import { isSameValue } from '../../core/named-settings.ts';
import { type Stores, valuesIn } from '../../core/setting-stores.ts';
import { assignmentsIn, type SettingValues, settingText } from '../../core/setting-table.ts';

/** What the flags ask of the cluster. */
export interface Asked extends SettingValues {
  readonly awaitsRestore?: boolean;
  readonly zone?: string;
}

const FIXED =
  '. The node with the lowest id fixed that when the cluster formed. ' +
  'For another value, restore a backup into a new cluster';

export function ignoredFlags(asked: Asked, stores: Stores): string[] {
  const values = valuesIn(stores);
  const notes: string[] = [];
  const forGroups = asked.zone === undefined ? [] : ['zone'];
  for (const [setting, value] of assignmentsIn(asked)) {
    const { key, name, store, isFixed } = setting;
    if (store === 'placement') forGroups.push(name);
    if (isSameValue(values[key] ?? value, value)) continue;
    const [is, wanted] = [values[key], value].map((it) => quoted(settingText(setting, it)));
    notes.push(`${name} is ${is}, not ${wanted} as asked${isFixed ? FIXED : ''}`);
  }
  if (asked.awaitsRestore === true && !stores.settings.awaitsRestore) {
    notes.push(
      '--await-restore has no effect, because the node with the lowest id formed the cluster without it',
    );
  }
  if (values.groups === 1 && (asked.groups ?? 1) === 1) {
    notes.push(...forGroups.map((name) => `--${name} has no effect, because there is one group`));
  }
  return notes.map((note) => `SETTING_IGNORED: ${note}`);
}

const quoted = (text: string): string => (/^[\w.-]+$/.test(text) ? text : `"${text}"`);
