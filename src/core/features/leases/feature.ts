import type { Feature } from '../feature.ts';
import { LEASE_COMMANDS } from './leases.ts';

export const LEASES_FEATURE: Feature = {
  commands: LEASE_COMMANDS,
};
