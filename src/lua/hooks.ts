/** The host functions that Lua's patched code calls. See `wasm/patches.ts`. */

import { formatGeneral } from '../base/general-format.ts';
import { FUEL } from './limits.ts';
import type { Lua } from './lua.ts';
import { numberFuel, readInteger } from './numbers.ts';
import { HOOKS } from './wasm/patches.ts';

export const refuseWrite = (lua: Lua): never => lua.fail('Attempt to modify a readonly table', 0);

/** They must be the first functions that are added. */
export function addHooks(lua: Lua): void {
  const { c, bytes, machine } = lua;
  const hooks = {
    refuseWrite(state: number): number {
      lua.state = state;
      return refuseWrite(lua);
    },
    /** Returns 0 to leave the text to C. */
    parseNumber(text: number, result: number): number {
      c.burn(FUEL.HOST_CALL);
      let end = text;
      while (bytes[end] !== 0 && end < text + 17) end++;
      const value = readInteger(bytes, text, end);
      if (Number.isNaN(value)) return 0;
      machine.doubles[result >> 3] = value;
      return 1;
    },
    formatNumber(text: number, _format: number, valueAt: number): number {
      const value = machine.doubles[valueAt >> 3]!;
      c.burn(numberFuel(value));
      const nan = bytes[valueAt + 7]! < 0x80 ? 'nan' : '-nan';
      return lua.writeText(text, Number.isNaN(value) ? nan : formatGeneral(value));
    },
  };
  for (const hook of HOOKS) machine.addFunction(hooks[hook]);
}
