/** What the store knows of the Lua engine in `src/lua`. See ADR 0029. */
import type { Arguments } from './commands/arguments.ts';
import type { RespWriter } from './commands/writer.ts';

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
} as const;

export type ScriptOutcome = (typeof SCRIPT_OUTCOME)[keyof typeof SCRIPT_OUTCOME];

export const ABORT_SCRIPT = null;
/** A script never holds more. */
export const FUEL_MAX = 0x7fff_ffff;

export interface Script {
  /** The SHA-1 of `source`, in lower-case hex. */
  readonly sha: string;
  /** With its shebang line, if it has one. */
  readonly source: Uint8Array;
}

/** The inputs of one run. The engine keeps no reference, so one object can serve all runs. */
export interface ScriptRun {
  script: Script;
  /** KEYS are the `keys` words from `firstKey` on, and ARGV all that follow. */
  args: Arguments;
  firstKey: number;
  keys: number;
  /** At most FUEL_MAX. */
  fuel: number;
  /** A 32-bit integer that seeds `math.random`. */
  seed: number;
}

/** What a running script can reach. No method may use the engine. Exceptions pass through `run`. */
export interface ScriptHost {
  /**
   * Runs a command and writes its one reply, in the version that `out.isResp3` names. Returns the
   * fuel that this costs, or `ABORT_SCRIPT`. A negative cost adds fuel. `words` point into Lua's
   * memory: copy what must last.
   */
  call(words: Arguments, out: RespWriter): number | typeof ABORT_SCRIPT;
  /** Whether the caller may run the command. Null if there is no such command. */
  mayCall(words: Arguments): boolean | null;
  /** `level` is 0 (debug) to 3 (warning). `line` has one character for each byte. */
  log(level: number, line: string): void;
}

/** Each result depends on the arguments only, never on earlier calls or on the machine. */
export interface ScriptEngine {
  /** The error reply if the script does not compile, or null. It has a fixed budget of its own. */
  compile(script: Script): string | null;
  /** Appends one reply to `out`, in the version that `out.isResp3` names. Compiles if it must. */
  run(run: ScriptRun, host: ScriptHost, out: RespWriter): ScriptOutcome;
  /** The fuel that the last `run` began with, minus what it had left. */
  readonly fuelUsed: number;
  /**
   * What the last `compile` or `run` spent on compiling and on restoring memory, as fuel. It depends
   * on the local cache, so it may decide when work is done, but never a result.
   */
  readonly localFuel: number;
}
