/**
 * The file for `kv serve` that is made of another product's configuration.
 *
 * 1. Every line of the source is carried over, or has a note. A note never repeats a secret.
 * 2. The parser of its flag checks each value that is carried over.
 * 3. Where the source keeps strangers out in a way that a file cannot say, the result names a
 *    password file or a certificate. No node starts until the operator has provided it.
 * 4. Where the source's addresses are unknown, or no single one fits, the result has a narrower one or none.
 */
import type { Option } from 'commander';
import { isLoopback } from '../../client/address.ts';
import { type Entry, loadYaml } from './entries.ts';
import { readValue } from './file.ts';
import { type Advice, adviceOn, type Product } from './foreign-names.ts';

/** One option of the source. */
export interface Directive {
  /** The file that has it. */
  readonly path: string;
  readonly line: number;
  readonly name: string;
  readonly value: string;
}

export interface Source {
  /** The file that the operator has named. */
  readonly path: string;
  readonly directives: readonly Directive[];
}

export interface Translated {
  readonly text: string;
  /** The notes that the operator must act on. */
  readonly warnings: readonly Note[];
  /** Sentences on the result's security that belong to no line of the source. */
  readonly cautions: readonly string[];
}

interface Note extends Advice {
  readonly about: Directive;
}

export const LOOPBACK = '127.0.0.1';
export const SECRETS_FOLDER = '/etc/apex-kv';
const PACKAGE_FOLDER = /^\/var\/lib\/(redis|valkey|etcd)(\/|$)/;

/** An option that is unknown here may be a rule of security. */
const UNKNOWN: Advice = {
  text: 'This option is unknown here. Look for its purpose in `kv serve --help`.',
  needsAction: true,
};

const OPEN_ADVICE: Readonly<Record<Product, string>> = {
  Redis: 'Redis allowed that too. To end it, set requirepass-file.',
  etcd: 'etcd keeps its users with its data, not in this file. If `etcdctl user list` shows any, set admin-password-file, and use `kv user add`.',
};

const EMPTY: Advice = { text: 'An empty value has no effect.', needsAction: false };

export class Translation {
  readonly #product: Product;
  readonly #path: string;
  readonly #directives: readonly Directive[];
  readonly #options: readonly Option[];
  readonly #values = new Map<string, Entry['value']>();
  readonly #carried = new Set<Directive>();
  readonly #notes: Note[] = [];
  /** Sentences about the whole source, for the head of the file. */
  readonly remarks: string[] = [];

  constructor(product: Product, { path, directives }: Source, options: readonly Option[]) {
    this.#product = product;
    this.#path = path;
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

  get(key: string): Entry['value'] {
    return this.#values.get(key) ?? null;
  }

  /** A key with the value null is left for the operator to fill in. */
  set(key: string, value: Entry['value']): void {
    this.#values.set(key, value);
  }

  /** Sets `key` if the source has the directive and our flag takes the value. */
  carry(from: Directive | null, key: string, value: Entry['value'] = null): void {
    if (from === null) return;
    const read = (value ?? from.value).includes('\ufffd')
      ? 'It is not UTF-8.'
      : readValue(this.#options.find((it) => it.name() === key)!, value ?? from.value);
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

  finish(): Translated {
    const cautions = this.#cautions();
    const notes = this.#directives.flatMap((directive) => this.#notesOn(directive));
    const warnings = notes.filter(({ needsAction }) => needsAction);
    const head = `This file for \`kv serve --config\` was translated from a configuration of ${this.#product}.`;
    const parts = [
      comment([head, ...this.remarks].join(' ')),
      ...cautions.map(comment),
      loadYaml().stringify(this.#values, { schema: 'failsafe', customTags: ['null'], nullStr: '' }),
      ...section('ACT ON THESE LINES before you start a node:', warnings, this.#path),
      ...section(
        'These lines were left out or changed:',
        notes.filter((it) => !it.needsAction),
        this.#path,
      ),
    ];
    return { text: parts.join('\n'), warnings, cautions };
  }

  #cautions(): string[] {
    const listen = `${this.get('listen') ?? LOOPBACK}`;
    if (isLoopback(listen)) return [];
    const hasLogin = this.has('admin-password-file') || this.has('requirepass-file');
    return [
      !hasLogin && `Anyone who reaches ${listen} can read and write. ${OPEN_ADVICE[this.#product]}`,
      'A node also listens at port + 1000 for gossip over UDP, and at port + 2000 for HTTP. Extend the rules of your firewall to them.',
    ].filter((it) => it !== false);
  }

  #notesOn(about: Directive): Note[] {
    const notes = this.#notes.filter((note) => note.about === about);
    if (notes.length > 0 || this.#carried.has(about)) return notes;
    const last = this.find(about.name)!;
    const advice = adviceOn(this.#product, about.name) ?? UNKNOWN;
    const isKnownByLast = advice === UNKNOWN && this.#notes.some((note) => note.about === last);
    if (this.#carried.has(last) || isKnownByLast) {
      const text = `It is replaced by ${placeOf(last, about.path)}.`;
      return [{ about, text, needsAction: false }];
    }
    return [{ about, ...(advice.needsAction && about.value === '' ? EMPTY : advice) }];
  }
}

const placeOf = ({ path, line }: Directive, mainPath: string): string =>
  path === mainPath ? `line ${line}` : `line ${line} of ${path}`;

/** Lines with the same advice share one paragraph. */
function section(title: string, notes: readonly Note[], path: string): string[] {
  const paragraphs = [...Map.groupBy(notes, ({ text }) => text)].map(
    ([text, same]) =>
      comment(text) +
      same.map(({ about }) => comment(`  ${placeOf(about, path)}: ${about.name}`)).join(''),
  );
  return notes.length === 0 ? [] : [comment(title), ...paragraphs];
}

const comment = (text: string): string => text.replace(/(.{1,98}|\S+)(?:\s+|$)/g, '# $1\n');
