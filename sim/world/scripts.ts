/** The engine of simulated nodes. All share this thread's, whose cache depends on earlier runs. */

import type { ScriptEngine } from '../../src/core/commands/script-engine.ts';
import { ringOf } from '../../src/core/router/ring.ts';
import { luaEngine } from '../../src/lua/index.ts';
import type { ScriptsPort } from '../../src/ports/scripts.ts';

const shared = luaEngine();

/** Compiling costs nothing here, so the cache cannot change where a turn ends. */
const engine: ScriptEngine = {
  compile: (script) => shared.compile(script),
  load: (library) => shared.load(library),
  run: (run, host, out) => shared.run(run, host, out),
  get fuelUsed() {
    return shared.fuelUsed;
  },
  localFuel: 0,
};

export const SIMULATED_SCRIPTS: ScriptsPort = { engine, log() {} };

/** The same for a store that is tested without a node. */
export const STORE_SCRIPTS = { ...SIMULATED_SCRIPTS, ringOf, ran() {} };
