/**
 * The prompt's history, newest first, in the user's state folder.
 *
 * Only its owner can read the file, because it contains values. Lines that begin with a space or
 * may hold a password are not saved. Read and write errors are ignored: the history is only a convenience.
 */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { secretCommandOf } from '../../client/command-text.ts';
import { stateFolder } from '../../terminal/home.ts';

export const HISTORY_LINES_MAX = 1000;
const OWNER_ONLY = 0o600;

export const historyFile = (environment: NodeJS.ProcessEnv = process.env): string =>
  join(stateFolder(environment), 'history');

export function loadHistory(file: string): string[] {
  const text = attempt(() => readFileSync(file, 'utf8')) ?? '';
  return text.split('\n').filter(isKept).slice(0, HISTORY_LINES_MAX);
}

export function saveHistory(file: string, lines: readonly string[]): void {
  try {
    mkdirSync(dirname(file), { recursive: true });
    const kept = lines.filter(isKept).slice(0, HISTORY_LINES_MAX);
    writeFileSync(file, kept.map((line) => `${line}\n`).join(''), { mode: OWNER_ONLY });
  } catch {
    // The client works without a history.
  }
}

export const isKept = (line: string): boolean =>
  line.trim() !== '' && !line.startsWith(' ') && secretCommandOf(line) === null;
