/**
 * The daemon's log: one line per event on stdout.
 *
 * 1. Writing never blocks. Lines go through a bounded buffer that a pool thread empties. Lines that
 *    do not fit are dropped and counted.
 * 2. `event` is a stable id for programs, `msg` is for people, and `component` names the source.
 * 3. The cluster's id is on every line once it is known.
 * 4. Close the log and wait before exiting. A line may still be in the thread pool: a direct write
 *    would overtake it, and the exit would lose it.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import pino, { type Logger } from 'pino';
import pretty from 'pino-pretty';
import { escapeControls } from '../../terminal/quoting.ts';
import { FORMAT_OPTIONS, type LogFormat, type LogSource } from './formats.ts';
import { type LogLevel, RecentLines } from './recent-lines.ts';

/** Characters that may wait for stdout. */
const BUFFER_LENGTH_MAX = 1024 * 1024;
const STDOUT = 1;
/** The longest time that a blocked stdout may delay the exit. */
const CLOSE_WITHIN_MS = 2000;
/** Fields that the pretty format hides. */
const QUIET_FIELDS = 'service,version,cluster,component,event';

export type Component = 'node' | 'disk' | 'net' | 'http';

export interface LogLine {
  readonly component: Component;
  /** Stable: dotted, lower case. */
  readonly event: string;
  readonly [field: string]: unknown;
}

export interface LogOptions extends Omit<LogSource, 'cluster'> {
  readonly format: LogFormat;
  readonly debug: boolean;
}

export class DaemonLog {
  readonly #logger: Logger;
  readonly #source: LogSource;
  /** Resolves when all lines are written (rule 4). Later lines are dropped. */
  readonly close: () => Promise<void>;
  readonly debug = this.#writerOf('debug');
  readonly info = this.#writerOf('info');
  readonly warn = this.#writerOf('warn');
  readonly error = this.#writerOf('error');
  readonly fatal = this.#writerOf('fatal');
  readonly recent = new RecentLines();
  linesDropped = 0;

  private constructor(logger: Logger, source: LogSource, close: () => Promise<void>) {
    this.#logger = logger;
    this.#source = source;
    this.close = close;
  }

  static open(options: LogOptions): DaemonLog {
    const stdout = pino.destination({ dest: STDOUT, sync: false, maxLength: BUFFER_LENGTH_MAX });
    const isPretty = options.format === 'pretty';
    const colorize = process.stdout.isTTY && !('NO_COLOR' in process.env);
    const destination = isPretty
      ? pretty({ destination: stdout, colorize, singleLine: true, ignore: QUIET_FIELDS })
      : stdout;
    let isOpen = true;
    const lines = { write: (line: string) => isOpen && destination.write(line) };
    const log = DaemonLog.to(lines, options, async () => {
      if (!isOpen) return;
      isOpen = false;
      const closed = once(stdout, 'close').catch(() => {});
      destination.end();
      // Not AbortSignal.timeout: its timer lets the process exit while this still waits.
      const timer = new AbortController();
      await Promise.race([closed, sleep(CLOSE_WITHIN_MS, null, { signal: timer.signal })]);
      timer.abort();
      // Otherwise pino would retry at exit for as long as stdout is blocked.
      stdout.destroy();
    });
    // On a full disk or a closed terminal, the line stays buffered and is retried with the next.
    stdout.on('error', ({ code }: NodeJS.ErrnoException) => {
      // After a broken pipe, pino disables the stream, and it never emits 'close'.
      if (code === 'EPIPE') isOpen = false;
    });
    stdout.on('drop', () => {
      log.linesDropped++;
    });
    return log;
  }

  /** A log to anything that takes lines. */
  static to(
    destination: { write(line: string): unknown },
    { format, debug, service, version, node }: LogOptions,
    close: () => Promise<void> = async () => {},
  ): DaemonLog {
    const source: LogSource = { service, version, node, cluster: null };
    const options = {
      ...FORMAT_OPTIONS[format](source),
      level: debug ? 'debug' : 'info',
      mixin: () => (source.cluster === null ? {} : { cluster: source.cluster }),
    };
    // Exposes only `write`: on a fatal line pino would flush ahead of lines in flight (rule 4).
    const lines = { write: (line: string) => void destination.write(line) };
    return new DaemonLog(pino(options, lines), source, close);
  }

  /** Logs nothing. For tests and embedded nodes. */
  static silent(): DaemonLog {
    const nowhere = { write: () => {} };
    const options: LogOptions = { format: 'json', debug: false, service: '', version: '', node: 0 };
    return DaemonLog.to(nowhere, options);
  }

  /** Logs a warning that has no event of its own. */
  warnOfNode(text: string): void {
    this.warn({ component: 'node', event: 'node.warning' }, text);
  }

  /** Logs that a file could not be read or written, and that the node goes on. */
  warnOfFile(err: unknown, text: string): void {
    this.warn({ component: 'disk', event: 'node.warning', err }, text);
  }

  joinCluster(cluster: string): void {
    this.#source.cluster = cluster;
  }

  #writerOf(level: LogLevel) {
    return (line: LogLine, message: string): void => {
      if (!this.#logger.isLevelEnabled(level)) return;
      this.recent.add(level, line, message);
      // It may quote a user, as a script's line does, and a terminal may show it.
      this.#logger[level](line, escapeControls(message));
    };
  }
}
