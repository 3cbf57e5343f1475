/** `kv serve` alone. It is the root of a bundle of its own (scripts/package/bundle.ts). */
import { newProgram, runProgram } from '../program.ts';
import { register } from '../serve.ts';

export const run = (args: readonly string[]): Promise<number | null> =>
  runProgram(newProgram([{ register }]), args);
