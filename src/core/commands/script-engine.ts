/** What the store knows of the Lua engine in `src/lua`. See ADR 0029. */
import type { Arguments } from './arguments.ts';
import type { RespWriter } from './writer.ts';

export const SCRIPT_OUTCOME = {
  /** The script's value is written. It may be an error reply that the script returned. */
  REPLY: 0,
  /** The script raised an error or did not compile. The error reply is written. */
  ERROR: 1,
  /** After this one and the following ones, nothing is written. */
  OUT_OF_FUEL: 2,
  /** Its heap, its stack or its reply is too large. */
  OUT_OF_MEMORY: 3,
  /** The host answered `ABORT_SCRIPT`. */
  ABORTED: 4,
  /** The function has changed a number of its library, which the next call would not see. */
  COUNTED: 5,
} as const;

export type ScriptOutcome = (typeof SCRIPT_OUTCOME)[keyof typeof SCRIPT_OUTCOME];

export const ABORT_SCRIPT = null;
export const PAUSE_SCRIPT = 'pause';
/** Fuel that the script loses. A negative cost adds fuel. */
export type Cost = number | typeof ABORT_SCRIPT | typeof PAUSE_SCRIPT;
/** The most fuel that a script can hold. */
export const FUEL_MAX = 0x7fff_ffff;

export interface Script {
  /** The SHA-1 of `source`, in lower-case hex. */
  readonly sha: string;
  /** With its shebang line, if it has one. */
  readonly source: Uint8Array;
}

export interface LibraryFunction {
  readonly name: string;
  readonly description: string | null;
  /** SCRIPT_FLAG bits. */
  readonly flags: number;
}

/** What the code of a library has registered and logged. */
export interface Library {
  readonly functions: readonly LibraryFunction[];
  readonly lines: readonly (readonly [level: number, line: string])[];
}

/** The inputs of one run. The engine keeps no reference after its end, so one object can serve all runs. */
export interface ScriptRun {
  script: Script;
  /**
   * The table that holds the source in a committed record, or null, and that record's revision. Runs
   * with the same SHA-1, table, revision and library name must have the same source.
   */
  table: object | null;
  revision: number;
  /** Empty for a script. One request can store two libraries that have one SHA-1. */
  libraryName: string;
  /** The function to call, if the script is a library. It gets KEYS and ARGV as its arguments. */
  functionName: string | null;
  /** KEYS are the `keys` words from `firstKey` on, and ARGV all that follow. */
  args: Arguments;
  firstKey: number;
  keys: number;
  /**
   * `redis.REDIS_VERSION` is 7.4.0 and not 7.2.0. While a library loads, it is always the latter, so that
   * raising the feature level cannot change which functions a library registers.
   */
  isVersion74: boolean;
  /** Whether a function can end with the outcome COUNTED. */
  guardsCounters: boolean;
  /** Each string above 8 MiB that the script gets adds twice its size to Lua's memory, up to so many bytes in all. */
  longBytesMax: number;
  /** At most FUEL_MAX. */
  fuel: number;
  /** A 32-bit integer that seeds `math.random`. */
  seed: number;
}

/** By default a run is of a plain script that no record holds, and has neither keys nor fuel. */
export function newScriptRun(
  fields: Pick<ScriptRun, 'script' | 'args'> & Partial<ScriptRun>,
): ScriptRun {
  return {
    table: null,
    revision: 0,
    libraryName: '',
    functionName: null,
    isVersion74: false,
    guardsCounters: true,
    firstKey: 0,
    keys: 0,
    longBytesMax: 0,
    fuel: 0,
    seed: 0,
    ...fields,
  };
}

/** A script, as its host sees it during a call. */
export interface RunningScript {
  /** The fuel that the script has left. */
  readonly fuel: number;
  /** Whether the host may answer `PAUSE_SCRIPT`. That depends on the Lua functions that are running. */
  canPause(): boolean;
}

/** A script whose host has answered `PAUSE_SCRIPT`. Other scripts may use the engine meanwhile. */
export interface PausedScript {
  /** Goes on as if the host had answered `cost`. Call it once, when the command's reply is written. */
  resume(cost: number): ScriptOutcome | PausedScript;
  /** Tells the engine that the script will not be resumed. */
  drop(): void;
}

/** What a running script can reach. No method may use the engine. Exceptions pass through `run`. */
export interface ScriptHost {
  /**
   * Runs a command and writes its one reply, in the version that `out.isResp3` names. `words`
   * point into Lua's memory: copy what must last. `out` stays the host's during a pause.
   */
  call(words: Arguments, out: RespWriter, script: RunningScript): Cost;
  /** The script has taken in one part of a long reply. This counts as a command that does nothing. */
  pass(script: RunningScript): Cost;
  /** Whether the caller may run the command. Null if there is no such command. */
  mayCall(words: Arguments): boolean | null;
  /** `level` is 0 (debug) to 3 (warning). `line` has one character for each byte. */
  log(level: number, line: string): void;
}

/** Each result depends on the arguments only, never on earlier calls or on the machine. */
export interface ScriptEngine {
  /** The error reply if the script does not compile, or null. It has a fixed budget of its own. */
  compile(script: Script): string | null;
  /** The same for a library, whose code also runs. `fuelUsed` is its cost without any cache. */
  load(library: Script): Library | string;
  /** Appends one reply to `out`, in the version that `out.isResp3` names. Compiles if it must. */
  run(run: ScriptRun, host: ScriptHost, out: RespWriter): ScriptOutcome | PausedScript;
  /** The fuel that the script of the last `run` or `resume` began with, minus what it had left. */
  readonly fuelUsed: number;
  /**
   * What the last `compile` or `run` spent on compiling and on restoring memory, as fuel. It depends
   * on the local cache, so it may decide when work is done, but never a result.
   */
  readonly localFuel: number;
}
