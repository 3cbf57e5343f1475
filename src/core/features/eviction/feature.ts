import type { Feature } from '../feature.ts';
import { EVICTION_COMMANDS, USE_COMMANDS } from './table.ts';

export const EVICTION_FEATURE: Feature = {
  commands: [...USE_COMMANDS, ...EVICTION_COMMANDS],
};
