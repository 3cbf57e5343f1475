/** The Lua state that scripts see, and how one script is compiled and called in it. */

import {
  SCRIPT_OUTCOME,
  type Script,
  type ScriptHost,
  type ScriptOutcome,
  type ScriptRun,
} from '../core/commands/script-engine.ts';
import { shebangBytes } from '../core/commands/shebang.ts';
import type { RespWriter } from '../core/commands/writer.ts';
import { Counters } from './counters.ts';
import { LibraryLoader, type Registrations } from './functions.ts';
import { addHooks } from './hooks.ts';
import { compileText, defineBase, missingGlobal } from './libraries/base.ts';
import { BIT } from './libraries/bit.ts';
import { pushCjson } from './libraries/cjson.ts';
import { cmsgpack } from './libraries/cmsgpack.ts';
import { defineFormat } from './libraries/format.ts';
import { defineFrexp, Random } from './libraries/math.ts';
import { RedisLibrary } from './libraries/redis.ts';
import { struct } from './libraries/struct.ts';
import { GLOBALS, Lua, REGISTRY, SCRATCH, TYPE } from './lua.ts';
import { type Machine, OUT_OF_MEMORY } from './machine.ts';
import { Output } from './output.ts';
import { Frames } from './pause.ts';
import { internNames, type Names, ReplyWriter, trimLines } from './replies.ts';
import { FIELD } from './wasm/layout.ts';

const COLLECT = 2;
const RUNTIME_ERROR = 2;
const MEMORY_ERROR = 4;
/** The error handler lies at the bottom of the stack, below the compiled script. */
const HANDLER = 1;
const STACK_OVERFLOW = /(: |^ERR C |: C )stack overflow$/;
const ERROR_BYTES_MAX = 64 * 1024;

export class Sandbox {
  readonly #lua: Lua;
  readonly #mainState: number;
  readonly #names: Names;
  readonly #redis: RedisLibrary;
  readonly #frames: Frames;
  readonly #loader: LibraryLoader;
  readonly #random = new Random();
  readonly #output: Output;
  readonly #writer: ReplyWriter;
  readonly #chunkName: number;
  readonly #keysName: number;
  readonly #argumentsName: number;
  readonly #globals: number;
  /** Where the error was raised that ended the script. */
  #errorPlace = '';
  /** The numbers that the running call must not change. Null: there are none, as in a script. */
  #counters: Counters | null = null;

