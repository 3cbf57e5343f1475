import type { Feature } from '../feature.ts';
import { AUDIT_COMMANDS } from './table.ts';

export const AUDIT_FEATURE: Feature = {
  commands: AUDIT_COMMANDS,
};
