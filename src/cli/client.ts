/**
 * `kv client HOST:PORT[,…] [COMMAND …]`
 *
 * Runs the given command. Without one, it prompts on a terminal and otherwise reads a script.
 */
import type { Command } from 'commander';
import { EXIT, type ExitStatus } from '../base/errors.ts';
import type { Address } from '../client/address.ts';
import { Client } from '../client/client.ts';
import {
  addresses,
  OUTPUT_FORMS,
  type OutputForm,
  outputOption,
  timeoutOption,
} from './arguments.ts';
import { parseShellWords } from './client/grammar.ts';
import { historyFile } from './client/history.ts';
import { type Form, Printer } from './client/printer.ts';
import { runRepl } from './client/repl.ts';
import { runScript } from './client/script.ts';
import { exitOnClosedStdout } from './output.ts';

/** Longer than a node's request timeout, so that the node's own error arrives first. */
const TIMEOUT_MS = 15_000;

/** If stdout closes early, the script is incomplete. */
const ENDED_BY_SIGPIPE = 128 + 13;

interface ClientFlags {
  readonly timeout: number;
  readonly output?: OutputForm | 'text';
}

export function register(program: Command): void {
  program
    .command('client')
    .description('talk to a cluster: a prompt, one command, or a script on standard input')
    .argument('<addresses>', 'HOST:PORT, or several with commas to try in turn', addresses)
    .argument('[command...]', 'one command to run, as in: kv client 127.0.0.1:7001 GET key')
    .addOption(timeoutOption(TIMEOUT_MS))
    .addOption(outputOption('text').choices(['text', ...OUTPUT_FORMS]))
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
  { timeout: timeoutMs, output = 'text' }: ClientFlags,
): Promise<ExitStatus> {
  const client = new Client({ addresses: to, timeoutMs });
  const { stdin, stdout, stderr } = process;
  const form: Form = output === 'table' ? 'text' : output;
  const isOneShot = words.length > 0;
  const printer = new Printer({ form, stdout, stderr, isOneShot });
  if (isOneShot) await runOne(words, client, printer);
  else if (stdin.isTTY && stdout.isTTY) {
    const terminal = { input: stdin, output: stdout, historyFile: historyFile() };
    await runRepl(terminal, client, printer);
  } else await runScript(stdin, client, printer);
  client.close();
  return stdin.isTTY && stdout.isTTY && !isOneShot ? EXIT.OK : printer.exit;
}

async function runOne(words: readonly string[], client: Client, printer: Printer): Promise<void> {
  const parsed = parseShellWords(words);
  switch (parsed.kind) {
    case 'request':
      printer.answer(parsed, await client.call(parsed.request));
      return;
    case 'mistake':
      printer.mistake(parsed);
      return;
    case 'help':
      printer.help(parsed.text);
      return;
    default:
      return;
  }
}
