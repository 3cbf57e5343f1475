/**
 * Loads a library of functions into the sandbox. See ADR 0029.
 *
 * The library's code runs once, and the image of memory after it is where every call starts. While
 * it runs, its only global is a small table `redis`. The same table of globals is filled afterwards,
 * because each function has kept a reference to it.
 */
import type { Library, LibraryFunction, ScriptHost } from '../core/commands/script-engine.ts';
import {
  BAD_NAME,
  FLAG_BY_NAME,
  isName,
  NAME_BYTES_MAX,
  SCRIPT_FLAG,
} from '../core/commands/shebang.ts';
import type { Counters } from './counters.ts';
import { missingGlobal } from './libraries/base.ts';
import { GLOBALS, type Lua, REGISTRY, TYPE } from './lua.ts';
import { type Names, pushError } from './replies.ts';

const FUNCTIONS_MAX = 1000;
const DESCRIPTION_BYTES_MAX = 4096;
const LOG_LINES_MAX = 20;

const REGISTER = 'redis.register_function';
const WHILE_LOADING = [
  ...['log', 'LOG_DEBUG', 'LOG_VERBOSE', 'LOG_NOTICE', 'LOG_WARNING'],
  ...['REDIS_VERSION', 'REDIS_VERSION_NUM'],
];

/** It also stands in for the host, of which a library's code can only reach `log`. */
export class Registrations implements Library, ScriptHost {
  readonly functions: LibraryFunction[] = [];
  readonly lines: [level: number, line: string][] = [];
  /** By name in lower case: the key of its callback in Lua's registry. */
  readonly slots = new Map<string, number>();
  /** The addresses of the callbacks in Lua's memory. */
  readonly callbacks: number[] = [];
  /** Null until the library's code has run. */
  counters: Counters | null = null;

  /** About the memory that it takes. */
  get bytes(): number {
    const texts = this.functions.map(({ name, description }) => name + description);
    const counters = this.counters?.bytes ?? 0;
    return [...texts, ...this.lines].reduce((sum, text) => sum + 256 + `${text}`.length, counters);
  }

  call(): null {
    return null;
  }

  pass(): null {
    return null;
  }

  mayCall(): null {
    return null;
  }

  log(level: number, line: string): void {
    if (this.lines.length < LOG_LINES_MAX) this.lines.push([level, line]);
  }
}

export class LibraryLoader {
  readonly #lua: Lua;
  readonly #names: Names;
  readonly #register: number;
  readonly #missingGlobal: number;
  #loading: Registrations | null = null;

  /** It changes no byte of Lua's memory. */
  constructor(lua: Lua, names: Names) {
    this.#lua = lua;
    this.#names = names;
    this.#register = lua.register(() => this.#registerFunction());
    this.#missingGlobal = lua.register(missingGlobal);
  }

  /** Pushes the globals of scripts, and puts those of a loading library in their place. */
  begin(registrations: Registrations): void {
    const lua = this.#lua;
    const { c, state } = lua;
    this.#loading = registrations;
    lua.pushCopy(GLOBALS);
    lua.pushTable();
    lua.pushTable();
    lua.pushText('redis');
    c.lua_rawget(state, GLOBALS);
    for (const name of WHILE_LOADING) {
      lua.pushText(name);
      lua.pushCopy(-1);
      c.lua_rawget(state, -3);
      c.lua_rawset(state, -4);
    }
    lua.pop();
    this.#setFunction('register_function', this.#register);
    this.#protect();
    for (const name of ['redis', 'server']) {
      lua.pushText(name);
      lua.pushCopy(-2);
      c.lua_rawset(state, -4);
    }
    lua.pop();
    this.#protect();
    c.lua_replace(state, GLOBALS);
  }

  /** Pops the globals of scripts, and gives the library all but what Redis has only for EVAL. */
  fillGlobals(): void {
    const lua = this.#lua;
    lua.pushCopy(GLOBALS);
    const globals = lua.pointer(-1);
    lua.pop();
    lua.setReadOnly(globals, false);
    for (lua.pushNil(); lua.next(); lua.pop()) {
      const name = lua.text(-2);
      if (name === 'KEYS' || name === 'ARGV') continue;
      lua.pushCopy(-2);
      lua.pushCopy(name === '_G' ? GLOBALS : -2);
      lua.c.lua_rawset(lua.state, GLOBALS);
    }
    lua.pop();
    lua.setReadOnly(globals, true);
    lua.pushText('redis');
    lua.c.lua_rawget(lua.state, GLOBALS);
    lua.setReadOnly(lua.pointer(-1), false);
    lua.define({ replicate_commands: null, breakpoint: null, debug: null });
    lua.setReadOnly(lua.pointer(-1), true);
    lua.pop();
  }

  end(): void {
    this.#loading = null;
  }

