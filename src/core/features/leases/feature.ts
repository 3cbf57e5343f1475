import { featureState } from '../../engine/hooks.ts';
import type { Feature } from '../feature.ts';
import { EndedLeases } from './ended-leases.ts';
import { LEASE_COMMANDS } from './leases.ts';

const endedLeasesOf = featureState((state) => new EndedLeases(state));

export const LEASES_FEATURE: Feature = {
  commands: LEASE_COMMANDS,
  hooks: (state) => ({ dependents: endedLeasesOf(state) }),
};
