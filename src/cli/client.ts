/**
 * `kv client [HOST:PORT,…] [COMMAND …]`
 *
 * Runs the given command. Without one, it prompts on a terminal and otherwise reads a script.
 */

import { isatty } from 'node:tty';
import { type Command, Option } from 'commander';
import type { ApexError } from '../../clients/js/apex_kv.mjs';
import { EXIT } from '../base/exit.ts';
import { AccessError, isDenial } from '../client/access.ts';
import { type Address, addressText, parseAddresses } from '../client/address.ts';
import { routesOf } from '../client/endpoints.ts';
import { exitOnClosedStdout, type OutputForm } from '../terminal/output.ts';
import { ClusterConnector } from './client/connect.ts';
import { withTextValues } from './client/dashed-values.ts';
import { malformed, parseShellWords } from './client/grammar.ts';
import { historyFile } from './client/history.ts';
import { Interpreter } from './client/interpreter.ts';
import { isEndless, listenUntilSignal, type Shell } from './client/listen.ts';
import { type Form, Printer } from './client/printer.ts';
import { runRepl } from './client/repl.ts';
import { runScript } from './client/script.ts';
import { valueSource } from './client/value-files.ts';
import { type AccessFlags, accessOf, TARGET_FLAGS, withAccess } from './options/access-flags.ts';
import {
  addresses,
  databaseNumber,
  OUTPUT_FORMS,
  outputOption,
  timeoutOption,
} from './options/arguments.ts';

/** Longer than a node's usual request timeout, so that the node's own error arrives first. */
const TIMEOUT_MS = 15_000;

/** If stdout closes early, the script is incomplete. */
const ENDED_BY_SIGPIPE = 128 + 13;

/** Commander would take the lowest score for an option. No argument of a process has a zero byte. */
const LOWEST_SCORE = /^\0?(-inf(?:inity)?)$/i;

interface ClientFlags extends AccessFlags {
  readonly nodes?: readonly Address[];
  readonly db?: number;
  readonly timeout: number;
  readonly output?: OutputForm | 'text';
  readonly files?: boolean;
}

export function register(program: Command): void {
  // Otherwise the program would take its own flags, such as --version, out of the values.
  const command = program
    .enablePositionalOptions()
    .command('client')
    .argument('[addresses]', 'HOST:PORT, or several with commas to try in turn (env: APEX_NODES)')
    .argument('[command...]', 'one command to run, as in: kv client 127.0.0.1:7001 GET key')
    .addOption(
      new Option(TARGET_FLAGS, "the cluster's nodes, instead of the addresses argument").argParser(
        addresses,
      ),
    )
    .option('--db <number>', 'the database, 0 to 15 (default: 0)', databaseNumber)
    .addOption(timeoutOption(TIMEOUT_MS))
    .addOption(outputOption('text').choices(['text', ...OUTPUT_FORMS]))
    .option('--files', 'read a value @name of PUT or SET from that file, and - from standard input')
    .option(
      '--no-files',
      'take the values @name and - as text without a note, and read no script from a file',
    );
  const parseOptions = command.parseOptions.bind(command);
  command.parseOptions = (args) => {
    const marked = args.map((arg) => arg.replace(LOWEST_SCORE, '\0$1'));
    const plain = withTextValues(marked, command.options);
    return typeof plain === 'string' ? command.error(`error: ${plain}.`) : parseOptions(plain);
  };
  withAccess(command)
    .addHelpText(
      'after',
      '\nPut -- before a command whose values may begin with a dash. Type HELP at the prompt for the commands.',
    )
    .action(async (first: string | undefined, rest: readonly string[], flags: ClientFlags) => {
      const { to, words } = splitArguments(first, rest, flags);
      if (typeof to === 'string') return command.error(`error: ${to}.`);
      exitOnClosedStdout(ENDED_BY_SIGPIPE);
      const plain = words.map((word) => word.replace(LOWEST_SCORE, '$1'));
      process.exitCode = await talk(to, plain, flags);
    });
}

/** A command's name has only letters and `_`, and no address has only those. */
function splitArguments(first: string | undefined, rest: readonly string[], flags: ClientFlags) {
  const { APEX_NODES = '' } = process.env;
  const named = flags.nodes ?? (APEX_NODES === '' ? null : parseAddresses(APEX_NODES));
  if (first !== undefined && (named === null || !/^[a-z_]+$/i.test(first))) {
    return { to: parseAddresses(first), words: rest };
  }
  const to = typeof named === 'string' ? `in APEX_NODES, ${named}` : named;
  const words = first === undefined ? rest : [first, ...rest];
  return { to: to ?? 'name the cluster as HOST:PORT, or in APEX_NODES', words };
}

async function talk(
  to: readonly Address[],
  words: readonly string[],
  flags: ClientFlags,
): Promise<number> {
  const { db, output = 'text', files } = flags;
  const { stdout, stderr } = process;
  const isOneShot = words.length > 0;
  const input = isOneShot ? 'command' : isatty(0) && stdout.isTTY ? 'prompt' : 'script';
  const form: Form = output === 'table' ? 'text' : output;
  const access = await accessOf(flags);
  const routes = await routesOf(to, access);
  const connector = new ClusterConnector(routes.addresses, flags.timeout, routes.access);
  const printer = new Printer({ form, stdout, stderr, isOneShot });
  const note = (line: string) => printer.note(line);
  const shell: Shell = {
    interpreter: new Interpreter(connector, db),
    printer,
    source: valueSource({ input, hasFiles: files ?? null, note }),
  };
  try {
    if (input === 'command') return (await runOne(words, shell)) ?? printer.exit;
    if (input === 'script') return (await runScript(process.stdin, shell)) ?? printer.exit;
    if (access.tls !== null || access.login !== null)
      await connector.client.ping().catch(throwDenial);
    const about = { historyFile: historyFile(), address: addressText(to[0]!) };
    await runRepl({ input: process.stdin, output: stdout, ...about }, shell);
    return EXIT.OK;
  } finally {
    await connector.client.close();
  }
}

/** A wrong password or certificate ends the prompt before it opens. A node that is down does not. */
function throwDenial({ code, detail }: ApexError): void {
  if (isDenial(code)) throw new AccessError(code, detail);
}

/** Returns the exit status, if a signal has ended a subscription or a wait. */
async function runOne(words: readonly string[], shell: Shell): Promise<number | null> {
  const { interpreter, printer, source } = shell;
  let parsed = parseShellWords(words, source);
  if (parsed.action.kind === 'subscribe') {
    printer.beginList();
    const status = await listenUntilSignal(parsed, shell);
    printer.end(null);
    return status;
  }
  if (isEndless(parsed)) return await listenUntilSignal(parsed, shell);
  if (parsed.action.kind === 'multi' || parsed.action.kind === 'watch') {
    const advice = 'type them at the prompt, or pipe them to standard input';
    parsed = malformed(`${parsed.name} needs further commands on the same client; ${advice}`);
  }
  if (parsed.action.kind === 'select') {
    parsed = malformed('SELECT ends with its client; pass --db with each command');
  }
  if (parsed.action.kind === 'auth') {
    parsed = malformed('AUTH ends with its client; pass --user and --password-file');
  }
  printer.print(parsed, await interpreter.run(parsed, printer.sink));
  return null;
}
