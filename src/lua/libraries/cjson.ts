/** The table `cjson`. Its options lie in Lua's memory, so they last for one run. */
import { type HostFunction, type Lua, TYPE, UPVALUE } from '../lua.ts';
import type { Output } from '../output.ts';
import { JsonDecoder } from './json-decoder.ts';
import { JsonEncoder } from './json-encoder.ts';
import { DEFAULT_OPTIONS, OPTION } from './json-options.ts';

const I32_MAX = 0x7fff_ffff;
const SWITCH = ['off', 'on'];

/** Sets an option from the argument, if there is one, and pushes its value. */
type Setting = (lua: Lua, word: number, index: number) => void;

const integer =
  (least: number, most: number): Setting =>
  (lua, word, index) => {
    if (!lua.isAbsent(index)) {
      const value = lua.checkInteger(index);
      const isValid = value >= least && value <= most;
      if (!isValid) lua.failArgument(1, `expected integer between ${least} and ${most}`);
      lua.machine.words[word] = value;
    }
    lua.pushNumber(lua.machine.words[word]!);
  };

const choice =
  (names: readonly string[]): Setting =>
  (lua, word, index) => {
    const { words } = lua.machine;
    if (lua.type(index) === TYPE.BOOLEAN) words[word] = lua.pointer(index);
    else if (!lua.isAbsent(index)) {
      const name = lua.cText(lua.checkString(index));
      if (!names.includes(name)) lua.failArgument(index, `invalid option '${name}'`);
      words[word] = names.indexOf(name);
    }
    if (words[word]! < SWITCH.length) lua.pushBoolean(words[word] === 1);
    else lua.pushText(names[words[word]!]!);
  };

/** The index of the first option in `machine.words`. */
const optionsOf = (lua: Lua): number => lua.c.lua_touserdata(lua.state, UPVALUE) >> 2;

/** A function for the options from `first` on. */
const configure =
  (first: number, ...settings: readonly Setting[]): HostFunction =>
  (lua) => {
    const count = settings.length;
    if (lua.top > count) lua.failArgument(count + 1, 'found too many arguments');
    lua.c.lua_settop(lua.state, count);
    for (const [at, set] of settings.entries()) set(lua, optionsOf(lua) + first + at, at + 1);
    return count;
  };

const convert =
  (converter: JsonEncoder | JsonDecoder): HostFunction =>
  (lua) => {
    if (lua.top !== 1) lua.failArgument(1, 'expected 1 argument');
    converter.convert(optionsOf(lua));
    return 1;
  };

/** Pushes the table. */
export function pushCjson(lua: Lua, out: Output): void {
  const natural = integer(0, I32_MAX);
  const functions: Record<string, HostFunction> = {
    encode: convert(new JsonEncoder(lua, out)),
    decode: convert(new JsonDecoder(lua, out)),
    encode_sparse_array: configure(OPTION.SPARSE_CONVERT, choice(SWITCH), natural, natural),
    encode_max_depth: configure(OPTION.ENCODE_DEPTH, integer(1, I32_MAX)),
    decode_max_depth: configure(OPTION.DECODE_DEPTH, integer(1, I32_MAX)),
    encode_number_precision: configure(OPTION.PRECISION, integer(1, 14)),
    encode_keep_buffer: configure(OPTION.KEEP_BUFFER, choice(SWITCH)),
    encode_invalid_numbers: configure(OPTION.ENCODE_INVALID, choice([...SWITCH, 'null'])),
    decode_invalid_numbers: configure(OPTION.DECODE_INVALID, choice(SWITCH)),
    new: () => create(),
  };
  const slots = Object.entries(functions).map(([key, run]) => [key, lua.register(run)] as const);
  const create = (): number => {
    const options = lua.c.lua_newuserdata(lua.state, 4 * DEFAULT_OPTIONS.length);
    lua.machine.words.set(DEFAULT_OPTIONS, options >> 2);
    lua.pushTable();
    for (const [key, slot] of slots) {
      lua.pushText(key);
      lua.pushCopy(-3);
      lua.c.lua_pushcclosure(lua.state, slot, 1);
      lua.setPair();
    }
    lua.pushText('null');
    lua.c.lua_pushlightuserdata(lua.state, 0);
    lua.setPair();
    lua.define({ _NAME: 'cjson', _VERSION: '2.1.0' });
    lua.c.lua_replace(lua.state, -2);
    return 1;
  };
  create();
}
