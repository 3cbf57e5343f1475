/**
 * The blocking reads of value files, for plain and native nodes alike. They go through the page cache,
 * whose read-ahead serves a queue. It keeps the most recently read files open.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import type { ValuesPort } from '../../ports/values.ts';
import { DESCRIPTORS } from '../descriptors.ts';

/** These errors say nothing about the file, so they must not get it condemned. */
const OF_THE_PROCESS = new Set(['EMFILE', 'ENFILE', 'ENOMEM', 'EACCES', 'EPERM']);

export class ValueReads implements ValuesPort {
  readonly #directory: string;
  /** Descriptors by name, the least recently opened first. */
  readonly #handles = new Map<string, number>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  readNow(file: string, offset: number, into: Uint8Array): boolean {
    try {
      const fd = this.#handles.get(file) ?? this.#open(file);
      for (let found = 0; found < into.length;) {
        const count = fs.readSync(fd, into, found, into.length - found, offset + found);
        if (count === 0) return false;
        found += count;
      }
      return true;
    } catch (error) {
      if (OF_THE_PROCESS.has((error as NodeJS.ErrnoException).code ?? '')) throw error;
      return false;
    }
  }

  close(file: string): void {
    const fd = this.#handles.get(file);
    this.#handles.delete(file);
    if (fd !== undefined) fs.closeSync(fd);
  }

  closeAll(): void {
    for (const file of [...this.#handles.keys()]) this.close(file);
  }

  #open(file: string): number {
    if (this.#handles.size >= DESCRIPTORS.valueFiles)
      this.close(this.#handles.keys().next().value!);
    const path = join(this.#directory, file);
    const fd = attempt(() => fs.openSync(path, 'r')) ?? this.#openAlone(path);
    this.#handles.set(file, fd);
    return fd;
  }

  /** Something else may have taken more than its share of the descriptors. */
  #openAlone(path: string): number {
    this.closeAll();
    return fs.openSync(path, 'r');
  }
}
