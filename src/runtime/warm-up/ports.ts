/** The disk and the reader of a scratch node. They answer like the real ones, and keep no data. */
import type { DiskCode, DiskCompletion, DiskFile, DiskOperation } from '../../core/disk.ts';
import type { DiskPort } from '../../ports/disk.ts';
import type { ReaderPort } from '../../ports/reader.ts';

const NO_BYTES = new Uint8Array(0);
const NO_FILES: readonly DiskFile[] = [];
const FREE_BYTES = 2 ** 40;

/**
 * An empty directory that forgets what is written to it. A read of that never ends. Only the log's
 * copying of old entries reads them, and no request waits for it.
 */
export class ScratchDisk implements DiskPort {
  readonly #deliver: (completion: DiskCompletion) => void;
  #hasFiles = false;

  constructor(deliver: (completion: DiskCompletion) => void) {
    this.#deliver = deliver;
  }

  submit(ticket: number, { kind }: DiskOperation): void {
    if (kind === 'read' && this.#hasFiles) return;
    if (kind === 'create') this.#hasFiles = true;
    const code: DiskCode = kind === 'read' ? 'ENOENT' : 'OK';
    this.#deliver({ ticket, code, bytes: NO_BYTES, files: NO_FILES });
  }

  freeBytes(): number {
    return FREE_BYTES;
  }
}

/** A reader that returns every connection at its first request, as the real one does at a write. */
export class ScratchReader implements ReaderPort {
  lend(): void {}
  revoke(): void {}
  closeGate(): void {}
  publish(): void {}
  withdraw(): void {}
  setMandate(): void {}
  noteFoundKeys(): void {}

  takeConfirmed(): null {
    return null;
  }

  takeCounts(): null {
    return null;
  }

  takeFoundKeys(): null {
    return null;
  }
}
