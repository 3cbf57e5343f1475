import type { Feature } from '../feature.ts';
import { REDELIVERY_COMMANDS } from './table.ts';

export const REDELIVERY_FEATURE: Feature = {
  commands: REDELIVERY_COMMANDS,
};
