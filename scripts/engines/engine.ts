/** A JavaScript engine that can run the simulator. */
import type { EngineAnswer, EngineOrder } from './simulator.ts';

export interface Engine {
  /** With its version: `node 26.10.0`, `chromium 140.0`. */
  readonly name: string;
  /** Returns one result per run, in order. `module` is the file to load, usually the bundle. */
  run(module: string, orders: readonly EngineOrder[]): Promise<EngineAnswer[]>;
}

/** The engine is missing and could not be installed. The message says what to do. */
export class EngineMissing extends Error {}
