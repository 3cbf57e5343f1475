import type { Feature } from '../feature.ts';
import { JSON_COPIES } from './copies.ts';
import { JSON_COMMANDS } from './table.ts';

export const JSON_FEATURE: Feature = {
  commands: JSON_COMMANDS,
  types: [JSON_COPIES],
};
