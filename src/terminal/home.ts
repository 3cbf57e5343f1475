import { homedir } from 'node:os';

/** A user with neither HOME nor a passwd entry gets the root folder, as from a container runtime. */
export function homeFolder(): string {
  try {
    return homedir();
  } catch {
    return '/';
  }
}
