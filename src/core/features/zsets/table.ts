/** The commands of sorted sets that do not block. */
import { ALGEBRA_COMMANDS } from './algebra.ts';
import { MEMBER_COMMANDS } from './members.ts';
import { POP_COMMANDS } from './pops.ts';
import { RANGE_COMMANDS } from './ranges.ts';

export const ZSET_COMMANDS = [
  ...MEMBER_COMMANDS,
  ...RANGE_COMMANDS,
  ...POP_COMMANDS,
  ...ALGEBRA_COMMANDS,
];
