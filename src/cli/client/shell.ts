import type { ValueSource } from './arguments.ts';
import type { Interpreter } from './interpreter.ts';
import type { Printer } from './printer.ts';

/** What the prompt, a script and a single command each need to parse, run and print. */
export interface Shell {
  readonly source: ValueSource;
  readonly interpreter: Interpreter;
  readonly printer: Printer;
}
