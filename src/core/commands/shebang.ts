/** The first line of a script or a library, such as `#!lua flags=no-writes` or `#!lua name=queue`. */

import { FEATURE_LEVEL_MAX, SINCE } from '../capabilities.ts';
import { Arguments, latin1 } from './arguments.ts';
import { splitInline } from './inline.ts';

export const SCRIPT_FLAG = {
  /** The script has a shebang. Redis applies older rules to one without. */
  DECLARED: 1,
  NO_WRITES: 2,
  ALLOW_OOM: 4,
  ALLOW_STALE: 8,
  NO_CLUSTER: 16,
  ALLOW_CROSS_SLOT_KEYS: 32,
} as const;

export const FLAG_BY_NAME: ReadonlyMap<string, number> = new Map([
  ['no-writes', SCRIPT_FLAG.NO_WRITES],
  ['allow-oom', SCRIPT_FLAG.ALLOW_OOM],
  ['allow-stale', SCRIPT_FLAG.ALLOW_STALE],
  ['no-cluster', SCRIPT_FLAG.NO_CLUSTER],
  ['allow-cross-slot-keys', SCRIPT_FLAG.ALLOW_CROSS_SLOT_KEYS],
]);

const LINE_BYTES_MAX = 4096;

/** The length of the shebang without its line break: 0 if there is none, -1 if it never ends. */
export function shebangBytes(source: Uint8Array): number {
  return source[0] === 0x23 && source[1] === 0x21 ? source.indexOf(10) : 0;
}

/** From level 5 on, words may be quoted. Null: a quote is not closed. */
function wordsOf(line: Uint8Array, level: number): string[] | null {
  if (level < SINCE.moreInScripts) return latin1(line).match(/[^ \t\r]+/g);
  const args = new Arguments();
  if (!splitInline(line, args)) return null;
  return Array.from({ length: args.count }, (_, word) => args.text(word));
}

/** The script's flags, or an error reply. A line that is valid at one level is at all later ones. */
export function scriptFlags(source: Uint8Array, level = FEATURE_LEVEL_MAX): number | string {
  const bytes = shebangBytes(source);
  if (bytes === 0) return 0;
  if (bytes < 0 || bytes > LINE_BYTES_MAX) return 'ERR Invalid script shebang';
  const words = wordsOf(source.subarray(0, bytes), level);
  if (words === null) return 'ERR Invalid engine in script shebang';
  const [engine, ...options] = words;
  if (engine !== '#!lua') return `ERR Unexpected engine in script shebang: ${engine}`;
  let flags: number = SCRIPT_FLAG.DECLARED;
  for (const option of options) {
    if (!option.startsWith('flags=')) return `ERR Unknown lua shebang option: ${option}`;
    if (option === 'flags=') continue;
    for (const name of option.slice('flags='.length).split(',')) {
      const flag = FLAG_BY_NAME.get(name);
      if (flag === undefined) return `ERR Unexpected flag in script shebang: ${name}`;
      flags |= flag;
    }
  }
  return flags;
}

/** The limit on the name of a library or a function. */
export const NAME_BYTES_MAX = 256;
export const BAD_NAME =
  'Library names can only contain letters, numbers, or underscores(_) and must be at least one character long';

export const isName = (name: string): boolean => /^\w+$/.test(name);

/** The name that a library gives itself, or an error reply. */
export function libraryName(source: Uint8Array): { readonly name: string } | string {
  const bytes = shebangBytes(source);
  if (bytes === 0) return 'ERR Missing library metadata';
  const isLine = bytes > 0 && bytes <= LINE_BYTES_MAX;
  const words = isLine ? wordsOf(source.subarray(0, bytes), SINCE.moreInScripts) : null;
  if (words === null) return 'ERR Invalid library metadata';
  let name: string | null = null;
  for (const option of words.slice(1)) {
    if (!/^name=/i.test(option)) return `ERR Invalid metadata value given: ${option}`;
    if (name !== null) return 'ERR Invalid metadata value, name argument was given multiple times';
    name = option.slice('name='.length);
  }
  if (name === null) return 'ERR Library name was not given';
  if (!isName(name)) return `ERR ${BAD_NAME}`;
  if (name.length > NAME_BYTES_MAX) return `ERR A name has at most ${NAME_BYTES_MAX} bytes`;
  const engine = words[0]!.slice('#!'.length);
  return /^lua$/i.test(engine) ? { name } : `ERR Engine '${engine}' not found`;
}