  constructor(machine: Machine) {
    const lua = new Lua(machine);
    this.#lua = lua;
    addHooks(lua);
    this.#mainState = lua.c.luaL_newstate();
    lua.state = this.#mainState;
    this.#names = internNames(lua);
    this.#redis = new RedisLibrary(lua, this.#names, () => this.#frames.canPause());
    this.#output = new Output(lua);
    this.#writer = new ReplyWriter(lua, this.#names);
    this.#chunkName = lua.intern('@user_script') + FIELD.STRING_BYTES;
    this.#keysName = lua.intern('KEYS');
    this.#argumentsName = lua.intern('ARGV');
    this.#openLibraries();
    lua.pushCopy(GLOBALS);
    this.#globals = lua.pointer(-1);
    lua.define({ KEYS: 0, ARGV: 0 });
    lua.pushTable();
    lua.define({ __index: missingGlobal });
    lua.c.lua_setmetatable(lua.state, -2);
    this.#freeze();
    lua.pushText('');
    this.#freeze();
    lua.pushFunction(() => this.#notePlace());
    lua.c.lua_gc(lua.state, COLLECT, 0);
    this.#frames = new Frames(lua, this.#names);
    this.#loader = new LibraryLoader(lua, this.#names);
  }

  /** Leaves the script on the stack, or returns the error. */
  compile({ source }: Script): string | null {
    const lua = this.#lua;
    lua.state = this.#mainState;
    const from = shebangBytes(source);
    lua.pushBytes(source, from, source.length - from);
    const status = compileText(lua, this.#chunkName);
    if (status === MEMORY_ERROR) throw OUT_OF_MEMORY;
    if (status !== 0) return this.#errorText();
    lua.c.lua_replace(lua.state, -2);
    lua.c.lua_gc(lua.state, COLLECT, 0);
    return null;
  }

  /** Runs a library's code, which leaves its callbacks in the registry. Returns an error reply or null. */
  load({ source }: Script, library: Registrations): string | null {
    const lua = this.#lua;
    lua.state = this.#mainState;
    try {
      this.#redis.begin(library);
      this.#loader.begin(library);
      const chunkName = lua.intern('@user_function') + FIELD.STRING_BYTES;
      const from = shebangBytes(source);
      lua.pushBytes(source, from, source.length - from);
      const syntax = compileText(lua, chunkName);
      const status = syntax === 0 ? lua.protectedCall(0, 0, 0) : syntax;
      if (status === MEMORY_ERROR) throw OUT_OF_MEMORY;
      if (syntax !== 0) return `ERR Error compiling function: ${this.#errorText()}`;
      if (status !== 0) {
        const error = lua.type(-1) === TYPE.TABLE ? this.#raised() : `ERR ${this.#errorText()}`;
        return `ERR Error registering functions: ${trimLines(error)}`;
      }
      lua.pop();
      this.#loader.fillGlobals();
      lua.c.lua_gc(lua.state, COLLECT, 0);
      library.counters = new Counters(lua, library.callbacks);
      return null;
    } finally {
      this.#loader.end();
      this.end();
    }
  }

  setVersion74(): void {
    const lua = this.#lua;
    lua.pushText('redis');
    lua.c.lua_rawget(lua.state, GLOBALS);
    lua.setReadOnly(lua.pointer(-1), false);
    lua.define({ REDIS_VERSION: '7.4.0', REDIS_VERSION_NUM: 0x07_04_00 });
    lua.setReadOnly(lua.pointer(-1), true);
    lua.pop();
  }

  /** Calls the script on the stack, or a function. `end` must follow, also after an exception. */
  call(
    run: ScriptRun,
    library: Registrations | null,
    host: ScriptHost,
    out: RespWriter,
  ): ScriptOutcome {
    const lua = this.#lua;
    lua.state = this.#mainState;
    this.#redis.begin(host);
    this.#random.seed(run.seed);
    this.#counters = library !== null && run.guardsCounters ? library.counters : null;
    if (library !== null) return this.#callFunction(run, library, out);
    lua.setReadOnly(this.#globals, false);
    this.#setList(this.#keysName, run, run.firstKey, run.firstKey + run.keys);
    this.#setList(this.#argumentsName, run, run.firstKey + run.keys, run.args.count);
    lua.setReadOnly(this.#globals, true);
    return this.#conclude(lua.protectedCall(0, 1, HANDLER), run, out);
  }

  #callFunction(run: ScriptRun, { slots }: Registrations, out: RespWriter): ScriptOutcome {
    const lua = this.#lua;
    // Without a callback in that slot, Lua raises an error.
    lua.getItem(REGISTRY, slots.get(run.functionName!.toLowerCase()) ?? 0);
    this.#setList(null, run, run.firstKey, run.firstKey + run.keys);
    this.#setList(null, run, run.firstKey + run.keys, run.args.count);
    return this.#conclude(lua.protectedCall(2, 1, HANDLER), run, out);
  }

  /**
   * After `call` has thrown PAUSED: saves what the run has outside Lua's memory. Returns the rest of
   * `call`, which needs that memory back.
   */
  suspend(run: ScriptRun, out: RespWriter): (cost: number) => ScriptOutcome {
    const { c } = this.#lua;
    const fuel = c.fuel();
    const restoreRandom = this.#random.save();
    const endCommand = this.#redis.suspend();
    const counters = this.#counters;
    return (cost) => {
      this.#counters = counters;
      restoreRandom();
      const status = this.#frames.resume(() => {
        c.setFuel(fuel);
        return endCommand(cost);
      });
      return this.#conclude(status, run, out);
    };
  }

  /** Writes the reply for the value or the error on top. */
  #conclude(status: number, run: ScriptRun, out: RespWriter): ScriptOutcome {
    if (status === MEMORY_ERROR) throw OUT_OF_MEMORY;
    if (status === 0) {
      if (this.#counters?.haveChanged() === true) return SCRIPT_OUTCOME.COUNTED;
      this.#writer.hasBooleans = this.#redis.isResp3;
      this.#writer.write(out);
      return SCRIPT_OUTCOME.REPLY;
    }
    const error = trimLines(this.#raised());
    // Endless recursion exceeds a limit, so its writes must not stay.
    if (status !== RUNTIME_ERROR || STACK_OVERFLOW.test(error)) throw OUT_OF_MEMORY;
    out.error(`${error} script: ${run.functionName ?? run.script.sha}, on ${this.#errorPlace}.`);
    return SCRIPT_OUTCOME.ERROR;
  }

  end(): void {
    this.#redis.end();
    this.#output.clear();
  }

  #openLibraries(): void {
    const lua = this.#lua;
    const { c, state } = lua;
    c.luaopen_base(state);
    c.luaopen_table(state);
    c.luaopen_math(state);
    this.#random.define(lua);
    defineFrexp(lua);
    // It needs a stack of its own.
    lua.pushFunction(() => c.luaopen_string(state));
    c.lua_call(state, 0, 1);
    defineFormat(lua, this.#output);
    c.lua_settop(state, 0);

    lua.pushCopy(GLOBALS);
    defineBase(lua, this.#names);
    const libraries = { bit: BIT, cmsgpack: cmsgpack(this.#output), struct: struct(this.#output) };
    for (const [name, fields] of Object.entries(libraries)) {
      lua.pushTable();
      lua.define(fields);
      this.#publish(name);
    }
    pushCjson(lua, this.#output);
    this.#publish('cjson');
    lua.pushTable();
    this.#redis.define();
    this.#publish('redis', 'server');
    lua.pop();
  }

  /** Pops a value into globals. */
  #publish(...names: readonly string[]): void {
    const lua = this.#lua;
    for (const name of names) {
      lua.pushText(name);
      lua.pushCopy(-2);
      lua.c.lua_rawset(lua.state, GLOBALS);
    }
    lua.pop();
  }

  /** Pops a value, and makes all tables read-only that it leads to. */
  #freeze(): void {
    const lua = this.#lua;
    const isTable = lua.type(-1) === TYPE.TABLE;
    if (isTable && !lua.isReadOnly(lua.pointer(-1))) {
      lua.setReadOnly(lua.pointer(-1), true);
      for (lua.pushNil(); lua.next();) this.#freeze();
      if (lua.c.lua_getmetatable(lua.state, -1) !== 0) this.#freeze();
    } else if (!isTable && lua.c.lua_getmetatable(lua.state, -1) !== 0) this.#freeze();
    lua.pop();
  }

  /** Without the name of a global, the list stays on the stack. */
  #setList(name: number | null, { args }: ScriptRun, from: number, to: number): void {
    const lua = this.#lua;
    if (name !== null) lua.pushInterned(name);
    lua.pushTable(to - from);
    for (let word = from; word < to; word++) {
      lua.pushBytes(args.source, args.at[word]!, args.bytes[word]!);
      lua.setItem(word - from + 1);
    }
    if (name !== null) lua.c.lua_rawset(lua.state, GLOBALS);
  }

  /** The error handler. The place is that of the function that raised, or of its caller if it is C. */
  #notePlace(): number {
    const lua = this.#lua;
    const { c, state, machine } = lua;
    const field = (offset: number): number => machine.words[(SCRATCH + offset) >> 2]!;
    for (let level = 1; level <= 2 && c.lua_getstack(state, level, SCRATCH) !== 0; level++) {
      c.lua_getinfo(state, lua.writeText(SCRATCH + 256, 'Sl'), SCRATCH);
      const source = lua.cText(field(FIELD.DEBUG_SOURCE)).slice(0, ERROR_BYTES_MAX);
      this.#errorPlace = `${source}:${field(FIELD.DEBUG_LINE)}`;
      if (lua.cText(field(FIELD.DEBUG_WHAT)) !== 'C') break;
    }
    return 1;
  }

  /** The error reply for the value on top. */
  #raised(): string {
    const lua = this.#lua;
    if (lua.type(-1) === TYPE.TABLE) {
      lua.getField(this.#names.err);
      return lua.makeString(-1) ? this.#errorText() : 'ERR unknown error';
    }
    lua.pushText('tostring');
    lua.c.lua_rawget(lua.state, GLOBALS);
    lua.pushCopy(-2);
    lua.c.lua_call(lua.state, 1, 1);
    return `ERR ${this.#errorText()}`;
  }

  #errorText(): string {
    const lua = this.#lua;
    return lua.textAt(lua.stringAt(-1), Math.min(lua.length(-1), ERROR_BYTES_MAX)).split('\0')[0]!;
  }
}
