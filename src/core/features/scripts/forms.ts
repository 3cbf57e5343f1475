/** The ways to name and call a script, which its commands and the runner share. */
import type { StringKey } from '../../commands/key-space.ts';
import type { Script } from '../../commands/script-engine.ts';

export const SHA_BYTES = 40;
/** The work of hashing one byte with SHA-1. */
export const SHA_WORK = 5;
/** Hashing and compiling cannot pause. */
export const SOURCE_BYTES_MAX = 1024 * 1024;
export const NO_SCRIPT = 'NOSCRIPT No matching script. Please use EVAL.';

export interface ScriptForm {
  /** Word 1 is the script's SHA-1, and not its source. */
  readonly isBySha: boolean;
  readonly isReadOnly: boolean;
}

export interface FunctionCall {
  /** The function's library. */
  readonly script: Script;
  /** That library's name, and its record in the catalog. */
  readonly library: string;
  readonly record: StringKey;
  readonly name: string;
  /** SCRIPT_FLAG bits. */
  readonly flags: number;
  readonly isReadOnly: boolean;
}
