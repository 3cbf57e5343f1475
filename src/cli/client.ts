/**
 * `kv client HOST:PORT[,…] [COMMAND …]`
 *
 * Runs the given command. Without one, it prompts on a terminal and otherwise reads a script.
 */
import { isatty } from 'node:tty';
import type { Command } from 'commander';
import { EXIT, type ExitStatus } from '../base/errors.ts';
import { type Address, addressText } from '../client/address.ts';
import { allEndpointsOf } from '../client/endpoints.ts';
import {
  addresses,
  databaseNumber,
  OUTPUT_FORMS,
  type OutputForm,
  outputOption,
  timeoutOption,
} from './arguments.ts';
import { openClient } from './client/connect.ts';
import { malformed, parseShellWords } from './client/grammar.ts';
import { historyFile } from './client/history.ts';
import { Interpreter } from './client/interpreter.ts';
import { type Form, Printer } from './client/printer.ts';
import { runRepl } from './client/repl.ts';
import { runScript } from './client/script.ts';
import type { Shell } from './client/shell.ts';
import { valueSource } from './client/value-files.ts';
import { exitOnClosedStdout } from './output.ts';

/** Longer than a node's request timeout, so that the node's own error arrives first. */
const TIMEOUT_MS = 15_000;

/** If stdout closes early, the script is incomplete. */
const ENDED_BY_SIGPIPE = 128 + 13;

interface ClientFlags {
  readonly db?: number;
  readonly timeout: number;
  readonly output?: OutputForm | 'text';
  readonly files?: boolean;
}

export function register(program: Command): void {
  program
    .command('client')
    .description('talk to a cluster: a prompt, one command, or a script on standard input')
    .argument('<addresses>', 'HOST:PORT, or several with commas to try in turn', addresses)
    .argument('[command...]', 'one command to run, as in: kv client 127.0.0.1:7001 GET key')
    .option('--db <number>', 'the database, 0 to 15 (default: 0)', databaseNumber)
    .addOption(timeoutOption(TIMEOUT_MS))
    .addOption(outputOption('text').choices(['text', ...OUTPUT_FORMS]))
    .option('--files', 'a value @name of PUT or SET is always a file, also in a script')
    .option('--no-files', 'the values @name and - are always text')
    .addHelpText(
      'after',
      '\nPut -- before arguments that begin with a dash. Type HELP at the prompt for the commands.',
    )
    .action(async (to: readonly Address[], words: readonly string[], flags: ClientFlags) => {
      exitOnClosedStdout(ENDED_BY_SIGPIPE);
      process.exitCode = await talk(to, words, flags);
    });
}

async function talk(
  to: readonly Address[],
  words: readonly string[],
  { db, timeout: timeoutMs, output = 'text', files }: ClientFlags,
): Promise<ExitStatus> {
  const { stdout, stderr } = process;
  const isOneShot = words.length > 0;
  const input = isOneShot ? 'command' : isatty(0) && stdout.isTTY ? 'prompt' : 'script';
  const form: Form = output === 'table' ? 'text' : output;
  // A lone name may stand for the cluster. In a list, a slow lookup must not delay the first node.
  const client = openClient(to.length === 1 ? await allEndpointsOf(to) : to, timeoutMs);
  const printer = new Printer({ form, stdout, stderr, isOneShot });
  const note = (line: string) => printer.note(line);
  const shell: Shell = {
    interpreter: new Interpreter(client, db),
    printer,
    source: valueSource({ input, hasFiles: files ?? null, note }),
  };
  if (input === 'command') await runOne(words, shell);
  else if (input === 'script') await runScript(process.stdin, shell);
  else {
    const about = { historyFile: historyFile(), address: addressText(to[0]!) };
    await runRepl({ input: process.stdin, output: stdout, ...about }, shell);
  }
  await client.close();
  return input === 'prompt' ? EXIT.OK : shell.printer.exit;
}

async function runOne(words: readonly string[], shell: Shell): Promise<void> {
  const { interpreter, printer, source } = shell;
  let parsed = parseShellWords(words, source);
  if (parsed.action.kind === 'multi' || parsed.action.kind === 'watch') {
    const advice = 'type them at the prompt, or pipe them to standard input';
    parsed = malformed(`${parsed.name} needs further commands on the same client; ${advice}`);
  }
  if (parsed.action.kind === 'select') {
    parsed = malformed('SELECT ends with its client; pass --db with each command');
  }
  printer.print(parsed, await interpreter.run(parsed, printer.sink));
}
