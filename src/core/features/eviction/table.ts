/** The settings of eviction, as CONFIG reads and changes them, and what OBJECT tells of a key's use. */

import { encodeUtf8 } from '../../../base/text.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { audited } from '../../commands/audit.ts';
import { SYNTAX_ERROR_TEXT } from '../../commands/replies.ts';
import { COMMAND, commands, FREES, NO_KEY, READS, type Run, SHALLOW } from '../../commands/row.ts';
import { storeOf } from '../../engine/transactions/call.ts';
import type { DraftKey } from '../../engine/transactions/draft-key.ts';
import {
  NAMED_SETTINGS,
  type NamedChange,
  type NamedKey,
  namedKeyOf,
  readNamed,
} from '../../named-settings.ts';
import { plainText } from '../../setting-kinds.ts';
import { checkMaxMemory } from '../../settings.ts';
import { settingWord } from '../settings/public.ts';
import { evictionOf } from './eviction.ts';
import { idOf } from './use-counts.ts';

export const EVICTION_SETTINGS: readonly NamedKey[] = [
  'maxmemory',
  'maxmemoryPolicy',
  'maxmemoryPrefixes',
  'maxmemoryDatabases',
];

const UNKNOWN = `ERR The settings are ${EVICTION_SETTINGS.map((key) => NAMED_SETTINGS[key].name).join(', ')}`;

function settingIn(args: Arguments, word: number): NamedKey | null {
  const key = namedKeyOf(args.quoted(word).toLowerCase());
  return key !== null && EVICTION_SETTINGS.includes(key) ? key : null;
}

/** The change that the word asks for, or why it is refused. */
function changeIn(key: NamedKey, args: Arguments, word: number): NamedChange | string {
  const text = settingWord(args, word);
  const change = text === null ? null : readNamed(key, text);
  return change ?? `argument must be ${NAMED_SETTINGS[key].kind.help}`;
}

const set: Run = (args, keys, out) => {
  if (args.count % 2 === 1 || args.count > 2 + 2 * EVICTION_SETTINGS.length) {
    return out.error(SYNTAX_ERROR_TEXT);
  }
  const changes: NamedChange[] = [];
  for (let word = 2; word < args.count; word += 2) {
    const key = settingIn(args, word);
    if (key === null) return out.error(UNKNOWN);
    const change = changeIn(key, args, word + 1);
    if (typeof change === 'string') return out.error(`ERR ${NAMED_SETTINGS[key].name}: ${change}`);
    changes.push(change);
  }
  const problem = checkMaxMemory(keys.group.settings, changes);
  if (problem !== null) return out.error(`ERR ${problem.detail}`);
  keys.group.changeSettings(changes);
  out.raw('+OK\r\n');
};

const get: Run = (args, keys, out) => {
  const key = settingIn(args, 2);
  if (key === null) return out.error(UNKNOWN);
  const text = encodeUtf8(plainText(keys.group.settings.named[key]));
  out.bulk(text, 0, text.length);
};

const ADMIN = COMMAND.ADMIN | COMMAND.CATALOG;

const NO_FREQUENCY =
  'ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.';
const NO_IDLE_TIME = 'ERR Idle time is not tracked while maxmemory-policy is noeviction';
const NOT_ALONE = 'ERR Only one node knows the use of a key, so ask outside scripts and MULTI';

const about =
  (fact: 'frequencyOf' | 'idleSecondsOf', untracked: string): Run =>
  (args, keys, out) => {
    const key = keys.anyKey(args, 2);
    if (!key.exists) return out.null();
    const eviction = evictionOf(storeOf(keys));
    if (eviction === null) return out.error(untracked);
    // Replicas differ in what they know of a key's use.
    if (!keys.isLoneRead) return out.error(NOT_ALONE);
    out.integer(eviction.counts[fact](idOf(keys.database, (key as DraftKey).hashHigh | 0)));
  };

// biome-ignore format: a table
export const USE_COMMANDS = commands('generic', SINCE.eviction, [
  ['OBJECT|FREQ key', 3, READS | SHALLOW, [2, 2, 1], about('frequencyOf', NO_FREQUENCY),
    'Returns how often a key was used lately, while eviction is on', { isUse: false }],
  ['OBJECT|IDLETIME key', 3, READS | SHALLOW, [2, 2, 1], about('idleSecondsOf', NO_IDLE_TIME),
    'Returns the seconds since a key was used, while eviction is on', { isUse: false }],
]);

// biome-ignore format: a table
export const EVICTION_COMMANDS = commands('server', SINCE.eviction, [
  ['EVICTION|SET setting value [setting value ...]', -4, ADMIN | FREES, NO_KEY, set,
    "Changes the cluster's maxmemory settings, as CONFIG SET does", { audit: audited('settings') }],
  ['EVICTION|GET setting', 3, ADMIN | READS, NO_KEY, get, 'Returns one of the maxmemory settings'],
]);
