/**
 * Rewrites a replicated command into the words that the store takes.
 *
 * A server sends many commands as its client has typed them, and changes only single words, such as a
 * time to live. So the stream has every spelling that the server's parser accepts, and some that no
 * parser does. test/system/moving/spellings.ts tries them on real servers.
 */
import { asciiBytes } from '../../base/text.ts';
import { Arguments } from '../../core/commands/arguments.ts';
import type { Command } from '../../core/commands/row.ts';
import { POLICIES } from '../../core/features/streams/public.ts';
import { optionAt, wordsOf } from './stream-words.ts';

const CONDITIONS = ['IFEQ', 'IFNE', 'IFDEQ', 'IFDNE'] as const;
const TIMES = ['EX', 'PX', 'EXAT', 'PXAT'] as const;

/** Returns `args` itself if they need no change, as most do. Faulty words stay for the store to refuse. */
export function asReplicaRuns(args: Arguments, { name }: Command): Arguments {
  switch (name) {
    case 'set':
      return without(args, conditionAt);
    case 'xadd':
    case 'xtrim':
      return without(args, limitAt);
    case 'msetex':
      return without(args, (it) => earlierTimeAt(it, 2 + 2 * (it.integer(1) ?? it.count)));
    case 'hexpire':
    case 'hpexpire':
    case 'hexpireat':
    case 'hpexpireat':
      return withFieldsLast(args, 3, 1);
    case 'hgetex':
    case 'hsetex':
      return without(withFieldsLast(args, 2, name === 'hsetex' ? 2 : 1), (it) =>
        earlierTimeAt(it, 2),
      );
    case 'hpersist':
    case 'hgetdel':
      // Valkey does not look at the word in the place of FIELDS.
      if (args.count < 3 || args.is(2, 'FIELDS')) return args;
      return Arguments.of(wordsOf(args).with(2, asciiBytes('FIELDS')));
    default:
      return args;
  }
}

/** Removes options with their values, until `find` returns 0. */
function without(args: Arguments, find: (args: Arguments) => number): Arguments {
  let left = args;
  for (let at = find(left); at > 0; at = find(left)) {
    left = Arguments.of(wordsOf(left).toSpliced(at, 2));
  }
  return left;
}

/** The stream has a SET only if its condition held. */
const conditionAt = (args: Arguments): number => optionAt(args, CONDITIONS);

/** Redis makes an approximate trim exact, but leaves its LIMIT. */
function limitAt(args: Arguments): number {
  for (let word = 2; word < args.count; word++) {
    if (args.oneOf(word, ['NOMKSTREAM', ...POLICIES]) !== null) continue;
    const option = args.oneOf(word, ['LIMIT', 'MAXLEN', 'MINID', 'IDMP', 'IDMPAUTO']);
    if (option === 'LIMIT') return word;
    if (option === null) break;
    if (option === 'IDMP' || option === 'IDMPAUTO') word += option === 'IDMP' ? 2 : 1;
    else word += args.oneOf(word + 1, ['=', '~']) === null ? 1 : 2;
  }
  return 0;
}

/** Finds a time option that a later one overrides, or returns 0. A server makes only the last one absolute. */
function earlierTimeAt(args: Arguments, from: number): number {
  let earlier = 0;
  for (let word = Math.max(2, from); word < args.count && !args.is(word, 'FIELDS'); word++) {
    if (args.oneOf(word, TIMES) === null) continue;
    if (earlier > 0) return earlier;
    earlier = word++;
  }
  return 0;
}

/** Redis 8 also takes options after the fields. A field may look like one, so their number tells. */
function withFieldsLast(args: Arguments, firstOption: number, wordsEach: number): Arguments {
  let at = firstOption;
  while (at < args.count && !args.is(at, 'FIELDS')) at++;
  const fields = at + 1 < args.count ? (args.integer(at + 1) ?? 0) : 0;
  const end = at + 2 + wordsEach * fields;
  if (fields < 1 || end >= args.count) return args;
  const words = wordsOf(args);
  return Arguments.of([...words.slice(0, at), ...words.slice(end), ...words.slice(at, end)]);
}
