/** Output helpers: tables, colours, errors and closed pipes. */
import { once } from 'node:events';
import { errorRow, type Failure } from '../base/errors.ts';
import type { ExitStatus } from '../base/exit.ts';
import { withTarget } from './advice.ts';
import { escapeControls, printableJson } from './quoting.ts';

export type OutputForm = 'table' | 'json' | 'jsonl' | 'raw';

export interface Column {
  readonly title: string;
  readonly isNumber: boolean;
  /** Good cells are green, others red. Null: no colours. */
  readonly isGood: ((cell: string) => boolean) | null;
}

export const column = (title: string, isNumber = false): Column => ({
  title,
  isNumber,
  isGood: null,
});

/** The same things as rows for a table or the raw form, and as objects for JSON. */
export interface Listing {
  readonly columns: readonly Column[];
  readonly rows: readonly (readonly string[])[];
  readonly items: readonly object[];
  /** What the form `json` prints in place of the items. */
  readonly whole?: object;
}

/** A person gets a table, and a program the raw form. */
export const formOf = (asked: OutputForm | undefined): OutputForm =>
  asked ?? (process.stdout.isTTY ? 'table' : 'raw');

/** The raw form is tab-separated, without a header. */
export function textIn(
  form: OutputForm,
  listing: Listing,
  stream: Stream = process.stdout,
): string {
  const { columns, rows, items, whole = items } = listing;
  if (form === 'json') return `${printableJson(whole, 2)}\n`;
  if (form === 'jsonl') return items.map((item) => `${printableJson(item)}\n`).join('');
  const safe = rows.map((row) => row.map((cell) => escapeControls(cell)));
  if (form === 'table') return tableText(columns, safe, stream);
  return safe.map((row) => `${row.join('\t')}\n`).join('');
}

interface Stream {
  readonly isTTY?: boolean;
}

/** Aligned columns under a header, without trailing blanks. */
export function tableText(
  columns: readonly Column[],
  rows: readonly (readonly string[])[],
  stream: Stream,
): string {
  const header = columns.map(({ title }) => title);
  const widths = columns.map((_, at) =>
    Math.max(...[header, ...rows].map((row) => (row[at] ?? '').length)),
  );
  const lineOf = (row: readonly string[], isHeader: boolean): string => {
    const cells = columns.map((column, at) => {
      const cell = row[at] ?? '';
      const text = column.isNumber ? cell.padStart(widths[at]!) : cell.padEnd(widths[at]!);
      if (column.isGood === null || isHeader) return text;
      return coloured(text, column.isGood(cell), stream);
    });
    return `${cells.join('  ').trimEnd()}\n`;
  };
  return lineOf(header, true) + rows.map((row) => lineOf(row, false)).join('');
}

const GREEN = 32;
const RED = 31;

/** Green or red, if `stream` is a terminal and https://no-color.org is not invoked. */
export function coloured(
  text: string,
  isGood: boolean,
  stream: Stream,
  environment: NodeJS.ProcessEnv = process.env,
): string {
  const { NO_COLOR = '' } = environment;
  const useColour = stream.isTTY === true && NO_COLOR === '';
  return useColour ? `\x1b[${isGood ? GREEN : RED}m${text}\x1b[0m` : text;
}

/** Prints an error with its remedy, and returns its exit status. */
export function printFailure(failure: Failure & { readonly remedy?: string }): ExitStatus {
  const { code, detail, remedy = errorRow(code).remedy } = failure;
  const { exit } = errorRow(code);
  // The remedy of BAD_FLAG is about `kv serve`.
  const advice = code === 'BAD_FLAG' ? '' : `  ${remedy}\n`;
  process.stderr.write(withTarget(`${code} ${escapeControls(detail)}\n${advice}`));
  return exit;
}

/** Resolves when stdout takes more. */
export async function writeStdout(output: string | Uint8Array): Promise<void> {
  if (!process.stdout.write(output)) await once(process.stdout, 'drain');
}

let statusOnClosedStdout = 0;

function onStdoutError(error: NodeJS.ErrnoException): void {
  if (error.code === 'EPIPE') process.exit(statusOnClosedStdout);
  throw error;
}

/**
 * Exits quietly when a reader such as `head` closes stdout. Pass a status if work is left.
 * A later call replaces an earlier one.
 */
export function exitOnClosedStdout(status = 0): void {
  statusOnClosedStdout = status;
  process.stdout.off('error', onStdoutError).on('error', onStdoutError);
}

/** A line on stderr. */
export const note = (text: string): void => void process.stderr.write(`${escapeControls(text)}\n`);
