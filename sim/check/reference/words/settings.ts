/** SETTINGS, which CONFIG sends. The table of settings and their bounds are the real store's. */

import { SINCE } from '../../../../src/core/capabilities.ts';
import { checkRequest } from '../../../../src/core/features/settings/general.ts';
import { readPlacement } from '../../../../src/core/placement/record.ts';
import { plainText } from '../../../../src/core/setting-kinds.ts';
import { changeOf, valuesIn } from '../../../../src/core/setting-stores.ts';
import { acceptedValue, SETTING_TABLE, type Setting } from '../../../../src/core/setting-table.ts';
import { changeSettings } from '../../../../src/core/settings.ts';
import { CATALOG } from '../../../../src/core/types.ts';
import { fail, OK, type Rows, type Run, SYNTAX } from './row.ts';

const SETTABLE = SETTING_TABLE.filter(
  ({ store, isFixed, name }) =>
    ['header', 'named'].includes(store) && !isFixed && name !== 'feature-level',
);

const among = (settings: readonly Setting[], word: string, level: number): Setting =>
  settings.find((it) => it.name === word.toLowerCase() && it.level <= level) ??
  fail('This command has no such setting');

export const set: Run = (draft, ...words) => {
  if (words.length % 2 === 1 || words.length > 128) fail(SYNTAX);
  const seen = new Set<Setting>();
  const changes = Array.from({ length: words.length / 2 }, (_, at) => {
    const setting = among(SETTABLE, words[2 * at]!, draft.settings.featureLevel);
    const value =
      acceptedValue(setting, setting.kind.read(words[2 * at + 1]!)) ??
      fail(`Invalid value for ${setting.name}`);
    if (seen.add(setting).size <= at) fail(SYNTAX);
    return changeOf([setting, value]);
  });
  const problem = checkRequest(draft.settings, changes);
  if (problem !== null) fail(problem.detail);
  draft.changedSettings = changeSettings(draft.settings, changes);
  return OK;
};

const get: Run = (draft, name) => {
  const { settings } = draft;
  const policy = readPlacement(draft.text('placement', CATALOG) ?? '');
  const values = valuesIn({
    settings,
    policy,
    notifications: draft.text('notify', CATALOG) ?? null,
  });
  const value = values[among(SETTING_TABLE, name!, settings.featureLevel).key];
  return value === undefined ? null : plainText(value);
};

export const SETTING_COMMAND_ROWS: Rows = {
  'SETTINGS SET': [-4, 'free', set, SINCE.allSettings],
  'SETTINGS GET': [3, 'read', get, SINCE.allSettings],
};
