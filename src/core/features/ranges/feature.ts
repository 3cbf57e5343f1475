import type { Feature } from '../feature.ts';
import { RANGE_COMMANDS } from './table.ts';

export const RANGES_FEATURE: Feature = {
  commands: RANGE_COMMANDS,
};
