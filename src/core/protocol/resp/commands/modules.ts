/**
 * The modules of Redis 8 whose commands are built in here. Libraries look for their names and versions
 * in MODULE LIST and in INFO before they use those commands.
 */

import { DATA_TYPES } from '../../../apply/features.ts';
import type { Answer } from '../local.ts';

/** The version of Redis 8.0, which has none of the later commands that we lack. */
const VERSION = 80_000;

const MODULES = [
  { name: 'search', group: 'search' },
  ...DATA_TYPES.flatMap(({ moduleName: name, group }) => (name ? [{ name, group }] : [])),
];

/** The group of the module's commands. Null: there is no such module. */
export const groupOfModule = (lowerCaseName: string): string | null =>
  MODULES.find(({ name }) => name.toLowerCase() === lowerCaseName)?.group ?? null;

/** The lines of INFO's section. */
export const MODULE_LINES = MODULES.map(
  ({ name }) =>
    `module:name=${name},ver=${VERSION},api=1,filters=0,usedby=[],using=[],options=[]\r\n`,
);

export const moduleList: Answer = () => (out) => {
  out.array(MODULES.length);
  for (const { name } of MODULES) {
    out.map(4);
    for (const text of ['name', name, 'ver']) out.string(text);
    out.integer(VERSION);
    for (const text of ['path', '', 'args']) out.string(text);
    out.array(0);
  }
};
