/** The table `redis`, by which a script reaches its host. */

import { formatDouble } from '../../base/double.ts';
import { sha1Hex } from '../../base/sha1.ts';
import { Arguments } from '../../core/commands/arguments.ts';
import {
  ABORT_SCRIPT,
  type Cost,
  FUEL_MAX,
  PAUSE_SCRIPT,
  type RunningScript,
  SCRIPT_OUTCOME,
  type ScriptHost,
} from '../../core/commands/script-engine.ts';
import { RespWriter } from '../../core/commands/writer.ts';
import { copyFuel, FUEL } from '../limits.ts';
import { type Lua, TYPE } from '../lua.ts';
import { PAUSED, Stop } from '../machine.ts';
import { doubleFuel } from '../numbers.ts';
import { type Names, pushError, ReplyReader } from '../replies.ts';
import { FIELD } from '../wasm/layout.ts';

const ABORTED = new Stop(SCRIPT_OUTCOME.ABORTED);
const LOG_LINE_BYTES_MAX = 1024;
const WRONG_ARGUMENTS = 'ERR wrong number or type of arguments';
const NO_WORDS = 'ERR Please specify at least one argument for this redis lib call';
const NOT_WORDS = 'ERR Lua redis lib command arguments must be strings or integers';

const CONSTANTS = {
  ...{ LOG_DEBUG: 0, LOG_VERBOSE: 1, LOG_NOTICE: 2, LOG_WARNING: 3 },
  ...{ REPL_NONE: 0, REPL_AOF: 1, REPL_SLAVE: 2, REPL_REPLICA: 2, REPL_ALL: 3 },
  ...{ REDIS_VERSION: '7.2.0', REDIS_VERSION_NUM: 0x07_02_00 },
};

export class RedisLibrary implements RunningScript {
  fuel = 0;
  readonly canPause: () => boolean;
  readonly #lua: Lua;
  readonly #names: Names;
  #reader: ReplyReader;
  readonly #words = new Arguments();
  #reply = new RespWriter();
  #host: ScriptHost | null = null;
  /** Of the running command: whether it raises its error, and whether a part of its reply is pushed. */
  #raises = false;
  #isInReply = false;

  constructor(lua: Lua, names: Names, canPause: () => boolean) {
    this.canPause = canPause;
    this.#lua = lua;
    this.#names = names;
    this.#reader = new ReplyReader(lua, names);
  }

  get isResp3(): boolean {
    return this.#reply.isResp3;
  }

  begin(host: ScriptHost): void {
    this.#host = host;
    this.#reply.isResp3 = false;
  }

  end(): void {
    this.#host = null;
    this.#reply.arena.rewind();
  }

  /**
   * Takes the paused command out of the library, which other scripts may then use. Returns the rest
   * of the host function that has paused.
   */
  suspend(): (cost: number) => number {
    const [host, reader, reply] = [this.#host, this.#reader, this.#reply];
    const [raises, isInReply] = [this.#raises, this.#isInReply];
    this.#reader = new ReplyReader(this.#lua, this.#names);
    this.#reply = new RespWriter();
    return (cost) => {
      this.#host = host;
      this.#reader = reader;
      this.#reply = reply;
      this.#raises = raises;
      this.#isInReply = isInReply;
      return this.#pushReply(cost);
    };
  }

  /** Fills the table on top. */
  define(): void {
    const lua = this.#lua;
    const answer = (value: boolean) => () => {
      lua.pushBoolean(value);
      return 1;
    };
    lua.define({
      ...CONSTANTS,
      call: () => this.#call(true),
      pcall: () => this.#call(false),
      acl_check_cmd: () => this.#checkRights(),
      error_reply: () => this.#errorReply(),
      status_reply: () => this.#statusReply(),
      sha1hex: () => this.#sha1(),
      setresp: () => this.#setVersion(),
      set_repl: () => this.#setReplication(),
      log: () => this.#log(),
      replicate_commands: answer(true),
      // Redis' debugger is never on.
      breakpoint: answer(false),
      debug: () => 0,
    });
  }

  #fail(text: string): never {
    pushError(this.#lua, this.#names, `ERR ${text}`);
    return this.#lua.raise();
  }

  #call(raises: boolean): number {
    if (!this.#readWords()) return raises ? this.#lua.raise() : 1;
    this.#reply.arena.rewind();
    this.#raises = raises;
    this.#isInReply = false;
    this.fuel = this.#lua.c.fuel();
    return this.#pushReply(this.#host!.call(this.#words, this.#reply, this));
  }

  #pushReply(first: Cost): number {
    const lua = this.#lua;
    const { arena } = this.#reply;
    for (let cost = first; ; cost = this.#host!.pass(this)) {
      if (cost === ABORT_SCRIPT) throw ABORTED;
      if (cost === PAUSE_SCRIPT) throw PAUSED;
      lua.c.burn(Math.min(cost, FUEL_MAX));
      const reader = this.#reader;
      if (this.#isInReply ? reader.pushPart() : reader.push(arena.bytes, arena.start)) break;
      this.#isInReply = true;
      this.fuel = lua.c.fuel();
    }
    return this.#raises && arena.bytes[arena.start] === 0x2d ? lua.raise() : 1;
  }

  /** Pushes an error and returns false if the arguments are not words. */
  #readWords(): boolean {
    const lua = this.#lua;
    const count = lua.top;
    if (count === 0) return this.#refuse(NO_WORDS);
    const words = this.#words;
    words.begin(lua.bytes, count);
    // A call into the module costs as much as reading a word, so the words pay together.
    let owed = 0;
    for (let index = 1; index <= count; index++) {
      let string = lua.stringOrZero(index);
      if (string === 0) {
        lua.c.burn(owed);
        owed = 0;
        if (lua.type(index) !== TYPE.NUMBER) return this.#refuse(NOT_WORDS);
        this.#spell(index);
        string = lua.pointer(index);
      }
      const length = lua.lengthOf(string);
      owed = Math.min(owed + FUEL.VALUE + copyFuel(length), FUEL_MAX);
      words.push(string + FIELD.STRING_BYTES, length);
    }
    lua.c.burn(owed);
    return true;
  }

  #refuse(text: string): false {
    pushError(this.#lua, this.#names, text);
    return false;
  }

  /** Replaces a number by its text. Lua's own conversion would keep only 14 digits. */
  #spell(index: number): void {
    const lua = this.#lua;
    const value = lua.number(index);
    if (Number.isNaN(value)) lua.makeString(index);
    else {
      lua.c.burn(doubleFuel(value));
      if (Number.isSafeInteger(value)) lua.pushDigits(value);
      else lua.pushText(formatDouble(value));
      lua.c.lua_replace(lua.state, index);
    }
  }

