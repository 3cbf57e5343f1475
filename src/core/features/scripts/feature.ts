import type { Feature } from '../feature.ts';
import { LIBRARIES } from './functions/holding.ts';
import { FUNCTION_COMMANDS } from './functions/table.ts';
import { LOADED_SCRIPTS } from './holding.ts';
import { scriptingOf } from './services.ts';
import { SCRIPT_COMMANDS } from './table.ts';

export const SCRIPTS_FEATURE: Feature = {
  commands: [...SCRIPT_COMMANDS, ...FUNCTION_COMMANDS],
  holdings: [LIBRARIES, LOADED_SCRIPTS],
  hooks(state) {
    const { runner } = scriptingOf(state);
    if (runner === null) return {};
    const { batchBegins, batchStopped, requestEnded } = runner;
    return { batchBegins, batchStopped, requestEnded, checkStep: () => runner.check() };
  },
};
