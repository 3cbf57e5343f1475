import type { Feature } from '../feature.ts';
import { BITFIELD_COMMANDS } from './bitfield.ts';
import { BITMAP_COMMANDS } from './bitmaps.ts';
import { DIGEST_COMMANDS } from './digests.ts';
import { HYPERLOGLOG_COMMANDS } from './hyperloglog.ts';
import { INCREX_COMMANDS } from './increx.ts';
import { LCS_COMMANDS } from './lcs.ts';
import { STRING_COMMANDS } from './values.ts';
import { MSETEX_COMMANDS, SET_COMMANDS } from './whole-values.ts';

export const STRINGS_FEATURE: Feature = {
  commands: [
    ...STRING_COMMANDS,
    ...SET_COMMANDS,
    ...MSETEX_COMMANDS,
    ...INCREX_COMMANDS,
    ...DIGEST_COMMANDS,
    ...LCS_COMMANDS,
    ...BITMAP_COMMANDS,
    ...BITFIELD_COMMANDS,
    ...HYPERLOGLOG_COMMANDS,
  ],
};
