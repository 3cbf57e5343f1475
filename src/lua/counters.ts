/**
 * Finds out whether a call has changed a number of its library. See ADR 0029.
 *
 * Every call starts from the library's image, so a counter in a variable would never advance.
 *
 * 1. The numbers are those that the registered functions can reach after loading: in the variables that
 *    functions have captured, and in tables.
 * 2. A call may fill a variable or a field that held no number, because caches do that.
 * 3. The check follows each number's path again, so it reads only objects that are still alive.
 * 4. This file only reads Lua's memory, and uses no fuel. So it changes no image and no count.
 */
import { type Lua, TYPE } from './lua.ts';
import { FIELD, NODE_BYTES, VALUE_BYTES } from './wasm/layout.ts';

/** A library may have large tables of constants, so only this many values of its tables are followed. */
const TABLE_VALUES_MAX = 4096;
const STEP_BYTES = 96;
const NOWHERE = 0;

/** A number, or a function or table on the path to one. */
interface Step {
  /** The function or table that holds it. Null: it is a registered function. */
  readonly owner: Step | null;
  /** The TYPE of its key in a table. A function's variables have numbers as keys. */
  readonly keyType: number;
  /** That number, or the address of that string. */
  readonly key: number;
  /** The node of its table that held it after loading, counted from 0. It mostly stays there. */
  readonly slot: number;
  /** Its TYPE after loading, and its number or its address then. */
  readonly type: number;
  readonly value: number;
  /** The address of the function or table that the latest check has found here, or NOWHERE. */
  object: number;
}

export class Counters {
  readonly #lua: Lua;
  readonly #words: Int32Array;
  readonly #doubles: Float64Array;
  /** An owner comes before what it holds. */
  #steps: Step[];

  /** Call it while the memory holds the loaded library. `callbacks` are the addresses of its functions. */
  constructor(lua: Lua, callbacks: readonly number[]) {
    this.#lua = lua;
    this.#words = lua.machine.words;
    this.#doubles = lua.machine.doubles;
    const root = { owner: null, keyType: TYPE.NIL, key: 0, slot: 0, type: TYPE.FUNCTION };
    this.#steps = callbacks.map((value) => ({ ...root, value, object: value }));
    const seen = new Set<number>();
    let valuesLeft = TABLE_VALUES_MAX;
    // The list grows during the loop, so the nearest values come first.
    for (const step of this.#steps) {
      if (step.type === TYPE.NUMBER || seen.has(step.object)) continue;
      seen.add(step.object);
      if (step.type === TYPE.FUNCTION) this.#addVariables(step, seen);
      else if (!lua.isReadOnly(step.object)) valuesLeft -= this.#addValues(step, valuesLeft);
    }
    const needed = new Set<Step | null>();
    for (const step of this.#steps.toReversed()) {
      if (step.type === TYPE.NUMBER || needed.has(step)) needed.add(step).add(step.owner);
    }
    this.#steps = this.#steps.filter((step) => needed.has(step));
  }

  /** About the memory that it takes. */
  get bytes(): number {
    return STEP_BYTES * this.#steps.length;
  }

  /** Call it while the memory holds the end of a call. */
  haveChanged(): boolean {
    for (const step of this.#steps) {
      const { owner, type, value } = step;
      if (owner === null) continue;
      step.object = NOWHERE;
      if (owner.object === NOWHERE) continue;
      const at = this.#find(owner, step.keyType, step.key, step.slot);
      const found = at !== NOWHERE && this.#typeAt(at) === type ? this.#valueAt(at) : null;
      // A function that the call has replaced has other variables.
      if (type === TYPE.FUNCTION) step.object = found === value ? value : NOWHERE;
      else if (type === TYPE.TABLE && found !== null) step.object = found;
      else if (!Object.is(found, value)) return true;
    }
    return false;
  }

