/** Builds a store from the engine, the list of features, and what the program gives to both. */

import { Budget } from '../budget/budget.ts';
import type { Stemmers } from '../commands/stemmers.ts';
import { type EngineConfig, newStoreState, type StoreState } from '../engine/state.ts';
import { type TrailListener, trailOf } from '../features/audit/public.ts';
import { type ScriptServices, scriptingOf } from '../features/scripts/public.ts';
import { stemmingOf } from '../features/search/public.ts';
import { FEATURES } from './features.ts';
import { STORE_COMMANDS, storeCommand } from './table.ts';

const BUILT_IN = { features: FEATURES, commands: STORE_COMMANDS, findCommand: storeCommand };

export interface StoreConfig extends Omit<EngineConfig, keyof typeof BUILT_IN | 'ringOf'> {
  readonly scripts: ScriptServices & Pick<EngineConfig, 'ringOf'>;
  readonly stemmers: Stemmers;
  readonly audited?: TrailListener;
}

export function initStore(config: StoreConfig, budget = new Budget()): StoreState {
  const { scripts, stemmers, audited, ...own } = config;
  const state = newStoreState({ ...own, ...BUILT_IN, ringOf: scripts.ringOf }, budget);
  scriptingOf(state).services = scripts;
  stemmingOf(state).stemmers = stemmers;
  trailOf(state).listener = audited ?? null;
  return state;
}
