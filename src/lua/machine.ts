/** One instance of Lua's module: its memory, its imports, and the images that reset it. */
import { concatBytes } from '../base/bytes.ts';
import { sha1Hex } from '../base/sha1.ts';
import { SCRIPT_OUTCOME, type ScriptOutcome } from '../core/commands/script-engine.ts';
import { functionType, HEADER, name, SECTION, section } from '../core/wasm.ts';
import { copyFuel, DEPTH, DEPTH_MAX, FUEL, MEMORY_BYTES } from './limits.ts';
import type { LuaExports } from './wasm/exports.ts';
import { ADDRESS, MODULE_SHA1 } from './wasm/layout.ts';
import { meter, PAGE_BYTES } from './wasm/meter.ts';

type Imports = Record<string, Record<string, unknown>>;

declare const WebAssembly: {
  readonly Module: {
    new (bytes: Uint8Array): object;
    imports(module: object): readonly { readonly module: string; readonly name: string }[];
  };
  readonly Instance: new (module: object, imports: Imports) => { readonly exports: unknown };
  readonly RuntimeError: new () => Error;
};

/** Thrown to end a run. Lua cannot catch it. */
export class Stop {
  readonly outcome: ScriptOutcome;

  constructor(outcome: ScriptOutcome) {
    this.outcome = outcome;
  }
}

export const OUT_OF_MEMORY = new Stop(SCRIPT_OUTCOME.OUT_OF_MEMORY);

/** Thrown to leave a script that will go on. Lua cannot catch it either. */
export const PAUSED = Symbol('paused');

/** Thrown for C's `longjmp`, by which Lua raises an error. */
const LONG_JUMP = Symbol('longjmp');

/** A function that calls no other may use this much below the stack pointer. */
const RED_ZONE_BYTES = 128;

/** All memory that a run can read before it writes it. */
export interface Image {
  readonly variables: Uint8Array;
  readonly heap: Uint8Array;
}

/** The memory of a paused script. It is copied only if another script needs the machine. */
export interface Parked {
  image: Image | null;
}

export function compileModule(binary: Uint8Array): object {
  if (sha1Hex(binary) !== MODULE_SHA1) {
    throw new Error('liblua5.1.wasm is not the file that this version needs. Install it again.');
  }
  return new WebAssembly.Module(meter(binary));
}

export class Machine {
  /** What long strings have added to the running script's memory, and what they may add. */
  longBytes = 0;
  longBytesMax = 0;
  readonly c: LuaExports;
  readonly bytes: Uint8Array;
  readonly words: Int32Array;
  readonly doubles: Float64Array;
  /** Modules that turn a JavaScript function into one for the table, by number of parameters. */
  readonly #adapters: object[] = [];
  /** Functions of the table, which is slow to read. */
  readonly #callees: ((a: number, b: number) => void)[] = [];
  #parked: Parked | null = null;
  #replacement: (() => void) | null = null;

