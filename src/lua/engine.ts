/**
 * Runs Lua scripts as pure functions. See ADR 0029.
 *
 * A compiled script is an image of Lua's memory. Each run starts from that image, so it cannot
 * tell what ran before, or whether the image came from the cache.
 */
import { equalRanges } from '../base/copy.ts';
import type { RespWriter } from '../core/commands/writer.ts';
import {
  FUEL_MAX,
  type PausedScript,
  SCRIPT_OUTCOME,
  type Script,
  type ScriptEngine,
  type ScriptHost,
  type ScriptOutcome,
  type ScriptRun,
} from '../core/script-engine.ts';
import { scriptFlags } from '../core/shebang.ts';
import { COMPILE_FUEL } from './limits.ts';
import { type Image, Machine, PAUSED } from './machine.ts';
import { Sandbox } from './sandbox.ts';

const CACHE_BYTES = 32 * 1024 * 1024;
const COMPILE_ERROR = 'ERR Error compiling script (new function):';

const restoreFuel = (bytes: number): number => bytes >>> 6;

interface Instance {
  readonly machine: Machine;
  readonly sandbox: Sandbox;
  /** The libraries without a script. */
  readonly empty: Image;
}

interface Compiled {
  readonly source: Uint8Array;
  readonly image: Image;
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
  #instance: Instance | null = null;

  /** `load` returns liblua5.1.wasm. The first script calls it. */
  constructor(load: () => Uint8Array, cacheBytesMax = CACHE_BYTES) {
    this.#load = load;
    this.#cacheBytesMax = cacheBytesMax;
  }

  compile(script: Script): string | null {
    const image = this.#imageOf(script);
    return typeof image === 'string' ? image : null;
  }

  run(run: ScriptRun, host: ScriptHost, out: RespWriter): ScriptOutcome | PausedScript {
    const image = this.#imageOf(run.script);
    this.fuelUsed = 0;
    if (typeof image === 'string') {
      out.error(image);
      return SCRIPT_OUTCOME.ERROR;
    }
    const { machine, sandbox } = this.#instance!;
    const { arena } = out;
    const { pendingBytes } = arena;
    this.localFuel += restoreFuel(machine.restore(image) - image.heap.length);
    machine.begin(run.fuel);
    try {
      machine.c.burn(restoreFuel(image.heap.length));
      return sandbox.call(run, host, out);
    } catch (thrown) {
      if (thrown === PAUSED) return this.#pause(machine, sandbox, run, out);
      arena.used = arena.start + pendingBytes;
      return machine.outcomeOf(thrown);
    } finally {
      sandbox.end();
      this.fuelUsed = run.fuel - Math.max(0, machine.c.fuel());
    }
  }

  #pause(machine: Machine, sandbox: Sandbox, run: ScriptRun, out: RespWriter): PausedScript {
    const rest = sandbox.suspend(run, out);
    const parked = machine.park();
    const { arena } = out;
    const { pendingBytes } = arena;
    const resume = (cost: number): ScriptOutcome | PausedScript => {
      this.localFuel = 0;
      machine.unpark(parked);
      // Building the C stack again is free. The script then gets its own fuel back.
      machine.begin(FUEL_MAX);
      try {
        return rest(cost);
      } catch (thrown) {
        if (thrown === PAUSED) return this.#pause(machine, sandbox, run, out);
        arena.used = arena.start + pendingBytes;
        return machine.outcomeOf(thrown);
      } finally {
        sandbox.end();
        this.fuelUsed = run.fuel - Math.max(0, machine.c.fuel());
      }
    };
    return { resume, drop: () => machine.forget(parked) };
  }

  /** The compiled script, or its error reply. */
  #imageOf(script: Script): Image | string {
    this.localFuel = 0;
    const known = this.#cache.get(script.sha);
    // Two sources can have one SHA-1, and replicas may have compiled different ones.
    if (known !== undefined && isSame(known.source, script.source)) {
      known.wasUsed = true;
      return known.image;
    }
    const flags = scriptFlags(script.source);
    if (typeof flags === 'string') return flags;
    const image = this.#compile(script);
    if (typeof image === 'string' || known !== undefined) return image;
    this.#remember(script.sha, { image, source: new Uint8Array(script.source), wasUsed: false });
    return image;
  }

  #compile(script: Script): Image | string {
    this.#instance ??= instantiate(this.#load());
    const { machine, sandbox, empty } = this.#instance;
    const restored = machine.restore(empty);
    machine.begin(COMPILE_FUEL);
    try {
      const error = sandbox.compile(script);
      return error === null ? machine.capture() : `${COMPILE_ERROR} ${error}`;
    } catch (thrown) {
      machine.outcomeOf(thrown);
      return `${COMPILE_ERROR} the script is too large`;
    } finally {
      this.localFuel = restoreFuel(restored) + COMPILE_FUEL - Math.max(0, machine.c.fuel());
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

const sizeOf = ({ image, source }: Compiled): number =>
  image.variables.length + image.heap.length + source.length;

const isSame = (left: Uint8Array, right: Uint8Array): boolean =>
  left.length === right.length && equalRanges(left, 0, right, 0, left.length);

function instantiate(binary: Uint8Array): Instance {
  const machine = new Machine(binary);
  const sandbox = new Sandbox(machine);
  return { machine, sandbox, empty: machine.capture() };
}
