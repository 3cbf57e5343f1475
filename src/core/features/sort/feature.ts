import type { Feature } from '../feature.ts';
import { SORT_COMMANDS } from './sort.ts';

export const SORT_FEATURE: Feature = {
  commands: SORT_COMMANDS,
};