  #checkRights(): number {
    if (!this.#readWords()) this.#lua.raise();
    this.#lua.c.burn(FUEL.SLOW_NUMBER * this.#words.count);
    const may = this.#host!.mayCall(this.#words);
    if (may === null) this.#fail('Invalid command passed to redis.acl_check_cmd()');
    this.#lua.pushBoolean(may);
    return 1;
  }

  #errorReply(): number {
    const lua = this.#lua;
    const isValid = lua.top === 1 && lua.type(1) === TYPE.STRING;
    const text = isValid ? lua.cText(lua.stringAt(1)).replace(/^-/, '') : WRONG_ARGUMENTS;
    lua.c.burn(4 * text.length);
    pushError(lua, this.#names, text);
    return 1;
  }

  #statusReply(): number {
    const lua = this.#lua;
    if (lua.top === 1 && lua.type(1) === TYPE.STRING) {
      lua.pushTable();
      lua.pushInterned(this.#names.ok);
      lua.pushCopy(1);
      lua.setPair();
    } else pushError(lua, this.#names, WRONG_ARGUMENTS);
    return 1;
  }

  #sha1(): number {
    const lua = this.#lua;
    if (lua.top !== 1) this.#fail('wrong number of arguments');
    if (!lua.makeString(1)) lua.pushText('');
    const at = lua.stringAt(-1);
    lua.c.burn(2 * FUEL.SLOW_NUMBER + 6 * lua.length(-1));
    lua.pushText(sha1Hex(lua.bytes, at, at + lua.length(-1)));
    return 1;
  }

  /** The first argument as an integer. What is not a number counts as 0. */
  #choice(): number {
    return Math.trunc(this.#lua.c.lua_tonumber(this.#lua.state, 1));
  }

  #setVersion(): number {
    if (this.#lua.top !== 1) this.#fail('redis.setresp() requires one argument.');
    const version = this.#choice();
    if (version !== 2 && version !== 3) this.#fail('RESP version must be 2 or 3.');
    this.#reply.isResp3 = version === 3;
    return 0;
  }

  /** Only checks its argument: every replica runs the whole script. */
  #setReplication(): number {
    if (this.#lua.top !== 1) this.#fail('redis.set_repl() requires one argument.');
    const flags = this.#choice();
    if (flags >= 0 && flags <= CONSTANTS.REPL_ALL) return 0;
    return this.#fail(
      'Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.',
    );
  }

  #log(): number {
    const lua = this.#lua;
    if (lua.top < 2) this.#fail('redis.log() requires two arguments or more.');
    const isNumber = lua.c.lua_isnumber(lua.state, 1) !== 0;
    if (!isNumber) this.#fail('First argument must be a number (log level).');
    const level = this.#choice();
    if (!(level >= 0 && level <= CONSTANTS.LOG_WARNING)) this.#fail('Invalid debug level.');
    lua.c.burn(FUEL.LOG_LINE + FUEL.VALUE * lua.top);
    let line = '';
    for (let index = 2; index <= lua.top && line.length < LOG_LINE_BYTES_MAX; index++) {
      if (!lua.makeString(index)) continue;
      const length = Math.min(lua.length(index), LOG_LINE_BYTES_MAX);
      line += (index > 2 ? ' ' : '') + lua.textAt(lua.stringAt(index), length);
    }
    this.#host!.log(level | 0, line.slice(0, LOG_LINE_BYTES_MAX));
    return 0;
  }
}
