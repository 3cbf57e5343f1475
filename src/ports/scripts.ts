import type { ScriptEngine } from '../core/commands/script-engine.ts';

export interface ScriptsPort {
  /** It keeps nothing that affects a result, so nodes may share one. */
  readonly engine: ScriptEngine;
  /** A line of `redis.log`, with one character for each byte. `level`: 0 (debug) to 3 (warning). */
  log(level: number, line: string): void;
}
