import type { Feature } from '../feature.ts';
import { BACKUP_COMMANDS } from './backup.ts';
import { FOLLOW_CATALOG_COMMANDS } from './catalog.ts';
import { FOLLOW_EDIT_COMMANDS } from './edits.ts';
import { FOLLOW_ETCD_COMMANDS } from './etcd.ts';
import { admitStep, loadFence } from './fence.ts';
import { FOLLOW_COMMANDS } from './phases.ts';
import { STANDBY_COMMANDS } from './standby.ts';

export const FOLLOW_FEATURE: Feature = {
  commands: [
    ...BACKUP_COMMANDS,
    ...FOLLOW_COMMANDS,
    ...FOLLOW_EDIT_COMMANDS,
    ...STANDBY_COMMANDS,
    ...FOLLOW_CATALOG_COMMANDS,
    ...FOLLOW_ETCD_COMMANDS,
  ],
  hooks: () => ({
    catalogChanged: loadFence,
    settingsSet: loadFence,
    loaded: loadFence,
    admitStep,
  }),
};
