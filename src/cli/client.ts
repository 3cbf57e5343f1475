/**
 * `kv client HOST:PORT[,…] [COMMAND …]`
 *
 * Runs the given command. Without one, it prompts on a terminal and otherwise reads a script.
 */
import { isatty } from 'node:tty';
import type { Command } from 'commander';
import type { ApexError } from '../../clients/js/apex_kv.mjs';
import { EXIT, errorRow, isErrorCode } from '../base/errors.ts';
import { type Access, AccessError } from '../client/access.ts';
import { type Address, addressText } from '../client/address.ts';
import { allEndpointsOf } from '../client/endpoints.ts';
import { type AccessFlags, accessOf, withAccess } from './access-flags.ts';
import {
  addresses,
  databaseNumber,
  OUTPUT_FORMS,
  type OutputForm,
  outputOption,
  timeoutOption,
} from './arguments.ts';
import { ClusterLink } from './client/connect.ts';
import { malformed, parseShellWords } from './client/grammar.ts';
import { historyFile } from './client/history.ts';
import { Interpreter } from './client/interpreter.ts';
import { listenUntilSignal } from './client/listen.ts';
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

interface ClientFlags extends AccessFlags {
  readonly db?: number;
  readonly timeout: number;
  readonly output?: OutputForm | 'text';
  readonly files?: boolean;
}

export function register(program: Command): void {
  const command = program
    .command('client')
    .description('talk to a cluster: a prompt, one command, or a script on standard input')
    .argument('<addresses>', 'HOST:PORT, or several with commas to try in turn', addresses)
    .argument('[command...]', 'one command to run, as in: kv client 127.0.0.1:7001 GET key')
    .option('--db <number>', 'the database, 0 to 15 (default: 0)', databaseNumber)
    .addOption(timeoutOption(TIMEOUT_MS))
    .addOption(outputOption('text').choices(['text', ...OUTPUT_FORMS]))
    .option('--files', 'a value @name of PUT, SET or EVAL is always a file, also in a script')
    .option('--no-files', 'the values @name and - are always text');
  withAccess(command)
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
  flags: ClientFlags,
): Promise<number> {
  const { db, output = 'text', files } = flags;
  const { stdout, stderr } = process;
  const isOneShot = words.length > 0;
  const input = isOneShot ? 'command' : isatty(0) && stdout.isTTY ? 'prompt' : 'script';
  const form: Form = output === 'table' ? 'text' : output;
  const access = await accessOf(flags);
  const link = await linkTo(to, flags.timeout, access);
  const printer = new Printer({ form, stdout, stderr, isOneShot });
  const note = (line: string) => printer.note(line);
  const shell: Shell = {
    interpreter: new Interpreter(link, db),
    printer,
    source: valueSource({ input, hasFiles: files ?? null, note }),
  };
  try {
    if (input === 'command') return (await runOne(words, shell)) ?? printer.exit;
    if (input === 'script') return (await runScript(process.stdin, shell)) ?? printer.exit;
    if (access.tls !== null || access.login !== null) await link.client.ping().catch(throwDenial);
    const about = { historyFile: historyFile(), address: addressText(to[0]!) };
    await runRepl({ input: process.stdin, output: stdout, ...about }, shell);
    return EXIT.OK;
  } finally {
    await link.client.close();
  }
}

/** A lone name may stand for the cluster. In a list, a slow lookup must not delay the first node. */
async function linkTo(to: readonly Address[], timeoutMs: number, { tls, login }: Access) {
  if (to.length > 1) return new ClusterLink(to, timeoutMs, { tls, login });
  const named = tls && { ...tls, serverName: tls.serverName ?? to[0]!.host };
  return new ClusterLink(await allEndpointsOf(to), timeoutMs, { tls: named, login });
}

/** A wrong password or certificate ends the prompt before it opens. A node that is down does not. */
function throwDenial({ code, detail }: ApexError): void {
  if (isErrorCode(code) && errorRow(code).exit === EXIT.NOT_AUTHORISED) {
    throw new AccessError(code, detail);
  }
}

/** Returns the exit status, if a signal has ended a subscription. */
async function runOne(words: readonly string[], shell: Shell): Promise<number | null> {
  const { interpreter, printer, source } = shell;
  let parsed = parseShellWords(words, source);
  if (parsed.action.kind === 'subscribe') {
    printer.beginList();
    const status = await listenUntilSignal(parsed, shell);
    printer.end(null);
    return status;
  }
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
