import type { Feature } from '../feature.ts';
import { GEO_MEMBER_COMMANDS } from './members.ts';
import { GEO_SEARCH_COMMANDS } from './search.ts';

export const GEO_FEATURE: Feature = {
  commands: [...GEO_MEMBER_COMMANDS, ...GEO_SEARCH_COMMANDS],
};
