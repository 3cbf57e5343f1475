/** Reads a command line of `kv serve`. A mistake throws, and prints nothing. */
import { Command } from 'commander';
import { addServeFlags, readServeFlags, type ServeFlags } from '../serve/flags.ts';

export function serveFlagsOf(...words: string[]): ServeFlags {
  const command = new Command('serve').exitOverride().configureOutput({ writeErr() {} });
  return readServeFlags(addServeFlags(command).parse(words, { from: 'user' }));
}
