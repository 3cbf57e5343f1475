import type { Feature } from '../feature.ts';
import { BLOOM_COPIES } from './copies.ts';
import { BLOOM_COMMANDS } from './table.ts';

export const BLOOM_FEATURE: Feature = {
  commands: BLOOM_COMMANDS,
  types: [BLOOM_COPIES],
};
