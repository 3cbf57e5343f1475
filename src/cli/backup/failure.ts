import type { ErrorCode, Failure } from '../../base/errors.ts';
import { AccessError } from '../../client/access.ts';
import { exitOnClosedStdout, printFailure } from '../output.ts';
import { Progress } from './progress.ts';

/** Ends a command of backup or restore. */
export class BackupError extends Error implements Failure {
  readonly code: ErrorCode;
  readonly detail: string;

  constructor(code: ErrorCode, detail: string) {
    super(`${code} ${detail}`);
    this.code = code;
    this.detail = detail;
  }
}

export const damaged = (file: string, cause: string): BackupError =>
  new BackupError('BACKUP_DAMAGED', `${file} ${cause}`);

export const isFailure = (error: unknown): error is BackupError | AccessError =>
  error instanceof BackupError || error instanceof AccessError;

/** For `catch`: returns a failure with one of these codes, and throws anything else again. */
export const expecting =
  (...codes: ErrorCode[]) =>
  (error: unknown): BackupError => {
    if (error instanceof BackupError && codes.includes(error.code)) return error;
    throw error;
  };

/** Runs a command, and prints its failure. */
export async function runAction(action: (progress: Progress) => Promise<void>): Promise<void> {
  exitOnClosedStdout(1);
  const progress = new Progress();
  try {
    await action(progress);
    progress.erase();
  } catch (error) {
    progress.erase();
    if (!isFailure(error)) throw error;
    process.exitCode = printFailure(error);
  }
}
