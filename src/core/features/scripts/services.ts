/** What a store's scripts get from the program that runs the store. */

import type { Arguments } from '../../commands/arguments.ts';
import type { Command } from '../../commands/row.ts';
import type { ScriptEngine } from '../../commands/script-engine.ts';
import { featureState } from '../../engine/hooks.ts';
import type { EntryEffects } from './entry-effects.ts';
import type { ScriptRunner } from './runner.ts';

/** Only the engine affects a result. */
export interface ScriptServices {
  readonly engine: ScriptEngine;
  /** The script of these words has cost this much work, so far or in all. `isLogged`: in an entry. */
  ran(args: Arguments, work: number, isLogged: boolean, hasPaused: boolean): void;
  log(level: number, line: string, isLogged: boolean): void;
  readonly observer?: ScriptObserver;
  /** Without it, all scripts run in Lua. */
  readonly effects?: EntryEffects;
}

/** While it is on, it sees the commands of scripts in a cluster of one group. */
export interface ScriptObserver {
  readonly isOn: boolean;
  noteScriptCommand(command: Command<unknown>, args: Arguments): void;
  /** The running script has the flag `no-cluster`. */
  noteNoCluster(): void;
}

interface Scripting {
  /** It is set before the store's first step. */
  services: ScriptServices | null;
  /** Null until a command needs it. */
  runner: ScriptRunner | null;
}

export const scriptingOf = featureState((): Scripting => ({ services: null, runner: null }));
