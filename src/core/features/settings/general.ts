/** SETTINGS, through which CONFIG, restores and standbys reach the rows of setting-table.ts. */
import { equalBytes } from '../../../base/bytes.ts';
import type { Failure } from '../../../base/errors.ts';
import { decodeUtf8, encodeUtf8 } from '../../../base/text.ts';
import { SINCE } from '../../capabilities.ts';
import { type Arguments, latin1 } from '../../commands/arguments.ts';
import { audited } from '../../commands/audit.ts';
import { SYNTAX_ERROR_TEXT } from '../../commands/replies.ts';
import { COMMAND, commands, FREES, NO_KEY, READS, type Run } from '../../commands/row.ts';
import { PLACEMENT_RECORD, readPlacement } from '../../placement/record.ts';
import { plainText } from '../../setting-kinds.ts';
import { changeOf, isInGroups, valuesIn } from '../../setting-stores.ts';
import {
  type Assignment,
  acceptedValue,
  SETTING_TABLE,
  type Setting,
} from '../../setting-table.ts';
import {
  checkChanges,
  checkEtcdReserve,
  checkMaxMemory,
  checkQuota,
  numberIn,
  type SettingChange,
} from '../../settings.ts';
import type { Settings } from '../../types.ts';
import { notificationsIn } from './notifications.ts';

export const SETTING_WORD_BYTES_MAX = 4096;
const CHANGES_MAX = 64;
/** The work for each byte of text that is parsed. */
const TEXT_WORK = 16;
/** It lists no names, because later versions have more. */
const UNKNOWN = 'ERR This command has no such setting';

/** The word as text. Null: it is too long for a setting, or is not UTF-8. */
export function settingWord(args: Arguments, word: number): string | null {
  if (args.bytes[word]! > SETTING_WORD_BYTES_MAX) return null;
  const text = decodeUtf8(args.view(word), 0, args.bytes[word]!);
  return equalBytes(encodeUtf8(text), args.view(word)) ? text : null;
}

/** Why an operator may not make these changes, or null. */
export const checkRequest = (
  settings: Settings,
  changes: readonly SettingChange[],
): Failure | null =>
  checkChanges(settings, changes) ??
  checkMaxMemory(settings, changes) ??
  checkEtcdReserve(settings, changes) ??
  checkQuota(numberIn(changes, 'quotaBytes') ?? 0, settings.featureLevel);

/** The command that changes one setting in its store. */
export function wordsToSet([{ store, name }, value]: Assignment): string[] {
  if (store === 'notify') return ['NOTIFICATIONS', 'SET', plainText(value)];
  return [store === 'placement' ? 'GROUPS' : 'SETTINGS', 'SET', name, plainText(value)];
}

export const wordsToGet = ({ store, name }: Setting): string[] =>
  store === 'notify' ? ['NOTIFICATIONS', 'GET'] : ['SETTINGS', 'GET', name];

function settingIn(args: Arguments, word: number, level: number): Setting | null {
  const name = args.quoted(word).toLowerCase();
  return SETTING_TABLE.find((it) => it.name === name && it.level <= level) ?? null;
}

/** A feature level needs an entry of its own, which nodes inspect before they apply it. */
const isSettable = (setting: Setting): boolean =>
  isInGroups(setting) && !setting.isFixed && setting.key !== 'featureLevel';

/** The names and values start at the word `first`, which is even. */
export const changingSettings =
  (first: number): Run =>
  (args, keys, out) => {
    if (args.count % 2 === 1 || args.count > first + 2 * CHANGES_MAX)
      return out.error(SYNTAX_ERROR_TEXT);
    const changes: SettingChange[] = [];
    for (let word = first; word < args.count; word += 2) {
      const setting = settingIn(args, word, keys.level);
      if (setting === null || !isSettable(setting)) return out.error(UNKNOWN);
      const text = settingWord(args, word + 1);
      keys.charge(TEXT_WORK * (text?.length ?? 0));
      const value = text === null ? null : acceptedValue(setting, setting.kind.read(text));
      if (value === null) return out.error(`ERR Invalid value for ${setting.name}`);
      const change = changeOf([setting, value]);
      if (changes.some(({ name }) => name === change.name)) return out.error(SYNTAX_ERROR_TEXT);
      changes.push(change);
    }
    const problem = checkRequest(keys.group.settings, changes);
    if (problem !== null) return out.error(`ERR ${problem.detail}`);
    keys.group.changeSettings(changes);
    out.raw('+OK\r\n');
  };

const get: Run = (args, keys, out) => {
  const setting = settingIn(args, 2, keys.level);
  if (setting === null) return out.error(UNKNOWN);
  const { store, key } = setting;
  const record = store === 'placement' ? latin1(keys.bytes(keys.catalog(PLACEMENT_RECORD))) : '';
  keys.charge(TEXT_WORK * record.length);
  const notifications = store === 'notify' ? notificationsIn(keys) : null;
  const value = valuesIn({
    settings: keys.group.settings,
    policy: readPlacement(record),
    notifications,
  })[key];
  if (value === undefined) return out.null();
  const text = encodeUtf8(plainText(value));
  out.bulk(text, 0, text.length);
};

const ADMIN = COMMAND.ADMIN | COMMAND.CATALOG;

// biome-ignore format: a table
export const SETTING_COMMANDS = commands('server', SINCE.allSettings, [
  ['SETTINGS|SET setting value [setting value ...]', -4, ADMIN | FREES | COMMAND.SECRET, NO_KEY, changingSettings(2),
    'Changes settings to values without units; CONFIG SET sends it', { record: 'settings', audit: audited('settings') }],
  ['SETTINGS|GET setting', 3, ADMIN | READS, NO_KEY, get, "Returns one of the cluster's settings"],
]);
