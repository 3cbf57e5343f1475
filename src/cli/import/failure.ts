import type { ExitStatus } from '../../base/errors.ts';

/** Ends an import. The message names the cause and what to do. */
export class ImportFailure extends Error {
  readonly exit: ExitStatus;

  constructor(exit: ExitStatus, message: string) {
    super(message);
    this.exit = exit;
  }
}
