import type { ErrorCode } from '../base/errors.ts';
import { EXIT } from '../base/exit.ts';
import { CommandError } from '../client/access.ts';
import { printFailure } from '../terminal/output.ts';
import type { Account } from '../transfer/account.ts';
import { runTransfer } from '../transfer/failure.ts';

/** Ends a command of backup or restore. */
export class BackupError extends CommandError {}

export const damaged = (file: string, cause: string): BackupError =>
  new BackupError('BACKUP_DAMAGED', `${file} ${cause}`);

export const removed = (path: string): BackupError =>
  new BackupError('BACKUP_NOT_FOUND', `${path} was removed while it was being read`);

/** For `catch`: returns a failure with one of these codes, and throws anything else again. */
export const expecting =
  (...codes: ErrorCode[]) =>
  (error: unknown): BackupError => {
    if (error instanceof BackupError && codes.includes(error.code)) return error;
    throw error;
  };

/** For `catch`: returns the failure of a file that is damaged, in cold storage or gone. */
export const unreadable = expecting('BACKUP_DAMAGED', 'BACKUP_COLD', 'BACKUP_NOT_FOUND');

/** Runs a command, and prints its failure. */
export const runAction = (action: (account: Account) => Promise<void>): Promise<void> =>
  runTransfer(async (account) => {
    try {
      await action(account).finally(() => account.progress.erase());
      return Number(process.exitCode ?? EXIT.OK);
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      return printFailure(error);
    }
  });
