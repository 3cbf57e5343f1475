import type { Feature } from '../feature.ts';
import { LIST_COMMANDS } from './elements.ts';

export const LISTS_FEATURE: Feature = {
  commands: LIST_COMMANDS,
};
