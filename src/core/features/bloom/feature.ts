import type { Feature } from '../feature.ts';
import { BLOOM_COMMANDS } from './table.ts';

export const BLOOM_FEATURE: Feature = {
  commands: BLOOM_COMMANDS,
};
