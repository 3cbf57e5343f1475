/** EVICTION, which CONFIG sends. The texts of named settings are the real store's. */

import { SINCE } from '../../../../src/core/capabilities.ts';
import {
  changeNamed,
  NAMED_SETTINGS,
  type NamedKey,
  namedKeyOf,
  readNamed,
} from '../../../../src/core/named-settings.ts';
import { plainText } from '../../../../src/core/setting-kinds.ts';
import { fail, OK, type Rows, type Run, SYNTAX } from './row.ts';

const NAMES = ['maxmemory', 'maxmemory-policy', 'maxmemory-prefixes', 'maxmemory-databases'];

const keyOf = (word: string): NamedKey =>
  NAMES.includes(word.toLowerCase())
    ? namedKeyOf(word.toLowerCase())!
    : fail(`The settings are ${NAMES.join(', ')}`);

const set: Run = (draft, ...words) => {
  if (words.length % 2 === 1 || words.length > 2 * NAMES.length) fail(SYNTAX);
  const changes = Array.from({ length: words.length / 2 }, (_, at) => {
    const key = keyOf(words[2 * at]!);
    const { name, kind } = NAMED_SETTINGS[key];
    return readNamed(key, words[2 * at + 1]!) ?? fail(`${name}: argument must be ${kind.help}`);
  });
  const { settings } = draft;
  const named = changeNamed(settings.named, changes);
  const isTooHigh = named.maxmemory > settings.quotaBytes * Math.max(1, settings.groupCount - 1);
  if (isTooHigh && changes.some(({ name }) => name === 'maxmemory')) {
    fail("maxmemory is more than the cluster's quota. Raise that first");
  }
  draft.changedSettings = { ...settings, named };
  return OK;
};

const get: Run = ({ settings }, name) => plainText(settings.named[keyOf(name!)]);

export const EVICTION_ROWS: Rows = {
  'EVICTION SET': [-4, 'free', set, SINCE.eviction],
  'EVICTION GET': [3, 'read', get, SINCE.eviction],
};
