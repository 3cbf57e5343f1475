import type { ScriptEngine } from '../core/commands/script-engine.ts';
import { LuaEngine } from './engine.ts';
import { readModule } from './module-file.ts';

const engine = new LuaEngine(readModule);

/** The one engine of this thread, for any number of nodes. It loads nothing before the first script. */
export const luaEngine = (): ScriptEngine => engine;
