/** The commands on search indexes in the stream of a Redis, and how they reach a cluster that follows. */
import { EXIT } from '../../base/exit.ts';
import type { GroupId } from '../../base/units.ts';
import type { Arguments } from '../../core/commands/arguments.ts';
import {
  bytesOfWords,
  cannotHoldText,
  type Declaration,
  fitsRing,
  groupOfIndex,
  isRemoval,
  SPANS_GROUPS,
} from '../../core/features/search/public.ts';
import type { Ring } from '../../core/router/ring.ts';
import { printable } from '../../terminal/quoting.ts';
import { argumentsOf } from '../batcher.ts';
import { TransferFailure } from '../failure.ts';
import { whyInvalid } from '../search-indexes.ts';

/** Redis replicates these commands under internal names. Most builds start them with `_FT.`. */
const INTERNAL =
  /^_?(FT\.)_?(CREATE|ALTER|DROPINDEX|DROP|ALIASADD|ALIASUPDATE|ALIASDEL|SYNUPDATE)(IFN?X)?$/;
const NAME_BYTES_MAX = 32;

export const textsOf = (args: Arguments): string[] =>
  Array.from({ length: args.count }, (_, word) => args.text(word));

/** Returns the command in its public spelling, or null if it changes no search index. */
export function asPublicSearchCommand(args: Arguments): Arguments | null {
  if (args.count < 2 || args.bytes[0]! > NAME_BYTES_MAX) return null;
  const verb = INTERNAL.exec(args.text(0).toUpperCase())?.[2];
  if (verb === undefined) return null;
  const [, name, ...rest] = textsOf(args);
  if (!verb.startsWith('DROP')) return argumentsOf(bytesOfWords([`FT.${verb}`, name!, ...rest]));
  // The old FT.DROP deletes the keys unless it is told to keep them.
  const has = (option: RegExp): boolean => rest.some((word) => option.test(word));
  const deletes = !has(/KEEPDOCS$/i) && (verb === 'DROP' || has(/^DD$/i));
  return argumentsOf(bytesOfWords(['FT.DROPINDEX', name!, ...(deletes ? ['DD'] : [])]));
}

/**
 * Returns the group that gets a command of `commandsBetween`. It throws for a declaration that the
 * cluster cannot hold, because a copy without it would not be complete.
 */
export function groupFor(ring: Ring, words: Declaration): GroupId {
  const reason = isRemoval(words)
    ? null
    : (whyInvalid(words) ?? (fitsRing(ring, words) ? null : SPANS_GROUPS));
  if (reason === null) return groupOfIndex(ring, words[1]!) as GroupId;
  throw new TransferFailure(EXIT.ERROR, cannotHoldText(words, reason, printable));
}
