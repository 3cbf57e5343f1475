/** Runs the simulator's command line and returns the exit code. */
import { EXIT } from './answer.ts';
import { HelpShown, parseRequest, type Request, UsageError } from './arguments.ts';
import { runCommand } from './commands.ts';
import { runHistoryCheck } from './history.ts';

const print = (line: string): void => console.log(line);

export async function runCli(args: readonly string[]): Promise<number> {
  if (args.some((arg) => arg === '--history' || arg.startsWith('--history='))) {
    return runHistoryCheck(args, { out: print, error: console.error });
  }
  const request = requestOf(args);
  if (typeof request === 'number') return request;
  try {
    const { exitCode, json } = await runCommand(request, print);
    if (request.isJson) print(JSON.stringify(json));
    return exitCode;
  } catch (error) {
    return printUsageError(error);
  }
}

/** Prints a usage error. Rethrows any other error. */
function printUsageError(error: unknown): number {
  if (!(error instanceof UsageError)) throw error;
  console.error(error.message);
  return EXIT.usage;
}

/** Returns the request, or the exit code after help or a usage error. */
function requestOf(args: readonly string[]): Request | number {
  try {
    return parseRequest(args);
  } catch (error) {
    if (error instanceof HelpShown) {
      print(error.message);
      return EXIT.pass;
    }
    return printUsageError(error);
  }
}
