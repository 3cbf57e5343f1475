/**
 * Remembers which checks of the list `full` have passed, so that the list goes on after an
 * interruption, and repeats only what failed.
 *
 * 1. A pass counts only for the sources on which it was seen, unless the user asks to keep it.
 * 2. The file has a line for each pass, and only grows until the whole list has passed. So a run
 *    on other sources loses nothing, and a line that a kill has cut is ignored.
 */
import { spawnSync } from 'node:child_process';
import { createHash, randomUUID } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';

import type { Outcome } from './stage.ts';

export interface Pass {
  readonly name: string;
  /** The commit, and a hash of the changes that were not committed. */
  readonly sources: string;
  readonly passed: number;
  readonly seconds: number;
}

const NAME_LENGTH = 10;

export class Progress {
  readonly #file: string;
  readonly #sourcesNow: () => string;
  readonly sources: string;

  constructor(file: string, sourcesNow: () => string = currentSources) {
    this.#file = file;
    this.#sourcesNow = sourcesNow;
    this.sources = sourcesNow();
  }

  /** The latest pass of each check that has not failed since. */
  passes(): Pass[] {
    const lines = existsSync(this.#file) ? readFileSync(this.#file, 'utf8').split('\n') : [];
    const records = lines.filter((line) => line.endsWith('}')).map((it): Pass => JSON.parse(it));
    const latest = new Map(records.map((record) => [record.name, record]));
    return [...latest.values()].filter(({ passed }) => passed > 0);
  }

  /** A failure is recorded as a pass of no test. A check that was skipped or cut is not recorded. */
  record({ stage, passed, failed, seconds, isCut }: Outcome): void {
    if (stage.skipped !== undefined || (isCut && failed === 0)) return;
    // After an edit during the run, nobody knows which sources the check has seen.
    const sources = this.#sourcesNow() === this.sources ? this.sources : 'edited during a run';
    const record: Pass = { name: stage.name, sources, passed: failed > 0 ? 0 : passed, seconds };
    mkdirSync(dirname(this.#file), { recursive: true });
    appendFileSync(this.#file, `\n${JSON.stringify(record)}`);
  }

  forget(): void {
    rmSync(this.#file, { force: true });
  }
}

/** Outside a clone the sources have no name, so no two runs get the same. */
function currentSources(): string {
  const git = (args: readonly string[], input = '') =>
    spawnSync('git', args, { input, encoding: 'utf8', maxBuffer: Infinity }).stdout ?? '';
  const commit = git(['rev-parse', '--verify', '--quiet', 'HEAD']).slice(0, NAME_LENGTH);
  if (commit === '') return randomUUID();
  const added = git(['ls-files', '--others', '--exclude-standard']);
  const changes =
    git(['diff', '--binary', 'HEAD']) + added + git(['hash-object', '--stdin-paths'], added);
  if (changes === '') return commit;
  return `${commit}+${createHash('sha256').update(changes).digest('hex').slice(0, NAME_LENGTH)}`;
}
