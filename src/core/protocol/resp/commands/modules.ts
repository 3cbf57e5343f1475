import type { Answer } from '../local.ts';

/** The versions are those of Redis 8.0, which has none of the later commands that we lack. */
const MODULES = [
  { name: 'search', group: 'search', version: 80_000 },
  { name: 'ReJSON', group: 'json', version: 80_000 },
  { name: 'bf', group: 'bloom', version: 80_000 },
];

/** The group of the module's commands. Null: there is no such module. */
export const groupOfModule = (lowerCaseName: string): string | null =>
  MODULES.find(({ name }) => name.toLowerCase() === lowerCaseName)?.group ?? null;

/** The lines of INFO's section. */
export const MODULE_LINES = MODULES.map(
  ({ name, version }) =>
    `module:name=${name},ver=${version},api=1,filters=0,usedby=[],using=[],options=[]\r\n`,
);

export const moduleList: Answer = () => {
  return (out) => {
    out.array(MODULES.length);
    for (const { name, version } of MODULES) {
      out.map(4);
      for (const text of ['name', name, 'ver']) out.string(text);
      out.integer(version);
      for (const text of ['path', '', 'args']) out.string(text);
      out.array(0);
    }
  };
};
