/**
 * All commands of `kv`. Each is a file in this folder, or `command.ts` in a folder of its own.
 *
 * Only the requested command is loaded, so that a health check does not pay for loading a whole
 * node. Help and usage errors load all commands.
 */

import { type CommandFile, newProgram, runProgram } from './program.ts';

const COMMANDS: ReadonlyMap<string, () => Promise<CommandFile>> = new Map([
  ['serve', () => import('./serve.ts')],
  ['client', () => import('./client.ts')],
  ['watch', () => import('./watch.ts')],
  ['bench', () => import('./bench.ts')],
  ['range', () => import('./range.ts')],
  ['index', () => import('./indexes.ts')],
  ['config', () => import('./config.ts')],
  ['import', () => import('./import.ts')],
  ['backup', () => import('./backup.ts')],
  ['restore', () => import('./restore.ts')],
  ['recover', () => import('./recover.ts')],
  ['inspect', () => import('./inspect/command.ts')],
  ['export', () => import('./export.ts')],
  ['tls', () => import('./tls.ts')],
  ['user', () => import('./user.ts')],
  ['audit', () => import('./audit.ts')],
  ['member', () => import('./member.ts')],
  ['group', () => import('./group.ts')],
  ['status', () => import('./status.ts')],
  ['memory', () => import('./memory.ts')],
  ['doctor', () => import('./doctor.ts')],
  ['lock', () => import('./lock.ts')],
  ['healthcheck', () => import('./healthcheck.ts')],
  ['sim', () => import('./sim.ts')],
  ['test', () => import('./test.ts')],
  ['test-server', () => import('./test-server.ts')],
  ['completion', () => import('./completion.ts')],
  ['man', () => import('./man.ts')],
]);
/** These describe the other commands. */
const NEED_ALL: readonly string[] = ['completion', 'man'];

export async function run(args: readonly string[]): Promise<number | null> {
  const names = [...COMMANDS.keys()];
  const asked = names.filter((name) => name === args[0] && !NEED_ALL.includes(name));
  const needed = asked.length > 0 ? asked : names;
  const files = await Promise.all(needed.map((name) => COMMANDS.get(name)!()));
  return runProgram(newProgram(files), args);
}
