/**
 * The simulator's entry point: `npm run sim -- …` (docs/internals/testing.md#the-simulator).
 *
 * Exit: 0 pass · 10 violation, or a mutant that survived · 11 undecided · 2 usage.
 *
 * It enables the compile cache before it imports the rest, so unchanged sources load faster.
 */
import { enableCompileCache } from 'node:module';
import { setFlagsFromString } from 'node:v8';

// A run's time is spread over thousands of functions, so V8's best compiler costs more than it saves.
setFlagsFromString('--no-turbofan');
enableCompileCache();
const { runCli } = await import('./run-cli.ts');

// Exit quietly when a reader such as `head` closes stdout.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code === 'EPIPE') process.exit();
  throw error;
});
process.exitCode = await runCli(process.argv.slice(2));
