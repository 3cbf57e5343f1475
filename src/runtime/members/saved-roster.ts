/**
 * `members.json`: the roster of the last run. A restarted node applies its log only once it has
 * found a leader, so it cannot take the addresses from there.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readRevised } from '../../core/roster/codec.ts';
import type { SavedRoster } from '../../node/config.ts';
import type { DaemonLog } from '../log/log.ts';

export const ROSTER_FILE = 'members.json';

const isPair = (pair: unknown): boolean =>
  Array.isArray(pair) && typeof pair[0] === 'number' && typeof pair[1] === 'string';

/** A node can do without the file: peers that know its address send it the members. */
export function loadRoster(directory: string, log: DaemonLog): SavedRoster | null {
  const path = join(directory, ROSTER_FILE);
  try {
    const { record, overruled } = JSON.parse(readFileSync(path, 'utf8'));
    if (readRevised(record) !== null && overruled.every(isPair)) return { record, overruled };
    throw new Error('it has no list of members');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    log.warnOfFile(error, `ignored ${path}; using --peers until a member calls`);
    return null;
  }
}
