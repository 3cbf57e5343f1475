/**
 * Runs Lua scripts as pure functions. See ADR 0029.
 *
 * A compiled script is an image of Lua's memory. Each run starts from that image, so it cannot
 * tell what ran before, or whether the image came from the cache. The image of a library is taken
 * after its code has run, so its variables are the same at the start of every call.
 */
import { equalRanges } from '../base/copy.ts';
import {
  FUEL_MAX,
  type Library,
  type PausedScript,
  SCRIPT_OUTCOME,
  type Script,
  type ScriptEngine,
  type ScriptHost,
  type ScriptOutcome,
  type ScriptRun,
} from '../core/commands/script-engine.ts';
import { scriptFlags } from '../core/commands/shebang.ts';
import type { RespWriter } from '../core/commands/writer.ts';
import { Registrations } from './functions.ts';
import { COMPILE_FUEL, LIBRARY_HEAP_BYTES } from './limits.ts';
import { compileModule, type Image, Machine, PAUSED } from './machine.ts';
import { Sandbox } from './sandbox.ts';

const CACHE_BYTES = 32 * 1024 * 1024;
const COMPILE_ERROR = 'ERR Error compiling script (new function):';
const LOAD_ERROR = 'ERR Error registering functions: ERR';
const LOAD_TOO_LONG = `${LOAD_ERROR} FUNCTION LOAD timeout`;
const LOAD_TOO_LARGE = `${LOAD_ERROR} the library needs more than 16 MiB of memory`;

const restoreFuel = (bytes: number): number => bytes >>> 6;

interface Instance {
  readonly machine: Machine;
  readonly sandbox: Sandbox;
  /** The libraries without a script. */
  readonly empty: Image;
}

interface Compiled {
  readonly source: Uint8Array;
  /** By table: the record that was last found equal to `source`. */
  readonly records: WeakMap<object, Pick<ScriptRun, 'revision' | 'libraryName'>>;
  readonly image: Image;
  readonly isVersion74: boolean;
  /** Null: it is a script. */
  readonly library: Registrations | null;
  /** What compiling it cost. */
  readonly fuel: number;
  /** Whether it ran since the cache last looked for an image to drop. */
  wasUsed: boolean;
}

export class LuaEngine implements ScriptEngine {
  fuelUsed = 0;
  localFuel = 0;
  readonly #load: () => Uint8Array;
  readonly #cacheBytesMax: number;
  readonly #cache = new Map<string, Compiled>();
  #cacheBytes = 0;
  /** That of the latest run. What is compiled without a run will probably need the same. */
  #isVersion74 = false;
  #module: object | null = null;
  #instance: Instance | null = null;
  /** The most that a run has asked for its long strings. */
  #spareBytes = 0;

  /** `load` returns liblua5.1.wasm. The first script calls it. */
  constructor(load: () => Uint8Array, cacheBytesMax = CACHE_BYTES) {
    this.#load = load;
    this.#cacheBytesMax = cacheBytesMax;
  }

  compile(script: Script): string | null {
    const compiled = this.#find(script, false, null);
    return typeof compiled === 'string' ? compiled : null;
  }

  load(library: Script): Library | string {
    const compiled = this.#find(library, true, null);
    if (typeof compiled === 'string') return compiled;
    this.fuelUsed = compiled.fuel;
    return compiled.library!;
  }

  run(run: ScriptRun, host: ScriptHost, out: RespWriter): ScriptOutcome | PausedScript {
    if (run.longBytesMax > this.#spareBytes) {
      this.#spareBytes = run.longBytesMax;
      this.#dropInstance();
    }
    const compiled = this.#find(run.script, run.functionName !== null, run);
    this.fuelUsed = 0;
    if (typeof compiled === 'string') {
      out.error(compiled);
      return SCRIPT_OUTCOME.ERROR;
    }
    const { image, library } = compiled;
    const { machine, sandbox } = this.#instance!;
    const { arena } = out;
    const { pendingBytes } = arena;
    this.localFuel += restoreFuel(machine.restore(image) - image.heap.length);
    machine.begin(run.fuel);
    machine.longBytesMax = run.longBytesMax;
    try {
      machine.c.burn(restoreFuel(image.heap.length));
      return sandbox.call(run, library, host, out);
    } catch (thrown) {
      if (thrown === PAUSED) return this.#pause(machine, sandbox, run, out);
      arena.used = arena.start + pendingBytes;
      return machine.outcomeOf(thrown);
    } finally {
      sandbox.end();
      this.fuelUsed = run.fuel - Math.max(0, machine.c.fuel());
      if (machine.longBytes > 0) this.#dropInstance();
    }
  }

