/** Runs the simulator's command line in this process. */
import { parseRequest } from '../arguments.ts';
import { runCommand } from '../commands.ts';

/** Returns its exit code, what it printed, and its result as `--json` shows it. */
export async function runSim(...args: readonly string[]) {
  const lines: string[] = [];
  const { exitCode, json } = await runCommand(parseRequest(args), (line) => lines.push(line));
  return { exitCode, lines, text: lines.join('\n'), json: JSON.parse(JSON.stringify(json)) };
}
