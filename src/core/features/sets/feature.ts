import type { Feature } from '../feature.ts';
import { SET_ALGEBRA_COMMANDS } from './algebra.ts';
import { SET_TYPE_COMMANDS } from './members.ts';

export const SETS_FEATURE: Feature = {
  commands: [...SET_TYPE_COMMANDS, ...SET_ALGEBRA_COMMANDS],
};
