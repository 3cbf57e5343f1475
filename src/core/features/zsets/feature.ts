import type { Feature } from '../feature.ts';
import { ZSET_COMMANDS } from './table.ts';

export const ZSETS_FEATURE: Feature = {
  commands: ZSET_COMMANDS,
};
