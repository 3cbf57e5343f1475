/**
 * Saves the draft of a string or a JSON document.
 *
 * 1. It writes only what the user has changed: the expiry, some members of a document, or the value.
 * 2. It replaces nothing that the user has not seen. It returns a conflict instead.
 * 3. A value that keeps changing can never be seen in time. So after a second conflict, the user may
 *    overwrite it anyway.
 */
import { type Change, type Comparison, changesOf } from './json-changes.ts';
import {
  ABSENT,
  type Bytes,
  type Entry,
  expire,
  type Place,
  read,
  type Ttl,
  write,
  writeMembers,
} from './store.ts';
import { documentTextOf, equalLength } from './value-text.ts';

const ATTEMPTS_MAX = 4;

export interface Draft {
  /** What the user saw. */
  readonly base: Entry;
  readonly value: Bytes;
  readonly ttl: Ttl;
}

export interface Conflict {
  readonly theirs: Entry;
  /** The members of a document that both have changed. Null: it is about the whole value. */
  readonly members: readonly Comparison[] | null;
  readonly isRepeated: boolean;
}

export const draftOf = (base: Entry): Draft => ({
  base,
  value: base.value,
  ttl: base.expiresAt === null ? null : 'keep',
});

export const isChanged = ({ base, value, ttl }: Draft): boolean =>
  value !== base.value || ttl !== draftOf(base).ttl;

/** The draft has only the start of a long value, which must never be written. */
export const showsStart = ({ base, value }: Draft): boolean =>
  base.cutFrom !== null && value === base.value;

const exists = ({ revision }: Entry): boolean => revision !== 0;

const areEqual = (left: Bytes, right: Bytes): boolean =>
  left.length === right.length && equalLength(left, right) === left.length;

/** Returns the key as it is stored afterwards. `answered` is the conflict that the user has decided for the draft. */
export async function save(
  place: Place,
  draft: Draft,
  answered: Conflict | null,
): Promise<Entry | Conflict> {
  const seen = answered?.theirs ?? draft.base;
  // An expiry that the user has left alone stays as others have set it.
  const ttl = exists(seen) && draft.ttl === draftOf(seen).ttl ? 'keep' : draft.ttl;
  if (showsStart(draft)) return (await expire(place, ttl)) ?? ABSENT;
  if (
    answered === null &&
    exists(seen) &&
    seen.cutFrom === null &&
    areEqual(draft.value, seen.value)
  ) {
    const saved = await expire(place, ttl);
    if (saved !== null) return saved;
  }
  let theirs = place.isDocument && exists(seen) ? await read(place) : seen;
  for (let attempt = 1; ; attempt++, theirs = await read(place)) {
    const changes = place.isDocument ? changesIn(draft, theirs) : null;
    const members = changes && contestedIn(changes);
    const isAllowed =
      members?.every((it) => isDecided(it, answered)) ?? mayReplace(theirs, seen, answered);
    if (!isAllowed) return { theirs, members, isRepeated: answered !== null };
    if (attempt > ATTEMPTS_MAX)
      return { theirs, members: changes?.map(comparisonOf) ?? null, isRepeated: true };
    const isForced = answered?.isRepeated === true;
    const revision = isForced && exists(theirs) && !place.isDocument ? '*' : theirs.revision;
    const saved = await (changes === null
      ? write(place, { ...theirs, revision }, draft.value, ttl)
      : writeChanges(place, changes, ttl, isForced ? answered : null));
    if (saved !== null) return saved;
  }
}

/** Null: only the whole document can be replaced. */
function changesIn({ base, value }: Draft, theirs: Entry): Change[] | null {
  const areWhole = (base.cutFrom ?? theirs.cutFrom) === null;
  const mine = exists(base) && exists(theirs) && areWhole ? documentTextOf(value) : null;
  const stored = (entry: Entry): string => new TextDecoder().decode(entry.value);
  return mine === null ? null : changesOf(stored(base), mine, stored(theirs));
}

const comparisonOf = ({ path, text, stored, contested }: Change): Comparison =>
  contested ?? { path, text, stored };

/** The changes within one element share their comparison. */
const contestedIn = (changes: readonly Change[]): Comparison[] => [
  ...new Set(changes.flatMap(({ contested }) => contested ?? [])),
];

const isDecided = ({ path, stored }: Comparison, answered: Conflict | null): boolean =>
  answered?.members?.some(
    (it) => it.path === path && (answered.isRepeated || it.stored === stored),
  ) ?? false;

/** A decision about some members does not cover the whole value. */
function mayReplace(theirs: Entry, seen: Entry, answered: Conflict | null): boolean {
  if (exists(theirs) !== exists(seen) || (answered?.members ?? null) !== null) return false;
  if (answered?.isRepeated === true) return true;
  const areWhole = (theirs.cutFrom ?? seen.cutFrom) === null;
  return areWhole ? areEqual(theirs.value, seen.value) : theirs.revision === seen.revision;
}

/** The members of `forced` are written whatever they hold. */
function writeChanges(place: Place, all: readonly Change[], ttl: Ttl, forced: Conflict | null) {
  if (all.length === 0) return expire(place, ttl);
  const expected = all
    .filter((it) => !isDecided(comparisonOf(it), forced))
    .map((it) => it.expected);
  const changes = all.map(({ path, text }) => ({ path, text }));
  return writeMembers(place, { expected, changes }, ttl);
}
