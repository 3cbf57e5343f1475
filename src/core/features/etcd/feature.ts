import type { Feature } from '../feature.ts';
import { ETCD_AUTH_COMMANDS } from './auth/table.ts';

export const ETCD_FEATURE: Feature = {
  commands: ETCD_AUTH_COMMANDS,
};
