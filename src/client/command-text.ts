/** What the prompt and the dashboard's console must know about a line before it is parsed. */

const SECRET = /^\s*["']?(?:AUTH|HELLO|MIGRATE|ACL["']?\s+["']?SETUSER)\b["']?(?=\s*\S)/i;
const SECRET_SETTING =
  /^\s*["']?(?:CONFIG|SETTINGS)["']?\s+["']?SET\b["']?(?=.*(?:requirepass|masterauth))/i;

/** If the line may hold a password: its command's name, which is safe to show. Otherwise null. */
export const secretCommandOf = (line: string): string | null =>
  (SECRET.exec(line) ?? SECRET_SETTING.exec(line))?.[0] ?? null;

const FLUSH = /^\s*["']?(FLUSHALL|FLUSHDB)\b/i;

/** The command's name if the line empties a database, otherwise null. */
export const flushOf = (line: string) =>
  (FLUSH.exec(line)?.[1]?.toUpperCase() ?? null) as 'FLUSHALL' | 'FLUSHDB' | null;

/** It is matched against bytes too, so a byte-order mark has two forms. */
const SCRIPT_START =
  /^(?:\ufeff|\xef\xbb\xbf)?[ \t]*(?:EVAL|EVAL_RO|SCRIPT[ \t]+LOAD|FUNCTION[ \t]+LOAD(?:[ \t]+REPLACE)?)[ \t]+["'`]/i;

/** Where a quoted script's opening quote is, or -1. */
export const scriptStartOf = (text: string): number =>
  (SCRIPT_START.exec(text)?.[0].length ?? 0) - 1;

/** The position of the closing `quote` from `from` on, or -1. Backticks have no escapes. */
export function closingOf(text: string, quote: string, from = 0): number {
  for (let at = from; at < text.length; at++) {
    if (text[at] === quote) return at;
    const isEscape =
      text[at] === '\\' && (quote === '"' || (quote === "'" && text[at + 1] === "'"));
    if (isEscape) at++;
  }
  return -1;
}

/** The quote of a script that goes on in the next line, or null. */
export function openQuoteOf(text: string): string | null {
  const at = scriptStartOf(text);
  return at >= 0 && closingOf(text, text[at]!, at + 1) < 0 ? text[at]! : null;
}

/** Cuts text at the line ends that are not inside a script. The last part has no line end. */
export function splitCommands(text: string): string[] {
  const commands: string[] = [];
  let quote: string | null = null;
  for (const line of text.split(/\r?\n/)) {
    if (quote === null) {
      commands.push(line);
      quote = openQuoteOf(line);
    } else {
      commands[commands.length - 1] += `\n${line}`;
      if (closingOf(line, quote) >= 0) quote = null;
    }
  }
  return commands;
}
