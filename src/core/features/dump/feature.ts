import type { Feature } from '../feature.ts';
import { DUMP_COMMANDS } from './table.ts';

export const DUMP_FEATURE: Feature = {
  commands: DUMP_COMMANDS,
};
