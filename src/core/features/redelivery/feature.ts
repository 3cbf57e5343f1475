import type { Feature } from '../feature.ts';
import { heldPopsOf } from './draft-pops.ts';
import { HELD_POPS } from './holding.ts';
import { REDELIVERY_COMMANDS } from './table.ts';

export const REDELIVERY_FEATURE: Feature = {
  commands: REDELIVERY_COMMANDS,
  holdings: [HELD_POPS],
  hooks(state) {
    const pops = heldPopsOf(state);
    return { pops, flushDrafted: (_, database) => pops.flush(database) };
  },
};