  /** Makes the table on top read-only, and its missing fields errors. */
  #protect(): void {
    const lua = this.#lua;
    lua.pushTable();
    this.#setFunction('__index', this.#missingGlobal);
    lua.setReadOnly(lua.pointer(-1), true);
    lua.c.lua_setmetatable(lua.state, -2);
    lua.setReadOnly(lua.pointer(-1), true);
  }

  #setFunction(name: string, pointer: number): void {
    const lua = this.#lua;
    lua.pushText(name);
    lua.c.lua_pushcclosure(lua.state, pointer, 0);
    lua.setPair();
  }

  #fail(text: string): never {
    pushError(this.#lua, this.#names, `ERR ${text}`);
    return this.#lua.raise();
  }

  #registerFunction(): number {
    const lua = this.#lua;
    const loading = this.#loading;
    if (loading === null) this.#fail(`${REGISTER} can only be called on FUNCTION LOAD command`);
    if (lua.top < 1 || lua.top > 2) this.#fail(`wrong number of arguments to ${REGISTER}`);
    const given = lua.top === 1 ? this.#readNamed() : this.#readPositional();
    const { name, description } = given;
    const { functions, slots } = loading;
    if (!isName(name)) this.#fail(BAD_NAME);
    if (slots.has(name.toLowerCase())) this.#fail('Function already exists in the library');
    if (name.length > NAME_BYTES_MAX) this.#fail(`A name has at most ${NAME_BYTES_MAX} bytes`);
    if (description !== null && description.length > DESCRIPTION_BYTES_MAX) {
      this.#fail(`A description has at most ${DESCRIPTION_BYTES_MAX} bytes`);
    }
    if (functions.length === FUNCTIONS_MAX) {
      this.#fail(`A library has at most ${FUNCTIONS_MAX} functions`);
    }
    slots.set(name.toLowerCase(), functions.push(given));
    loading.callbacks.push(lua.pointer(-1));
    lua.c.lua_rawseti(lua.state, REGISTRY, functions.length);
    return 0;
  }

  /** This one and the next leave the callback on top of the stack. */
  #readPositional(): LibraryFunction {
    const name = this.#textAt(1, `first argument to ${REGISTER} must be a string`);
    if (this.#lua.type(2) !== TYPE.FUNCTION) {
      this.#fail(`second argument to ${REGISTER} must be a function`);
    }
    return { name, description: null, flags: SCRIPT_FLAG.DECLARED };
  }

  #readNamed(): LibraryFunction {
    const lua = this.#lua;
    if (lua.type(1) !== TYPE.TABLE) {
      const table = 'Lua table (representing named arguments)';
      this.#fail(`calling ${REGISTER} with a single argument is only applicable to ${table}.`);
    }
    let name: string | null = null;
    let description: string | null = null;
    let flags: number = SCRIPT_FLAG.DECLARED;
    const mustBe = (key: string, type: string) =>
      `${key} argument given to ${REGISTER} must be a ${type}`;
    // Slot 2 is for the callback.
    lua.pushNil();
    lua.pushCopy(1);
    for (lua.pushNil(); lua.next(); lua.pop()) {
      const key = this.#textAt(-2, `named argument key given to ${REGISTER} is not a string`);
      const field = key.toLowerCase();
      if (field === 'function_name') name = this.#textAt(-1, mustBe(field, 'string'));
      else if (field === 'description') description = this.#textAt(-1, mustBe(field, 'string'));
      else if (field === 'flags') flags = this.#readFlags();
      else if (field !== 'callback') this.#fail(`unknown argument given to ${REGISTER}`);
      else if (lua.type(-1) !== TYPE.FUNCTION) this.#fail(mustBe(field, 'function'));
      else {
        lua.pushCopy(-1);
        lua.c.lua_replace(lua.state, 2);
      }
    }
    lua.pop();
    if (name === null) this.#fail(`${REGISTER} must get a function name argument`);
    if (lua.isAbsent(2)) this.#fail(`${REGISTER} must get a callback argument`);
    return { name, description, flags };
  }

  /** Reads the list on top. */
  #readFlags(): number {
    const lua = this.#lua;
    if (lua.type(-1) !== TYPE.TABLE) {
      this.#fail(`flags argument to ${REGISTER} must be a table representing function flags`);
    }
    let flags: number = SCRIPT_FLAG.DECLARED;
    for (let item = 1; ; item++) {
      lua.getItem(-1, item);
      if (lua.isAbsent(-1)) break;
      const flag = FLAG_BY_NAME.get(this.#textAt(-1, 'unknown flag given').toLowerCase());
      flags |= flag ?? this.#fail('unknown flag given');
      lua.pop();
    }
    lua.pop();
    return flags;
  }

  #textAt(index: number, otherwise: string): string {
    return this.#lua.makeString(index) ? this.#lua.text(index) : this.#fail(otherwise);
  }
}
