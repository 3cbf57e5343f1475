/**
 * All commands of `kv`. Each is a file in this folder, or `command.ts` in a folder of its own.
 *
 * Only the requested command is loaded, so that a health check does not pay for loading a whole
 * node. Help and usage errors load all commands.
 */

import { type CommandFile, newProgram, runProgram } from './program.ts';

type Row = readonly [name: string, load: () => Promise<CommandFile>];

const COMMANDS: readonly Row[] = [
  ['serve', () => import('./serve.ts')],
  ['client', () => import('./client.ts')],
  ['watch', () => import('./watch.ts')],
  ['bench', () => import('./bench.ts')],
  ['range', () => import('./range.ts')],
  ['index', () => import('./indexes.ts')],
  ['config', () => import('./config.ts')],
  ['import', () => import('./import.ts')],
  ['standby', () => import('./standby/command.ts')],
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
  ['kubernetes', () => import('./kubernetes/command.ts')],
  ['sim', () => import('./sim.ts')],
  ['test', () => import('./test.ts')],
];
/** These describe the other commands. */
const NEED_ALL: readonly Row[] = [
  ['completion', () => import('./completion.ts')],
  ['man', () => import('./man.ts')],
];

/** `further` has the commands of folders that build on this one. */
export async function runCommand(args: readonly string[], further: readonly Row[]) {
  const rows = [...COMMANDS, ...further];
  const asked = rows.filter(([name]) => name === args[0]);
  const needed = asked.length > 0 ? asked : [...rows, ...NEED_ALL];
  const files = await Promise.all(needed.map(([, load]) => load()));
  return runProgram(newProgram(files), args);
}
