/**
 * Prints answers in the chosen format, in command order, and records the first failure.
 *
 *   form     stdout                              stderr
 *   text     one line per command                remedies
 *   raw      values without separators           errors and remedies
 *   jsonl    one object per line
 *   json     one object; an array for a script
 */
import type { Writable } from 'node:stream';
import { EXIT, type ExitStatus } from '../../base/errors.ts';
import type { Answer } from '../../client/answer.ts';
import { refused } from '../../client/answer.ts';
import type { Parsed } from './grammar.ts';
import { answerLine, answerObject, exitOf, rawAnswer, refusalLine, remedyOf } from './render.ts';

export type Form = 'text' | 'raw' | 'json' | 'jsonl';

export interface PrinterOptions {
  readonly form: Form;
  readonly stdout: Writable & { readonly isTTY?: boolean };
  readonly stderr: Writable;
  /** A single command from the shell: a missing key is a failure, and errors go to stderr. */
  readonly isOneShot: boolean;
}

type Request = Extract<Parsed, { kind: 'request' }>;
type Mistake = Extract<Parsed, { kind: 'mistake' }>;

export class Printer {
  /** The exit status of the first command that failed. */
  exit: ExitStatus = EXIT.OK;
  readonly #options: PrinterOptions;
  #objectCount = 0;

  constructor(options: PrinterOptions) {
    this.#options = options;
  }

  answer({ name, request }: Request, answer: Answer): void {
    this.#fail(exitOf(answer, this.#options.isOneShot));
    switch (this.#options.form) {
      case 'text':
        this.#text(answer);
        return;
      case 'raw':
        this.#options.stdout.write(rawAnswer(answer));
        if (answer.kind === 'refused') this.#printError(`${refusalLine(answer)}`);
        this.#remedy(answer);
        return;
      case 'json':
      case 'jsonl':
        this.#object(answerObject(name, request, answer));
        return;
    }
  }

  /** An invalid command is a usage error, even if its code normally has another exit status. */
  mistake({ code, message }: Mistake): void {
    this.#fail(EXIT.USAGE);
    const { form, isOneShot } = this.#options;
    if (form === 'json' || form === 'jsonl') this.#object({ error: { code, message } });
    else if (isOneShot || form === 'raw') this.#printError(refusalLine({ code, message }));
    else this.#write(`${refusalLine(refused(code, message))}\n`);
  }

  help(text: string): void {
    this.#write(`${text}\n`);
  }

  /** Closes the JSON array of a script. */
  end(): void {
    const { form, isOneShot } = this.#options;
    if (form === 'json' && !isOneShot) this.#write(this.#objectCount === 0 ? '[]\n' : '\n]\n');
  }

  #text(answer: Answer): void {
    const { stdout, isOneShot } = this.#options;
    if (answer.kind === 'refused' && isOneShot) this.#printError(refusalLine(answer));
    else stdout.write(answerLine(answer, stdout.isTTY === true));
    this.#remedy(answer);
  }

  #object(object: object): void {
    const { form, isOneShot } = this.#options;
    if (form === 'jsonl') this.#write(`${JSON.stringify(object)}\n`);
    else if (isOneShot) this.#write(`${JSON.stringify(object, null, 2)}\n`);
    else this.#write(`${this.#objectCount === 0 ? '[' : ','}\n${JSON.stringify(object)}`);
    this.#objectCount++;
  }

  #remedy(answer: Answer): void {
    const remedy = remedyOf(answer);
    if (remedy !== null) this.#printError(`  ${remedy}`);
  }

  #fail(exit: ExitStatus): void {
    if (this.exit === EXIT.OK) this.exit = exit;
  }

  #write(text: string): void {
    this.#options.stdout.write(text);
  }

  #printError(line: string): void {
    this.#options.stderr.write(`${line}\n`);
  }
}
