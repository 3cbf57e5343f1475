/** The flags of `kv serve` that give a new cluster its settings: one for each row of their table. */

import { type Command, Option } from 'commander';
import type { Failure } from '../../base/errors.ts';
import { exactSizeText } from '../../base/quantities.ts';
import { FEATURE_LEVEL_MAX, SERVED_LEVEL_MIN } from '../../core/capabilities.ts';
import { defaultQuotaBytes } from '../../core/default-quota.ts';
import { integer } from '../../core/setting-kinds.ts';
import {
  type Assignment,
  defaultOf,
  parseSetting,
  SETTING_TABLE,
  type Setting,
  type SettingValues,
  settingText,
  valuesFrom,
} from '../../core/setting-table.ts';
import { checkQuota } from '../../core/settings.ts';
import { valueParser } from '../options/arguments.ts';

const HEADING = 'Settings of a new cluster (later, use kv config set):';
const NEW_LEVELS = integer(SERVED_LEVEL_MIN, FEATURE_LEVEL_MAX);

export const serveSettingOptions = (): Option[] => SETTING_TABLE.map(optionOf);

function optionOf(setting: Setting): Option {
  const { key, name, summary } = setting;
  const kind = key === 'featureLevel' ? NEW_LEVELS : setting.kind;
  const usualText = settingText(setting, defaultOf(setting) ?? '');
  const help = summary[0]!.toLowerCase() + summary.slice(1);
  const option = new Option(
    `--${name} <${kind.noun}>`,
    usualText === '' ? help : `${help} (default: ${usualText})`,
  );
  // The help and the shells' completion list the choices. The parser takes other spellings too.
  if (kind.choices !== undefined) option.choices(kind.choices);
  return option
    .helpGroup(HEADING)
    .argParser(valueParser(kind.help, (text) => parseSetting({ kind }, text)));
}

/** The settings that were given. An empty text, as from a variable without a value, gives none. */
export function readServeSettings(command: Command): SettingValues {
  const options = command.options.filter((option) => option.helpGroupHeading === HEADING);
  return valuesFrom(
    SETTING_TABLE.flatMap((setting): Assignment[] => {
      const option = options.find((it) => it.name() === setting.name);
      const value = option && command.getOptionValue(option.attributeName());
      return value === undefined || value === '' ? [] : [[setting, value]];
    }),
  );
}

/** The quota of each group without `--quota`, unless the disks hold more. */
export const leastQuotaOf = ({ groups = 1, maxmemory = 0 }: SettingValues): number =>
  Math.max(defaultQuotaBytes(groups), Math.ceil(maxmemory / groups));

/** Why no cluster can form with these settings, or null. */
export function formationProblem(settings: SettingValues): Failure | null {
  const { groups = 1, quota = leastQuotaOf(settings), maxmemory = 0 } = settings;
  if ((settings.etcdReserve ?? 0) >= quota) {
    const detail = `--etcd-reserve must be less than the quota of ${exactSizeText(quota)}. Raise --quota too`;
    return { code: 'BAD_SETTING', detail };
  }
  if (maxmemory <= quota * groups) return checkQuota(quota);
  const [wanted, total] = [maxmemory, quota * groups].map(exactSizeText);
  const detail = `--maxmemory ${wanted} is more than the cluster's quota of ${total}. Raise --quota too`;
  return { code: 'BAD_SETTING', detail };
}
