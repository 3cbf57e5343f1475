/**
 * Prints replies in the chosen format, in command order, and records the first failure.
 *
 *   form     stdout                              stderr
 *   text     one line per command or item        remedies
 *   raw      values without separators           errors and remedies
 *   jsonl    one object per line
 *   json     one object; an array for a script
 */
import type { Writable } from 'node:stream';
import { EXIT, type ExitStatus } from '../../base/exit.ts';
import { printableJson } from '../../terminal/quoting.ts';
import type { KeySink } from './interpreter.ts';
import {
  errorLine,
  errorsOf,
  exitOf,
  isError,
  pipedBytes,
  remedyOf,
  replyObject,
  shownLines,
} from './render.ts';
import { EMPTY_TEXT, type Label, type Reply } from './reply.ts';

export type Form = 'text' | 'raw' | 'json' | 'jsonl';

export interface PrinterOptions {
  readonly form: Form;
  readonly stdout: Writable & { readonly isTTY?: boolean };
  readonly stderr: Writable;
  /** A single command from the shell: a missing key is a failure, and errors go to stderr. */
  readonly isOneShot: boolean;
}

export class Printer {
  /** The exit status of the first command that failed. */
  exit: ExitStatus = EXIT.OK;
  /** Prints the keys of KEYS as they come. Null for JSON, which has one object per command. */
  readonly sink: KeySink | null;
  readonly #options: PrinterOptions;
  /** The JSON form is an array. */
  #isList: boolean;
  #objectCount = 0;
  #keyCount = 0;

  constructor(options: PrinterOptions) {
    this.#options = options;
    this.#isList = !options.isOneShot;
    this.sink = this.#isJson ? null : (keys) => this.#printKeys(keys);
  }

  get stdout(): PrinterOptions['stdout'] {
    return this.#options.stdout;
  }

  /** For a single command that has many replies. `end` must follow. */
  beginList(): void {
    this.#isList = true;
  }

  print(label: Label, reply: Reply | null): void {
    if (reply === null) return;
    if (this.exit === EXIT.OK) this.exit = exitOf(reply, this.#options.isOneShot);
    if (this.#isJson) this.#printObject(replyObject(label, reply));
    else this.#printText(reply);
    this.#keyCount = 0;
  }

  /** Prints the interpreter's last reply, and closes the JSON array of a script. */
  end(reply: Reply | null): void {
    this.print({ name: '', key: null }, reply);
    const { form, stdout } = this.#options;
    if (form === 'json' && this.#isList) stdout.write(this.#objectCount === 0 ? '[]\n' : '\n]\n');
  }

  note(line: string): void {
    this.#options.stderr.write(`note: ${line}\n`);
  }

  get #isJson(): boolean {
    return this.#options.form === 'json' || this.#options.form === 'jsonl';
  }

  #printKeys(keys: readonly Uint8Array[]): boolean {
    this.#keyCount += keys.length;
    this.#write({ kind: 'keys', keys, cursor: null });
    return true;
  }

  #printText(reply: Reply): void {
    const { form, stdout, stderr, isOneShot } = this.#options;
    const isOnStderr = form === 'raw' || (isOneShot && isError(reply));
    if (!isOnStderr || !isError(reply)) this.#write(reply);
    if (isOnStderr) for (const error of errorsOf(reply)) stderr.write(`${errorLine(error)}\n`);
    const isEmptyListing = reply.kind === 'keys' && reply.cursor === null && this.#keyCount === 0;
    if (isEmptyListing && form === 'text' && stdout.isTTY) stdout.write(`${EMPTY_TEXT}\n`);
    const remedy = remedyOf(reply);
    if (remedy !== null) stderr.write(`  ${remedy}\n`);
  }

  #write(reply: Reply): void {
    const { form, stdout } = this.#options;
    if (form === 'raw' && reply.kind !== 'help') stdout.write(pipedBytes(reply, 'raw'));
    else if (!stdout.isTTY) stdout.write(pipedBytes(reply, 'text'));
    else stdout.write([...shownLines(reply), ''].join('\n'));
  }

  #printObject(object: object): void {
    const { form, stdout } = this.#options;
    if (form === 'jsonl') stdout.write(`${printableJson(object)}\n`);
    else if (!this.#isList) stdout.write(`${printableJson(object, 2)}\n`);
    else stdout.write(`${this.#objectCount === 0 ? '[' : ','}\n${printableJson(object)}`);
    this.#objectCount++;
  }
}
