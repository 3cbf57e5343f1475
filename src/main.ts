/**
 * The entry point: `kv COMMAND …`. Each command is a file in cli/.
 *
 * Only the requested command is loaded, so that a health check does not pay for loading a whole
 * node. Help and usage errors load all commands.
 */

import { withCommand } from './cli/command-aliases.ts';
import { type CommandFile, newProgram, runProgram } from './cli/program.ts';
import { keepDebuggerClosed } from './cli/serve/signals.ts';

keepDebuggerClosed();

const COMMANDS: ReadonlyMap<string, () => Promise<CommandFile>> = new Map([
  ['serve', () => import('./cli/serve.ts')],
  ['client', () => import('./cli/client.ts')],
  ['watch', () => import('./cli/watch.ts')],
  ['bench', () => import('./cli/bench.ts')],
  ['range', () => import('./cli/range.ts')],
  ['index', () => import('./cli/indexes.ts')],
  ['config', () => import('./cli/config.ts')],
  ['import', () => import('./cli/import.ts')],
  ['backup', () => import('./cli/backup.ts')],
  ['restore', () => import('./cli/restore.ts')],
  ['recover', () => import('./cli/recover.ts')],
  ['export', () => import('./cli/export.ts')],
  ['tls', () => import('./cli/tls.ts')],
  ['user', () => import('./cli/user.ts')],
  ['member', () => import('./cli/member.ts')],
  ['group', () => import('./cli/group.ts')],
  ['status', () => import('./cli/status.ts')],
  ['doctor', () => import('./cli/doctor.ts')],
  ['lock', () => import('./cli/lock.ts')],
  ['healthcheck', () => import('./cli/healthcheck.ts')],
  ['sim', () => import('./cli/sim.ts')],
  ['test', () => import('./cli/test.ts')],
  ['completion', () => import('./cli/completion.ts')],
  ['man', () => import('./cli/man.ts')],
]);
/** These describe the other commands. */
const NEED_ALL: readonly string[] = ['completion', 'man'];

const names = [...COMMANDS.keys()];
const args = withCommand(process.argv.slice(2), names);
const asked = names.filter((name) => name === args[0] && !NEED_ALL.includes(name));
const needed = asked.length > 0 ? asked : names;
const files = await Promise.all(needed.map((name) => COMMANDS.get(name)!()));
const exit = await runProgram(newProgram(files), args);
if (exit !== null) process.exitCode = exit;
