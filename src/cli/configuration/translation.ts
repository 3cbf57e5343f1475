/**
 * The file for `kv serve` that is made of another product's configuration.
 *
 * 1. Every line of the source is carried over, or has a note. A note never repeats a secret.
 * 2. The parser of its flag checks each value that is carried over.
 * 3. Where the source keeps strangers out in a way that a file cannot say, the result names a
 *    password file or a certificate. No node starts until the operator has provided it.
 */
import type { Option } from 'commander';
import { type Entry, loadYaml } from './entries.ts';
import { readValue } from './file.ts';
import { type Advice, adviceOn, type Product } from './foreign-names.ts';

/** One option of the source. */
export interface Directive {
  readonly line: number;
  readonly name: string;
  readonly value: string;
}

interface Note extends Advice {
  readonly about: Directive;
}

export const SECRETS_FOLDER = '/etc/apex-kv';
const PACKAGE_FOLDER = /^\/var\/lib\/(redis|valkey|etcd)(\/|$)/;

/** An option that is unknown here may be a rule of security. */
const UNKNOWN: Advice = {
  text: 'This option is unknown here. Look for its purpose in `kv serve --help`.',
  needsAction: true,
};

export class Translation {
  readonly #product: Product;
  readonly #directives: readonly Directive[];
  readonly #options: readonly Option[];
  readonly #values = new Map<string, Entry['value']>();
  readonly #carried = new Set<Directive>();
  readonly #notes: Note[] = [];
  /** Sentences about the whole source, for the head of the file. */
  readonly remarks: string[] = [];

  constructor(product: Product, directives: readonly Directive[], options: readonly Option[]) {
    this.#product = product;
    this.#directives = directives;
    this.#options = options;
  }

  /** Returns the directive in force, which is the last one with any of these names. */
  find(...names: string[]): Directive | null {
    return this.#directives.findLast(({ name }) => names.includes(name)) ?? null;
  }

  has(key: string): boolean {
    return this.#values.has(key);
  }

  /** A key with the value null is left for the operator to fill in. */
  set(key: string, value: Entry['value']): void {
    this.#values.set(key, value);
  }

  /** Sets `key` if the source has the directive and our flag takes the value. */
  carry(from: Directive | null, key: string, value: Entry['value'] = null): void {
    if (from === null) return;
    const read = readValue(this.#options.find((it) => it.name() === key)!, value ?? from.value);
    if (typeof read === 'string') this.warn(from, `The value does not fit ${key}. ${read}`);
    else {
      this.set(key, value ?? from.value);
      this.#carried.add(from);
    }
  }

  carryDirectory(from: Directive | null): void {
    if (from === null || !PACKAGE_FOLDER.test(from.value)) this.carry(from, 'wal-dir');
    else
      this.note(
        from,
        `Purging the package of ${this.#product} may delete this folder. Set wal-dir to another, such as /var/lib/apex-kv. Without it, the data is in the working directory.`,
      );
  }

  /** Records that other keys already say what the directive says. */
  cover(directive: Directive | null): void {
    if (directive !== null) this.#carried.add(directive);
  }

  note(about: Directive | null, text: string): void {
    if (about !== null) this.#notes.push({ about, text, needsAction: false });
  }

  /** Adds a note that the operator must act on. */
  warn(about: Directive | null, text: string): void {
    if (about !== null) this.#notes.push({ about, text, needsAction: true });
  }

  /** Rule 3: only `admin` can use the new cluster at first. */
  close(because: Directive | null, why = adviceOn(this.#product, because?.name ?? '')?.text): void {
    if (because === null) return;
    const path = `${SECRETS_FOLDER}/admin.password`;
    this.set('admin-password-file', path);
    this.warn(because, `${why} Write a password for admin into ${path}.`);
  }

  /** Returns the file, and those of its notes that the operator must act on. */
  finish(): { readonly text: string; readonly warnings: readonly Note[] } {
    const notes = this.#directives.flatMap((directive) => this.#notesOn(directive));
    const warnings = notes.filter(({ needsAction }) => needsAction);
    const head = `This file for \`kv serve --config\` was translated from a configuration of ${this.#product}.`;
    const parts = [
      comment([head, ...this.remarks].join(' ')),
      loadYaml().stringify(this.#values, { schema: 'failsafe', customTags: ['null'], nullStr: '' }),
      ...section('ACT ON THESE LINES before you start a node:', warnings),
      ...section(
        'These lines were left out or changed:',
        notes.filter((it) => !it.needsAction),
      ),
    ];
    return { text: parts.join('\n'), warnings };
  }

  #notesOn(about: Directive): Note[] {
    const notes = this.#notes.filter((note) => note.about === about);
    if (notes.length > 0 || this.#carried.has(about)) return notes;
    const last = this.find(about.name)!;
    if (this.#carried.has(last)) {
      return [{ about, text: `Line ${last.line} replaces it.`, needsAction: false }];
    }
    return [{ about, ...(adviceOn(this.#product, about.name) ?? UNKNOWN) }];
  }
}

/** Lines with the same advice share one paragraph. */
function section(title: string, notes: readonly Note[]): string[] {
  const paragraphs = [...Map.groupBy(notes, ({ text }) => text)].map(
    ([text, same]) =>
      comment(text) +
      same.map(({ about }) => comment(`  line ${about.line}: ${about.name}`)).join(''),
  );
  return notes.length === 0 ? [] : [comment(title), ...paragraphs];
}

const comment = (text: string): string => text.replace(/(.{1,98}|\S+)(?:\s+|$)/g, '# $1\n');