  /** An instance cannot resize its memory or return it, so the next script gets a new one. A paused script keeps its own. */
  #dropInstance(): void {
    this.#instance = null;
    this.#cache.clear();
    this.#cacheBytes = 0;
  }

  #pause(machine: Machine, sandbox: Sandbox, run: ScriptRun, out: RespWriter): PausedScript {
    const rest = sandbox.suspend(run, out);
    const parked = machine.park();
    const { longBytes } = machine;
    const { arena } = out;
    const { pendingBytes } = arena;
    const resume = (cost: number): ScriptOutcome | PausedScript => {
      this.localFuel = 0;
      machine.unpark(parked);
      // Building the C stack again is free. The script then gets its own fuel back.
      machine.begin(FUEL_MAX);
      machine.longBytesMax = run.longBytesMax;
      machine.setLongBytes(longBytes);
      try {
        return rest(cost);
      } catch (thrown) {
        if (thrown === PAUSED) return this.#pause(machine, sandbox, run, out);
        arena.used = arena.start + pendingBytes;
        return machine.outcomeOf(thrown);
      } finally {
        sandbox.end();
        this.fuelUsed = run.fuel - Math.max(0, machine.c.fuel());
        if (machine.longBytes > 0 && this.#instance?.machine === machine) this.#dropInstance();
      }
    };
    return { resume, drop: () => machine.forget(parked) };
  }

  /** The compiled script, or its error reply. */
  #find(script: Script, isLibrary: boolean, run: ScriptRun | null): Compiled | string {
    this.localFuel = 0;
    if (run !== null) this.#isVersion74 = run.isVersion74;
    const known = this.#cache.get(script.sha);
    if (known !== undefined && known.isVersion74 !== this.#isVersion74) {
      this.#cache.delete(script.sha);
      this.#cacheBytes -= sizeOf(known);
      return this.#find(script, isLibrary, run);
    }
    // Two sources can have one SHA-1, and replicas may have compiled different ones.
    const isOfKind = known !== undefined && (known.library !== null) === isLibrary;
    if (isOfKind && hasSource(known, script, run)) {
      known.wasUsed = true;
      return known;
    }
    const flags = isLibrary ? 0 : scriptFlags(script.source);
    if (typeof flags === 'string') return flags;
    let compiled = this.#compile(script, isLibrary ? new Registrations() : null);
    if (typeof compiled !== 'string' && this.#isVersion74) compiled = this.#withVersion74(compiled);
    if (typeof compiled !== 'string' && known === undefined) this.#remember(script.sha, compiled);
    return compiled;
  }

  #compile(script: Script, library: Registrations | null): Compiled | string {
    this.#module ??= compileModule(this.#load());
    this.#instance ??= instantiate(this.#module, this.#spareBytes);
    const { machine, sandbox, empty } = this.#instance;
    const restored = machine.restore(empty);
    const used = (): number => COMPILE_FUEL - Math.max(0, machine.c.fuel());
    machine.begin(COMPILE_FUEL);
    try {
      const error = library === null ? sandbox.compile(script) : sandbox.load(script, library);
      if (error !== null) return library === null ? `${COMPILE_ERROR} ${error}` : error;
      const image = machine.capture();
      if (library !== null && image.heap.length > LIBRARY_HEAP_BYTES) return LOAD_TOO_LARGE;
      const source = new Uint8Array(script.source);
      return {
        source,
        records: new WeakMap(),
        image,
        isVersion74: false,
        library,
        fuel: used(),
        wasUsed: false,
      };
    } catch (thrown) {
      const outcome = machine.outcomeOf(thrown);
      if (library === null) return `${COMPILE_ERROR} the script is too large`;
      return outcome === SCRIPT_OUTCOME.OUT_OF_FUEL ? LOAD_TOO_LONG : LOAD_TOO_LARGE;
    } finally {
      if (library !== null) this.fuelUsed = used();
      this.localFuel = restoreFuel(restored) + used();
    }
  }

  /** It follows `#compile`, so a library registers the same functions at every feature level. */
  #withVersion74(compiled: Compiled): Compiled {
    const { machine, sandbox } = this.#instance!;
    machine.begin(FUEL_MAX);
    try {
      sandbox.setVersion74();
      return { ...compiled, image: machine.capture(), isVersion74: true };
    } catch (thrown) {
      // Compiling has filled the heap, on every replica alike. The script keeps the older version.
      machine.outcomeOf(thrown);
      return { ...compiled, isVersion74: true };
    }
  }

  /** Drops the oldest images first, but gives one that was used a second chance. */
  #remember(sha: string, compiled: Compiled): void {
    this.#cacheBytes += sizeOf(compiled);
    for (const [oldSha, old] of this.#cache) {
      if (this.#cacheBytes <= this.#cacheBytesMax) break;
      this.#cache.delete(oldSha);
      if (old.wasUsed) this.#cache.set(oldSha, { ...old, wasUsed: false });
      else this.#cacheBytes -= sizeOf(old);
    }
    this.#cache.set(sha, compiled);
  }
}

const sizeOf = ({ image, source, library }: Compiled): number =>
  image.variables.length + image.heap.length + source.length + (library?.bytes ?? 0);

/** Compares the bytes only once for each stored record, because that can cost more than the run. */
function hasSource(known: Compiled, { source }: Script, run: ScriptRun | null): boolean {
  const table = run?.table ?? null;
  const last = table === null ? undefined : known.records.get(table);
  if (
    last !== undefined &&
    last.revision === run!.revision &&
    last.libraryName === run!.libraryName
  )
    return true;
  if (source.length !== known.source.length) return false;
  if (!equalRanges(source, 0, known.source, 0, source.length)) return false;
  if (table !== null)
    known.records.set(table, { revision: run!.revision, libraryName: run!.libraryName });
  return true;
}

function instantiate(module: object, spareBytes: number): Instance {
  const machine = new Machine(module, spareBytes);
  const sandbox = new Sandbox(machine);
  return { machine, sandbox, empty: machine.capture() };
}
