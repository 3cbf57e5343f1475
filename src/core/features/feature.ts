/**
 * What a feature gives to the rest of the program. Each folder here exports one such value from its
 * feature.ts, and apply/features.ts lists them. Nothing else needs to know that the folder exists.
 */

import type { Command } from '../commands/row.ts';
import type { StoreFeature } from '../engine/hooks.ts';
import type { DataType } from './data-type.ts';
import type { Holding } from './holding.ts';

export interface Feature extends StoreFeature {
  /** Its rows of the table of commands. */
  readonly commands: readonly Command[];
  /** The data types that it adds, each with its way into a copy. */
  readonly types?: readonly DataType[];
  /** What it keeps for users besides the keys of the databases, each with its way into a copy. */
  readonly holdings?: readonly Holding[];
}
