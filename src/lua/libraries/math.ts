/** Where the table `math` differs from Lua's. */
import type { Lua } from '../lua.ts';

const HALF = 0x100_0000;
const MULTIPLIER_HIGH = 0x5de;
const MULTIPLIER_LOW = 0xec_e66d;
const INCREMENT = 0xb;
const I32_MAX = 0x7fff_ffff;

/** Changes the table on top. The C library sets no exponent for an infinity or NaN. */
export function defineFrexp(lua: Lua): void {
  const original = lua.original('frexp');
  const frexp = (): number => {
    const value = lua.checkNumber(1);
    if (Number.isFinite(value)) return original(lua);
    lua.pushNumber(value);
    lua.pushNumber(0);
    return 2;
  };
  lua.define({ frexp });
}

/** POSIX's `lrand48`. After `math.randomseed` it gives Redis' numbers. */
export class Random {
  /** The state has 48 bits. Products of its halves are exact. */
  #high = 0;
  #low = 0;

  seed(seed: number): void {
    this.#high = seed >>> 8;
    this.#low = ((seed & 0xff) << 16) | 0x330e;
  }

  /** Returns a function that brings the present state back. */
  save(): () => void {
    const [high, low] = [this.#high, this.#low];
    return () => {
      this.#high = high;
      this.#low = low;
    };
  }

  /** Changes the table `math`, which is on top. */
  define(lua: Lua): void {
    lua.define({
      random: () => this.#random(lua),
      randomseed: () => {
        const seed = lua.checkNumber(1);
        this.seed(Math.abs(seed) < 0x8000_0000_0000_0000 ? seed | 0 : 0);
        return 0;
      },
    });
  }

  #next(): number {
    const low = this.#low * MULTIPLIER_LOW + INCREMENT;
    const high = this.#high * MULTIPLIER_LOW + this.#low * MULTIPLIER_HIGH + Math.floor(low / HALF);
    this.#high = high & (HALF - 1);
    this.#low = low & (HALF - 1);
    return (this.#high << 7) | (this.#low >> 17);
  }

  #random(lua: Lua): number {
    const fraction = (this.#next() % I32_MAX) / I32_MAX;
    const count = lua.top;
    if (count > 2) lua.fail('wrong number of arguments');
    if (count === 0) lua.pushNumber(fraction);
    else {
      const least = count === 2 ? lua.checkInteger(1) : 1;
      const most = lua.checkInteger(count);
      if (least > most) lua.failArgument(count, 'interval is empty');
      lua.pushNumber(Math.floor(fraction * (most - least + 1)) + least);
    }
    return 1;
  }
}