  #word(at: number): number {
    return this.#words[at >> 2]!;
  }

  #typeAt(at: number): number {
    return this.#word(at + FIELD.VALUE_TYPE);
  }

  #valueAt(at: number): number {
    return this.#typeAt(at) === TYPE.NUMBER ? this.#doubles[at >> 3]! : this.#word(at);
  }

  #add(owner: Step, keyType: number, key: number, at: number, slot = 0): void {
    const type = this.#typeAt(at);
    if (type !== TYPE.NUMBER && type !== TYPE.TABLE && type !== TYPE.FUNCTION) return;
    const value = this.#valueAt(at);
    const object = type === TYPE.NUMBER ? NOWHERE : value;
    this.#steps.push({ owner, keyType, key, slot, type, value, object });
  }

  /** Functions share the variables that they have captured, and each variable needs only one path. */
  #addVariables(closure: Step, seen: Set<number>): void {
    for (let index = 0; ; index++) {
      const at = this.#variable(closure.object, index);
      if (at === NOWHERE) return;
      if (!seen.has(at)) this.#add(closure, TYPE.NUMBER, index, at);
      seen.add(at);
    }
  }

  /** Adds the values whose keys are strings or numbers, but at most `most`. Returns how many it has added. */
  #addValues(table: Step, most: number): number {
    const { object } = table;
    const before = this.#steps.length;
    const hasRoom = (): boolean => this.#steps.length - before < most;
    for (let n = 0; n < this.#nodeCount(object) && hasRoom(); n++) {
      const node = this.#word(object + FIELD.TABLE_NODES) + n * NODE_BYTES;
      const keyType = this.#typeAt(node + FIELD.NODE_KEY);
      if (keyType !== TYPE.STRING && keyType !== TYPE.NUMBER) continue;
      this.#add(table, keyType, this.#valueAt(node + FIELD.NODE_KEY), node, n);
    }
    for (let key = 1; key <= this.#word(object + FIELD.TABLE_ITEM_COUNT) && hasRoom(); key++) {
      this.#add(table, TYPE.NUMBER, key, this.#find(table, TYPE.NUMBER, key));
    }
    return this.#steps.length - before;
  }

  #nodeCount(table: number): number {
    return 1 << this.#lua.bytes[table + FIELD.TABLE_NODES_LOG]!;
  }

  #variable(closure: number, index: number): number {
    const { bytes } = this.#lua;
    const isC = bytes[closure + FIELD.CLOSURE_IS_C] !== 0;
    if (isC || index >= bytes[closure + FIELD.CLOSURE_UPVALUE_COUNT]!) return NOWHERE;
    const upvalue = this.#word(closure + FIELD.CLOSURE_UPVALUES + 4 * index);
    return this.#word(upvalue + FIELD.UPVALUE_VALUE);
  }

  /** The address of the value with that key, or NOWHERE. It searches a table as `luaH_get` does. */
  #find({ type, object }: Step, keyType: number, key: number, slot = 0): number {
    if (type === TYPE.FUNCTION) return this.#variable(object, key);
    const isIndex = keyType === TYPE.NUMBER && Number.isInteger(key) && key >= 1;
    if (isIndex && key <= this.#word(object + FIELD.TABLE_ITEM_COUNT)) {
      return this.#word(object + FIELD.TABLE_ITEMS) + (key - 1) * VALUE_BYTES;
    }
    const mask = this.#nodeCount(object) - 1;
    const nodes = this.#word(object + FIELD.TABLE_NODES);
    // The search uses no fuel, and keys that collide would make it long.
    const before = nodes + (slot & mask) * NODE_BYTES;
    if (this.#hasKey(before, keyType, key)) return before;
    const isName = keyType === TYPE.STRING;
    const place = isName ? this.#word(key + FIELD.STRING_HASH) & mask : hashOf(key) % (mask | 1);
    let node = nodes + place * NODE_BYTES;
    while (node !== NOWHERE && !this.#hasKey(node, keyType, key))
      node = this.#word(node + FIELD.NODE_NEXT);
    return node;
  }

  #hasKey(node: number, keyType: number, key: number): boolean {
    const at = node + FIELD.NODE_KEY;
    return this.#typeAt(at) === keyType && this.#valueAt(at) === key;
  }
}

/** Scratch space for the bits of a key. It holds nothing between calls. */
const KEY = new DataView(new ArrayBuffer(8));

/** Lua's hash of a number is the sum of its two halves. */
function hashOf(key: number): number {
  KEY.setFloat64(0, key);
  return key === 0 ? 0 : (KEY.getUint32(0) + KEY.getUint32(4)) >>> 0;
}
