import type { Feature } from '../feature.ts';
import { ENTRY_COMMANDS } from './entries.ts';
import { GROUP_COMMANDS } from './group-commands.ts';
import { IDEMPOTENCE_COMMANDS } from './idempotence.ts';
import { IDLE_COMMANDS, INFO_COMMANDS } from './info.ts';
import { PENDING_COMMANDS } from './pending.ts';
import { READING_COMMANDS } from './reading.ts';
import { SETTLING_COMMANDS } from './settling.ts';

export const STREAMS_FEATURE: Feature = {
  commands: [
    ...ENTRY_COMMANDS,
    ...READING_COMMANDS,
    ...GROUP_COMMANDS,
    ...PENDING_COMMANDS,
    ...SETTLING_COMMANDS,
    ...IDEMPOTENCE_COMMANDS,
    ...INFO_COMMANDS,
    ...IDLE_COMMANDS,
  ],
};
