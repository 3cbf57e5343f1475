import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { attempt } from '../base/attempt.ts';

/** A user with neither HOME nor a passwd entry gets the root folder, as from a container runtime. */
export const homeFolder = (): string => attempt(homedir) ?? '/';

/** The folder for what `kv` keeps between its runs. XDG says to ignore a relative path. */
export function stateFolder(environment: NodeJS.ProcessEnv = process.env): string {
  const { XDG_STATE_HOME = '' } = environment;
  const base = isAbsolute(XDG_STATE_HOME) ? XDG_STATE_HOME : join(homeFolder(), '.local', 'state');
  return join(base, 'apex-kv');
}
