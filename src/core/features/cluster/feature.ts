import type { Feature } from '../feature.ts';
import { GROUP_COMMANDS } from './groups.ts';
import { MEMBER_COMMANDS } from './members.ts';

export const CLUSTER_FEATURE: Feature = {
  commands: [...MEMBER_COMMANDS, ...GROUP_COMMANDS],
};
