/** The JSON of /api/v1/console, shared with the dashboard. */

export interface CommandHelp {
  readonly name: string;
  readonly words: string;
  readonly does: string;
  readonly group: string;
}

export interface ConsoleHelp {
  readonly commands: readonly CommandHelp[];
  /** The words that can replace `typed`, the end of the given line. */
  readonly completions: readonly string[];
  readonly typed: string;
}

export interface ConsoleOutput {
  /** What a terminal would show, without the last line end. */
  readonly text: string;
  readonly isError: boolean;
  readonly remedy: string | null;
  readonly prompt: string;
}

export interface ConsoleReply extends ConsoleOutput {
  /** Pass it with the next line, to continue a MULTI or WATCH. */
  readonly session: string;
}