  /** The memory gets `spareBytes` more for long strings. They take no real memory until a run uses them. */
  constructor(module: object, spareBytes = 0) {
    this.c = new WebAssembly.Instance(module, this.#imports(module)).exports as LuaExports;
    this.c.memory.grow(Math.ceil(spareBytes / PAGE_BYTES));
    this.setLongBytes(0);
    const { buffer } = this.c.memory;
    this.bytes = new Uint8Array(buffer);
    this.words = new Int32Array(buffer);
    this.doubles = new Float64Array(buffer);
    this.begin(0x7fff_ffff);
    this.c.__wasm_call_ctors();
  }

  setLongBytes(bytes: number): void {
    this.longBytes = bytes;
    this.c.setPages(Math.ceil((MEMORY_BYTES + bytes) / PAGE_BYTES));
  }

  /** Makes `run` callable from C, and returns its pointer. */
  addFunction(run: (a: number, b: number, c: number) => number): number {
    this.#adapters[run.length] ??= new WebAssembly.Module(adapter(run.length));
    const { exports } = new WebAssembly.Instance(this.#adapters[run.length]!, { host: { run } });
    const table = this.c.__indirect_function_table;
    const slot = table.grow(1);
    table.set(slot, (exports as { readonly run: unknown }).run);
    return slot;
  }

  capture(): Image {
    return {
      variables: this.bytes.slice(ADDRESS.VARIABLES, ADDRESS.STACK_LIMIT),
      heap: this.bytes.slice(ADDRESS.HEAP, this.#heapEnd()),
    };
  }

  /**
   * Also erases the last run's stack and the rest of its heap. Returns the bytes of the heap.
   * Scripts can see the C stack too: `math.frexp(1/0)` returns what earlier calls have left there.
   */
  restore({ variables, heap }: Image): number {
    if (this.#parked !== null) this.#parked.image = this.capture();
    this.#parked = null;
    const imageEnd = ADDRESS.HEAP + heap.length;
    const usedEnd = this.#heapEnd();
    if (usedEnd > imageEnd) this.bytes.fill(0, imageEnd, usedEnd);
    this.bytes.fill(0, this.c.stackLow() - RED_ZONE_BYTES, ADDRESS.HEAP);
    this.bytes.set(variables, ADDRESS.VARIABLES);
    this.bytes.set(heap, ADDRESS.HEAP);
    return Math.max(usedEnd, imageEnd) - ADDRESS.HEAP;
  }

  park(): Parked {
    this.#parked = { image: null };
    return this.#parked;
  }

  /** Brings the memory back, with an empty C stack. `begin` must follow. */
  unpark(parked: Parked): void {
    this.forget(parked);
    if (parked.image !== null) this.restore(parked.image);
    else this.bytes.fill(0, this.c.stackLow() - RED_ZONE_BYTES, ADDRESS.HEAP);
  }

  forget(parked: Parked): void {
    if (this.#parked === parked) this.#parked = null;
  }

  /** The next protected call runs `work` in place of its function. */
  replaceNextCall(work: () => void): void {
    this.#replacement = work;
  }

  /** Resets what is not in memory. A trap may have left it in any state. */
  begin(fuel: number): void {
    const { c } = this;
    c.setDepth(DEPTH_MAX);
    c.resetStack(ADDRESS.HEAP);
    c.setFuel(fuel);
    if (this.longBytes > 0) this.setLongBytes(0);
    this.longBytesMax = 0;
    this.#replacement = null;
  }

  /** Why the run ended. Anything else is thrown again: it must never become a result. */
  outcomeOf(thrown: unknown): ScriptOutcome {
    if (thrown instanceof Stop) return thrown.outcome;
    if (!(thrown instanceof WebAssembly.RuntimeError)) throw thrown;
    return this.c.fuel() < 0 ? SCRIPT_OUTCOME.OUT_OF_FUEL : SCRIPT_OUTCOME.OUT_OF_MEMORY;
  }

  #heapEnd(): number {
    return this.words[ADDRESS.HEAP_END >> 2]!;
  }

  /** All other imports, such as files, clocks and more memory, end the run. */
  #imports(module: object): Imports {
    const working: Record<string, unknown> = {
      // Fails, so the C library starts with an empty environment.
      environ_sizes_get: () => 1,
      invoke_vii: (slot: number, a: number, b: number) => this.#protect(slot, a, b),
      _emscripten_throw_longjmp: () => {
        this.c.burn(FUEL.THROW);
        throw LONG_JUMP;
      },
      emscripten_memcpy_js: (to: number, from: number, length: number) => {
        this.c.burn(copyFuel(length));
        this.bytes.copyWithin(to, from, from + length);
      },
    };
    const refuse = (): never => {
      throw OUT_OF_MEMORY;
    };
    const imports: Imports = {};
    for (const { module: from, name: field } of WebAssembly.Module.imports(module)) {
      imports[from] = { ...imports[from], [field]: working[field] ?? refuse };
    }
    return imports;
  }

  /** Calls a C function on behalf of `setjmp`. */
  #protect(slot: number, a: number, b: number): void {
    const { c } = this;
    const stack = c.stackSave();
    const depth = c.depth();
    const replacement = this.#replacement;
    this.#replacement = null;
    c.burn(FUEL.HOST_CALL);
    c.descend(DEPTH.SET_JUMP);
    this.#callees[slot] ??= c.__indirect_function_table.get(slot);
    try {
      if (replacement === null) this.#callees[slot]!(a, b);
      else replacement();
      c.setDepth(depth);
    } catch (thrown) {
      if (thrown !== LONG_JUMP) throw thrown;
      c.setDepth(depth);
      c.stackRestore(stack);
      c.setThrew(1, 0);
    }
  }
}

/** A module that exports its one import. */
function adapter(parameters: number): Uint8Array {
  return concatBytes([
    Uint8Array.from(HEADER),
    section(SECTION.TYPE, Uint8Array.of(1, ...functionType(parameters, 1))),
    section(SECTION.IMPORT, Uint8Array.of(1, ...name('host'), ...name('run'), 0, 0)),
    section(SECTION.EXPORT, Uint8Array.of(1, ...name('run'), 0, 0)),
  ]);
}
