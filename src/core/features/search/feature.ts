import type { Feature } from '../feature.ts';
import { SEARCH_COMMANDS } from './table.ts';

export const SEARCH_FEATURE: Feature = {
  commands: SEARCH_COMMANDS,
};
