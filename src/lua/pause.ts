/**
 * Lets a script stop inside `redis.call`, and go on later. See ADR 0029.
 *
 * Lua keeps its calls in its own memory. The C stack only says where they return to:
 *
 *   Lua's frames   bottom | script, f | pcall | g | redis.call
 *   C stack        lua_pcall, execute | lua_pcall, execute | host function
 *
 * To pause, the host throws through the C stack, which leaves Lua's memory as it is. To go on, it
 * makes each protected call again, and runs the rest of the interrupted call in it.
 *
 * That works for the C functions whose rest is known here: `pcall` and `xpcall`. A script cannot
 * pause in a coroutine, a metamethod, an iterator, an error handler or a callback of a library.
 *
 * A pause changes the heap a little, so all replicas must pause at the same places.
 */
import { failedCall } from './libraries/base.ts';
import { ALL_RESULTS, GLOBALS, type Lua } from './lua.ts';
import type { Names } from './replies.ts';
import { FIELD, FRAME_BYTES, VALUE_BYTES } from './wasm/layout.ts';

/** The bottom frame and that of `xpcall` have their error handler first. */
const HANDLER = 1;

export class Frames {
  readonly #lua: Lua;
  readonly #names: Names;
  readonly #words: Int32Array;
  readonly #main: number;
  readonly #pcall: number;
  readonly #xpcall: number;

  /** `lua.state` is the main one, and has its libraries. */
  constructor(lua: Lua, names: Names) {
    const { c, machine, state } = lua;
    this.#lua = lua;
    this.#names = names;
    this.#words = machine.words;
    this.#main = state;
    const pointerOf = (name: string): number => {
      lua.pushText(name);
      c.lua_rawget(state, GLOBALS);
      return c.lua_tocfunction(state, -1);
    };
    // Released levels fix every byte of the first image.
    const image = machine.capture();
    this.#pcall = pointerOf('pcall');
    this.#xpcall = pointerOf('xpcall');
    machine.restore(image);
  }

  /** Call it from a host function. */
  canPause(): boolean {
    const lua = this.#lua;
    if (lua.state !== this.#main) return false;
    const top = this.#running;
    lua.c.burn(top >> 4);
    let calls = 1;
    for (let frame = 1; frame < top; frame++) {
      const pointer = this.#pointerAt(frame);
      if (pointer === 0) continue;
      if (pointer !== this.#pcall && pointer !== this.#xpcall) return false;
      calls++;
    }
    // Metamethods, iterators and error handlers have no frame of C, but Lua counts their calls.
    let jumps = 0;
    for (let at = this.#get(FIELD.STATE_JUMP); at !== 0; at = this.#words[at >> 2]!) jumps++;
    return calls === jumps && calls === (this.#get(FIELD.STATE_C_CALLS) & 0xffff);
  }

  /**
   * Runs `rest` in place of the host function that has paused, and then the script. Returns the
   * status of the script's protected call.
   */
  resume(rest: () => number): number {
    const lua = this.#lua;
    lua.state = this.#main;
    const paused = this.#running;
    const top = this.#get(FIELD.STATE_TOP);
    this.#set(FIELD.STATE_JUMP, 0);
    this.#set(FIELD.STATE_HANDLER, 0);
    this.#addCalls(-(this.#get(FIELD.STATE_C_CALLS) & 0xffff));

    /** Makes the protected call of the C function in `frame` again. */
    const enter = (frame: number): number => {
      let next = frame + 1;
      while (this.#pointerAt(next) === 0) next++;
      lua.machine.replaceNextCall(() => {
        this.#addCalls(1);
        if (next === paused) this.#standAt(paused, top);
        this.#finish(next === paused ? rest() : this.#endCall(next, enter), next - frame - 1);
        this.#addCalls(-1);
      });
      this.#standAt(frame, this.#fieldOf(frame + 1, FIELD.FRAME_FUNCTION) + VALUE_BYTES);
      if (frame === 0) return lua.protectedCall(0, 1, HANDLER);
      const handler = this.#pointerAt(frame) === this.#xpcall ? HANDLER : 0;
      return lua.protectedCall(0, ALL_RESULTS, handler);
    };
    return enter(0);
  }

  /** The rest of `pcall` or `xpcall`. Returns the number of its results. */
  #endCall(frame: number, enter: (frame: number) => number): number {
    const lua = this.#lua;
    const status = enter(frame);
    if (this.#pointerAt(frame) === this.#pcall) {
      return status === 0 ? lua.top : failedCall(lua, this.#names);
    }
    lua.pushBoolean(status === 0);
    lua.c.lua_replace(lua.state, HANDLER);
    return lua.top;
  }

  /** Returns from the running C function, and runs the `callers` Lua functions below it. */
  #finish(results: number, callers: number): void {
    const { c } = this.#lua;
    const first = this.#get(FIELD.STATE_TOP) - results * VALUE_BYTES;
    const hasFixedResults = c.luaD_poscall(this.#main, first) !== 0;
    if (callers === 0) return;
    if (hasFixedResults) this.#set(FIELD.STATE_TOP, this.#fieldOf(this.#running, FIELD.FRAME_TOP));
    c.luaV_execute(this.#main, callers);
  }

  /** The number of the running frame. Frames move when there are more of them. */
  get #running(): number {
    return (this.#get(FIELD.STATE_FRAME) - this.#get(FIELD.STATE_FRAMES)) / FRAME_BYTES;
  }

  #standAt(frame: number, top: number): void {
    this.#set(FIELD.STATE_FRAME, this.#get(FIELD.STATE_FRAMES) + frame * FRAME_BYTES);
    this.#set(FIELD.STATE_BASE, this.#fieldOf(frame, FIELD.FRAME_BASE));
    this.#set(FIELD.STATE_TOP, top);
  }

  /** The frame's C function, or 0 for one of Lua. */
  #pointerAt(frame: number): number {
    const closure = this.#words[this.#fieldOf(frame, FIELD.FRAME_FUNCTION) >> 2]!;
    const isC = this.#lua.bytes[closure + FIELD.CLOSURE_IS_C] !== 0;
    return isC ? this.#words[(closure + FIELD.CLOSURE_POINTER) >> 2]! : 0;
  }

  #fieldOf(frame: number, field: number): number {
    return this.#words[(this.#get(FIELD.STATE_FRAMES) + frame * FRAME_BYTES + field) >> 2]!;
  }

  #addCalls(calls: number): void {
    this.#set(FIELD.STATE_C_CALLS, this.#get(FIELD.STATE_C_CALLS) + calls);
  }

  #get(field: number): number {
    return this.#words[(this.#main + field) >> 2]!;
  }

  #set(field: number, value: number): void {
    this.#words[(this.#main + field) >> 2] = value;
  }
}
