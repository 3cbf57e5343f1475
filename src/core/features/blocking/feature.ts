import type { Feature } from '../feature.ts';
import { BLOCKING_COMMANDS } from './pops.ts';

export const BLOCKING_FEATURE: Feature = {
  commands: BLOCKING_COMMANDS,
};
