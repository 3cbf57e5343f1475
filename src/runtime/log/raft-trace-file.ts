/**
 * Writes a node's Raft trace to a file (docs/internals/formats/raft-trace.md).
 *
 * 1. The node never waits: lines go to a bounded queue, with one write in flight.
 * 2. A gap in the trace would look like a Raft violation. So a full queue or a failed write ends
 *    the trace, after a complete line if the disk allows. The node logs that and continues.
 * 3. A restarted node appends to the same file, starting with InitState.
 */
import { type FileHandle, open } from 'node:fs/promises';
import { type Failure, failure } from '../../base/errors.ts';
import { type TraceEvent, traceLine } from '../../node/raft-trace/event.ts';
import type { DaemonLog } from './log.ts';

/** Characters that may wait for the disk. */
const QUEUE_LENGTH_MAX = 8 * 1024 * 1024;

export interface RaftTraceFileOptions {
  readonly path: string;
  readonly log: DaemonLog;
}

/** As much of a file as the trace needs. */
export interface TraceSink {
  appendFile(text: string): Promise<void>;
  close(): Promise<void>;
}

export class RaftTraceFile {
  readonly #sink: TraceSink;
  readonly #options: RaftTraceFileOptions;
  #waiting: string[] = [];
  #waitingLength = 0;
  #writing: Promise<void> | null = null;
  #isEnded = false;
  #lastTs = 0;

  constructor(sink: TraceSink, options: RaftTraceFileOptions) {
    this.#sink = sink;
    this.#options = options;
  }

  static async open(options: RaftTraceFileOptions): Promise<RaftTraceFile | Failure> {
    let file: FileHandle;
    try {
      file = await open(options.path, 'a', 0o600);
      // An earlier version let everybody read the file. Only its owner can change that.
      if ((await file.stat()).isFile()) await file.chmod(0o600).catch(() => {});
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      return failure('BAD_FLAG', `--raft-trace: cannot write ${options.path}: ${code}`);
    }
    return new RaftTraceFile(file, options);
  }

  /** Wall-clock time, in microseconds, that never goes back: it orders the files of several nodes. */
  take(event: TraceEvent): void {
    if (this.#isEnded) return;
    const now = Math.floor((performance.timeOrigin + performance.now()) * 1000);
    this.#lastTs = Math.max(this.#lastTs, now);
    const line = traceLine(this.#lastTs, event);
    if (this.#waitingLength + line.length > QUEUE_LENGTH_MAX) {
      this.#end('the disk does not keep up');
      return;
    }
    this.#waiting.push(line);
    this.#waitingLength += line.length;
    this.#writing ??= this.#write();
  }

  /** Resolves when all queued lines are written or discarded. */
  async close(): Promise<void> {
    this.#isEnded = true;
    while (this.#writing !== null) await this.#writing;
    await this.#sink.close();
  }

  /** Never rejects. */
  async #write(): Promise<void> {
    // Batches the rest of this turn's events into the same write.
    await new Promise((resolve) => setImmediate(resolve));
    const text = this.#waiting.join('');
    this.#waiting = [];
    try {
      await this.#sink.appendFile(text);
    } catch (error) {
      this.#waiting = [];
      this.#end((error as NodeJS.ErrnoException).code ?? String(error));
    }
    this.#waitingLength = this.#waiting.reduce((sum, { length }) => sum + length, 0);
    this.#writing = this.#waiting.length > 0 ? this.#write() : null;
  }

  #end(reason: string): void {
    this.#isEnded = true;
    const { path, log } = this.#options;
    const line = { component: 'node', event: 'raft-trace.ended', path, reason } as const;
    log.error(line, `the Raft trace ends here: ${reason}; the node goes on without it`);
  }
}
