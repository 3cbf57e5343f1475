import type { Feature } from '../feature.ts';
import { FUNCTION_COMMANDS } from './functions/table.ts';
import { SCRIPT_COMMANDS } from './table.ts';

export const SCRIPTS_FEATURE: Feature = {
  commands: [...SCRIPT_COMMANDS, ...FUNCTION_COMMANDS],
};
