/**
 * Reads the options of a redis.conf, with those of the files that it names in `include` and `aclfile`.
 *
 * Redis changes its working directory at each `dir`, and resolves relative paths there. Before the
 * first absolute `dir` that directory is unknown, so such a file is looked for beside the redis.conf.
 */
import { globSync, readdirSync } from 'node:fs';
import { dirname, isAbsolute, resolve } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { Arguments } from '../../core/commands/arguments.ts';
import { splitInline } from '../../core/commands/inline.ts';
import { lineError, readPossiblyEmptyFile, type TextFile } from './entries.ts';
import type { Directive } from './translation.ts';

const INCLUDE_DEPTH_MAX = 8;

export interface RedisDirective extends Directive {
  /** The words of the value, without their quotes. */
  readonly words: readonly string[];
}

export class RedisFiles {
  /** In the order in which Redis applies them. The users of the ACL file come last. */
  readonly directives: RedisDirective[] = [];
  /** For each `include`, and the `aclfile` in force: the files that were read. Null: one could not be read. */
  readonly named = new Map<Directive, readonly string[] | null>();
  /** Redis' working directory. Null: the files do not say it. */
  directory: string | null = null;
  readonly #folder: string;

  /** Throws BAD_CONFIG. */
  constructor(file: TextFile) {
    this.#folder = dirname(file.path);
    this.#addOptions(file, 0);
    const users = this.directives.findLast(({ name }) => name === 'aclfile');
    if (!users?.value) return;
    // An ACL file has no quotes.
    for (const each of this.#open(users, [this.#pathOf(users)])) {
      this.directives.push(...directivesIn(each, (line) => line.trim().split(/\s+/)));
    }
  }

  #addOptions(file: TextFile, depth: number): void {
    for (const directive of directivesIn(file, unquotedWordsOf)) {
      const { name, value, line } = directive;
      this.directives.push(directive);
      if (name === 'dir' && (isAbsolute(value) || this.directory !== null)) {
        this.directory = resolve(this.directory ?? '', value);
      }
      if (name !== 'include') continue;
      if (depth === INCLUDE_DEPTH_MAX) {
        throw lineError(file.path, line, 'the files include each other. Remove this line');
      }
      for (const each of this.#open(directive, matchesOf(this.#pathOf(directive)))) {
        this.#addOptions(each, depth + 1);
      }
    }
  }

  #pathOf({ value }: Directive): string {
    return resolve(this.directory ?? this.#folder, value);
  }

  /** Returns all the files, or none. */
  #open(directive: Directive, paths: readonly string[] | null): TextFile[] {
    const files = paths && attempt(() => paths.map(readPossiblyEmptyFile));
    this.named.set(directive, files && paths);
    return files ?? [];
  }
}

/** A pattern may match nothing. Null: its folder cannot be read, as on another machine than Redis'. */
function matchesOf(path: string): string[] | null {
  if (!/[*?[]/.test(path)) return [path];
  const paths = globSync(path).sort();
  return paths.length > 0 || attempt(() => readdirSync(dirname(path))) !== null ? paths : null;
}

/** Null: the quotes are unbalanced. */
function unquotedWordsOf(line: string): string[] | null {
  const args = new Arguments();
  if (!splitInline(Buffer.from(line), args)) return null;
  return Array.from({ length: args.count }, (_, word) => Buffer.from(args.view(word)).toString());
}

function directivesIn(
  { path, text }: TextFile,
  wordsOf: (line: string) => string[] | null,
): RedisDirective[] {
  return text.split('\n').flatMap((content, index) => {
    const line = index + 1;
    if (/^\s*(#|$)/.test(content)) return [];
    const all = wordsOf(content);
    if (all === null) throw lineError(path, line, 'the quotes are unbalanced');
    const [name = '', ...words] = all;
    if (!/^[\w.-]+$/.test(name) || words.length === 0) {
      throw lineError(path, line, 'expected the name of an option of Redis, and its value');
    }
    return { path, line, name: name.toLowerCase(), value: words.join(' '), words };
  });
}
