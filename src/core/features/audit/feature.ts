import type { Feature } from '../feature.ts';
import { AUDIT_COMMANDS } from './table.ts';
import { noteCommand, noteFlush, noteSettings, recordActions, trailOf } from './trail.ts';

export const AUDIT_FEATURE: Feature = {
  commands: AUDIT_COMMANDS,
  hooks: (state) => ({
    auditedCommandRan: noteCommand,
    flushDrafted: noteFlush,
    settingsRequested: noteSettings,
    ...(trailOf(state).actions.length > 0 && { commandEnded: recordActions }),
  }),
};
