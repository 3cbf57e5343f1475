/**
 * Joins lines at the prompt: an unquoted value that opens a JSON object or array continues until
 * its brackets close, and a Lua script until its quote closes.
 *
 * The text decides, not the terminal's paste marks. Not every terminal sends them, and a paste of
 * several commands must remain several commands.
 */

import { VALUE_BYTES_MAX } from '../../core/types.ts';
import { isJson } from '../../terminal/json-outline.ts';
import type { ByteString } from '../../terminal/quoting.ts';
import type { ValueSource } from './arguments.ts';
import { commandNamed } from './commands/table.ts';
import { malformed, type Parsed, parseLine } from './grammar.ts';
import { ScriptLines } from './script-lines.ts';

/** With a shell's quote in front it is not JSON, but its first line alone is not meant either. */
const JSON_START =
  /^'?(?:\[\s*)*(?:\{\s*(?:"|$)|\[\s*(?:"|$|(?:-?\d[\d.eE+-]*|true|false|null)\s*(?:,|$)))/;
const ADVICE = 'nothing was sent. Write other text in quotes, with \\n for a line end';

export class Multiline {
  readonly script: ScriptLines;
  /** The first line up to its value. */
  #command: ByteString = '';
  #value: ByteString = '';
  #depth = 0;

  constructor(source: ValueSource) {
    this.script = new ScriptLines(source);
  }

  get isOpen(): boolean {
    return this.#depth > 0 || this.script.isOpen;
  }

  /** The prompt for a further line. */
  get prompt(): string {
    return this.script.isOpen ? 'lua> ' : 'json> ';
  }

  /** The command that `line` completes; null: it needs more lines. */
  add(line: ByteString): Parsed | null {
    if (this.#depth <= 0) return this.#begin(line);
    if (this.#value.length <= VALUE_BYTES_MAX) this.#value += `\n${line}`;
    this.#depth += depthOf(line);
    if (this.isOpen) return null;
    if (this.#value.length > VALUE_BYTES_MAX) {
      return malformed(`the value has over ${VALUE_BYTES_MAX} bytes; nothing was sent`);
    }
    if (isJson(this.#value)) return parseLine(this.#command + this.#value);
    return malformed(`a value of several lines must be valid JSON; ${ADVICE}`);
  }

  /** Drops the open value, and returns the error to show. */
  cancel(): Parsed {
    if (this.script.isOpen) return this.script.cancel();
    this.#depth = 0;
    return malformed(`the JSON value was not closed; ${ADVICE}`);
  }

  #begin(line: ByteString): Parsed | null {
    const parsed = this.script.add(line);
    if (parsed === null) return null;
    const { name, action } = parsed;
    if (action.kind !== 'steps' || commandNamed(name)?.trait !== 'json') return parsed;
    const value = Buffer.from((action.request as { value: Uint8Array }).value).toString('latin1');
    const isQuoted = !line.endsWith(value);
    if (isQuoted || !JSON_START.test(value)) return parsed;
    this.#command = line.slice(0, -value.length);
    this.#value = value;
    this.#depth = depthOf(value);
    return this.isOpen ? null : parsed;
  }
}

/** Opening minus closing brackets, outside of strings. A JSON string never spans lines. */
function depthOf(line: ByteString): number {
  const bare = line.replaceAll(/\\./g, '').replaceAll(/"[^"]*"/g, '');
  return bare.split(/[{[]/).length - bare.split(/[}\]]/).length;
}
