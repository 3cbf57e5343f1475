/**
 * The modules of Redis 8 whose commands are built in here. Libraries look for their names and versions
 * in MODULE LIST and in INFO before they use those commands.
 */
import { SINCE } from '../../../capabilities.ts';
import type { Answer } from '../local.ts';

/** The versions are those of Redis 8.0, which has none of the later commands that we lack. */
const MODULES = [
  { name: 'search', group: 'search', version: 80_000, level: SINCE.bloomFilters },
  { name: 'ReJSON', group: 'json', version: 80_000, level: SINCE.bloomFilters },
  { name: 'bf', group: 'bloom', version: 80_000, level: SINCE.bloomFilters },
];

const modulesAt = (level: number) => MODULES.filter((module) => level >= module.level);

/** The group of the module's commands. Null: there is no such module. */
export const groupOfModule = (lowerCaseName: string): string | null =>
  MODULES.find(({ name }) => name.toLowerCase() === lowerCaseName)?.group ?? null;

/** The lines of INFO's section. */
export const moduleLines = (level: number): string[] =>
  modulesAt(level).map(
    ({ name, version }) =>
      `module:name=${name},ver=${version},api=1,filters=0,usedby=[],using=[],options=[]\r\n`,
  );

export const moduleList: Answer = ({ server }) => {
  const modules = modulesAt(server.offeredLevel());
  return (out) => {
    out.array(modules.length);
    for (const { name, version } of modules) {
      out.map(4);
      for (const text of ['name', name, 'ver']) out.string(text);
      out.integer(version);
      for (const text of ['path', '', 'args']) out.string(text);
      out.array(0);
    }
  };
};
