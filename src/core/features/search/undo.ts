/**
 * The search indexes of a restore into a cluster that serves. A flush drops all indexes, so a restore of
 * all keys declares them again. After a restore of some keys, a missing index is a gap instead, because
 * somebody may have dropped it on purpose. No restore replaces an index of the cluster.
 */
import { latin1 } from '../../commands/arguments.ts';
import type { SourcePart } from '../gap.ts';
import type { KeyName, ServingTarget } from '../holding.ts';
import type { Talk } from '../talk.ts';
import {
  addsNoTerm,
  awaitBuilds,
  bytesOfWords,
  type Declaration,
  declarationText,
  identityOf,
  indexOf,
  isIndex,
  isSame,
  isSynonyms,
  listDeclarations,
  withoutSkipping,
} from './declarations.ts';
import { commandsOfCatalog, type SearchCatalog } from './definitions/catalog.ts';
import { coversKey, type Definition } from './definitions/definition.ts';

function coversSome(index: Definition, keys: Iterable<KeyName>): boolean {
  for (const { database, key } of keys) {
    if (database === 0 && coversKey(index, latin1(key))) return true;
  }
  return false;
}

/** A group as it was at the restored moment. */
interface Moment {
  readonly catalog: SearchCatalog;
  /** The indexes whose builds had ended. Another one may wait for quota again, and is no gap then. */
  readonly built: readonly string[];
  /** The keys that the restore has taken. */
  keys(): Iterable<KeyName>;
}

export function* declareAgain(
  { catalog, built, keys }: Moment,
  target: ServingTarget,
  part: SourcePart,
): Talk {
  const { printable, shellWord, takesAll } = target;
  const wanted = catalog.indexes.filter((it) => takesAll || coversSome(it, keys()));
  const held = takesAll && wanted.length > 0 ? yield* listDeclarations(target.ask) : null;
  const owned = new Map(held?.map((it) => [identityOf(it), it]));
  const foreign = new Set<string>();
  for (const it of commandsOfCatalog(catalog)) {
    if (!wanted.some(({ name }) => name === indexOf(it))) continue;
    const own = owned.get(identityOf(it));
    // The synonyms of an index stay as they are if only some of its keys are restored.
    if (isSynonyms(it) && (!takesAll || addsNoTerm(it, own))) continue;
    const differs = isSynonyms(it)
      ? foreign.has(indexOf(it))
      : own !== undefined && !isSame(withoutSkipping(own), withoutSkipping(it));
    if (differs && isIndex(it)) foreign.add(indexOf(it));
    const cause = differs
      ? 'it has another one of this name'
      : yield* whyMissing(it, built, target);
    if (cause === null) continue;
    const command = bytesOfWords(withoutSkipping(it)).map(printable).map(shellWord).join(' ');
    const text = `the cluster lacks ${declarationText(it, printable)}: ${cause}. It was: ${command}`;
    target.miss({ part, text });
  }
}

/** Returns why the cluster lacks the declaration in the end, or null. It waits until a new index is built. */
function* whyMissing(
  it: Declaration,
  built: readonly string[],
  target: ServingTarget,
): Talk<string | null> {
  const found = yield* target.ask(bytesOfWords(['FT.INFO', it[1]!]));
  // An earlier undo may have declared it, and have ended before it was built.
  if (found.kind !== '-' && !isSynonyms(it))
    return target.takesAll ? yield* whyUnbuilt(it, built, target) : null;
  if (!target.takesAll) return `FT.INFO says ${target.printable(found.value!)}`;
  const name = declarationText(it, target.printable);
  if (target.isDryRun) {
    target.say(`would declare ${name}`);
    return null;
  }
  const reply = yield* target.ask(bytesOfWords(withoutSkipping(it)));
  if (reply.kind === '-') return target.printable(reply.value!);
  const cause = yield* whyUnbuilt(it, built, target);
  if (cause === null) target.say(`declared ${name}`);
  return cause;
}

function* whyUnbuilt(
  it: Declaration,
  built: readonly string[],
  { ask, wait }: ServingTarget,
): Talk<string | null> {
  const stalled =
    isIndex(it) && built.includes(it[1]!) ? yield* awaitBuilds([it[1]!], ask, wait) : [];
  return stalled.length > 0 ? 'it is built only in part, because the quota is full' : null;
}
