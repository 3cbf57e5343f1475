import type { Feature } from '../feature.ts';
import { ALGEBRA_COMMANDS } from './algebra.ts';
import { MEMBER_COMMANDS } from './members.ts';
import { POP_COMMANDS } from './pops.ts';
import { RANGE_COMMANDS } from './ranges.ts';

export const ZSETS_FEATURE: Feature = {
  commands: [...MEMBER_COMMANDS, ...RANGE_COMMANDS, ...POP_COMMANDS, ...ALGEBRA_COMMANDS],
};
