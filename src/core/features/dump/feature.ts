import type { DataType } from '../data-type.ts';
import type { Feature } from '../feature.ts';
import { dumpCommands } from './table.ts';

/** `types` returns the data types of all features. It is called only when a command runs. */
export const dumpFeature = (types: () => readonly DataType[]): Feature => ({
  commands: dumpCommands(types),
});
