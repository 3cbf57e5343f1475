import type { ExitStatus } from '../../base/errors.ts';

/** Ends a transfer of keys. The message names the cause and what to do. */
export class TransferFailure extends Error {
  readonly exit: ExitStatus;

  constructor(exit: ExitStatus, message: string) {
    super(message);
    this.exit = exit;
  }
}
