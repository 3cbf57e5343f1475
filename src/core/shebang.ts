/** The first line of a script, such as `#!lua flags=no-writes`. */
import { Arguments, latin1 } from './commands/arguments.ts';
import { splitInline } from './commands/inline.ts';
import { FEATURE_LEVEL_MAX, LEVEL_5 } from './settings.ts';

export const SCRIPT_FLAG = {
  /** The script has a shebang. Redis applies older rules to one without. */
  DECLARED: 1,
  NO_WRITES: 2,
  ALLOW_OOM: 4,
  ALLOW_STALE: 8,
  NO_CLUSTER: 16,
  ALLOW_CROSS_SLOT_KEYS: 32,
} as const;

const FLAG_BY_NAME = new Map<string, number>([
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
  if (level < LEVEL_5) return latin1(line).match(/[^ \t\r]+/g);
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
