/**
 * `outage.json`: whether the node said LOADING in its last run. node/routing/outage.ts explains why a
 * restarted node needs that. A cluster that has never said LOADING has no such file.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { IDENTITY_FILE } from '../../core/identity/state.ts';
import type { NodeConfig } from '../../node/config.ts';
import { saysLoadingWith } from '../../node/routing/outage.ts';
import type { DaemonLog } from '../log/log.ts';
import type { NodeFacts } from '../node-facts.ts';
import { saveJson } from './saved-file.ts';

export const OUTAGE_FILE = 'outage.json';

export class SavedOutage {
  /** A node with an empty directory follows its flags. */
  readonly saysLoadingAtStart: boolean;
  readonly #directory: string;
  readonly #log: DaemonLog;
  #saved: boolean;
  #saving: Promise<void> = Promise.resolve();

  constructor(directory: string, log: DaemonLog, { settings }: NodeConfig) {
    this.#directory = directory;
    this.#log = log;
    const stored = attempt(() => JSON.parse(readFileSync(join(directory, OUTAGE_FILE), 'utf8')));
    this.#saved = stored?.saysLoading === true;
    const isNew = !existsSync(join(directory, IDENTITY_FILE));
    this.saysLoadingAtStart = isNew ? saysLoadingWith(settings.named) : this.#saved;
  }

  /** Call it after a turn with housekeeping. */
  look({ connections, userWatch }: NodeFacts<'connections' | 'userWatch'>): void {
    const { saysLoading } = connections.outage;
    if (saysLoading === this.#saved || !userWatch.isCaughtUp) return;
    this.#saved = saysLoading;
    this.#saving = this.#saving
      .then(() => saveJson(this.#directory, OUTAGE_FILE, { saysLoading }))
      .catch((error) => {
        this.#log.warnOfFile(
          error,
          `could not save ${OUTAGE_FILE}; the next start may use the old outage-reply`,
        );
      });
  }

  close(): Promise<void> {
    return this.#saving;
  }
}
