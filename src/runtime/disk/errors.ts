/**
 * Puts the system's own error back into a disk failure.
 *
 * The machines see most errors as EIO (codes.ts). That is enough to stop safely, but an operator
 * needs to know which error it was, on which file, and what to do.
 */
import { resolve } from 'node:path';
import { getSystemErrorMessage } from 'node:util';
import { type Failure, failure } from '../../base/errors.ts';
import type { DiskOperation } from '../../core/disk.ts';
import { diskCodeOf } from './codes.ts';

const ADVICE: Readonly<Record<string, string>> = {
  EIO: 'test or replace the disk',
  ENOSPC: 'free some space on that file system',
  EDQUOT: "raise this user's disk quota",
  EMFILE: 'raise the limit on open files (ulimit -n)',
  ENFILE: "raise the system's limit on open files (fs.file-max)",
  EFBIG: 'raise the limit on file size (ulimit -f)',
  ENOMEM: 'give the node more memory',
  // The directory was writable at start.
  EROFS: 'check the kernel log, because a file system turns read-only after disk errors',
};

const DISK_CODE = /^(EIO|ENOSPC|ENOENT) /;

interface FileError {
  readonly error: NodeJS.ErrnoException;
  readonly path: string;
}

export class DiskErrors {
  readonly #directory: string;
  /** The last error behind each code that the machines saw. */
  readonly #lastByCode = new Map<string, FileError>();
  #last: FileError | null = null;

  constructor(directory: string) {
    this.#directory = directory;
  }

  record(operation: DiskOperation, error: NodeJS.ErrnoException): void {
    this.#last = { error, path: resolve(this.#directory, fileOf(operation)) };
    this.#lastByCode.set(diskCodeOf(error.code), this.#last);
  }

  /** Any other failure than DISK_FAILED is returned as it is. */
  explain(failed: Failure): Failure {
    const seen = DISK_CODE.exec(failed.detail)?.[1];
    const found = seen === undefined ? this.#last : (this.#lastByCode.get(seen) ?? null);
    if (failed.code !== 'DISK_FAILED' || found === null) return failed;
    const { code = 'EIO', errno, message } = found.error;
    const words = errno === undefined ? message : getSystemErrorMessage(errno);
    const detail = `${failed.detail.replace(DISK_CODE, `${code} `)} (${found.path}: ${words})`;
    if (code === 'EACCES' || code === 'EPERM') return failure('DATA_DIR_UNWRITABLE', detail);
    return failure('DISK_FAILED', code in ADVICE ? `${detail}; ${ADVICE[code]}` : detail);
  }
}

function fileOf(operation: DiskOperation): string {
  if (operation.kind === 'rename') return operation.source;
  return 'file' in operation ? operation.file : '.';
}
