/** The commands of streams. */
import { ENTRY_COMMANDS } from './entries.ts';
import { GROUP_COMMANDS } from './group-commands.ts';
import { INFO_COMMANDS } from './info.ts';
import { PENDING_COMMANDS } from './pending.ts';
import { READING_COMMANDS } from './reading.ts';

export const STREAM_COMMANDS = [
  ...ENTRY_COMMANDS,
  ...READING_COMMANDS,
  ...GROUP_COMMANDS,
  ...PENDING_COMMANDS,
  ...INFO_COMMANDS,
];
