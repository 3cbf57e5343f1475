/** Edits that are not saved yet. They survive a visit to another key or page, and follow a renamed key. */
import { canonicalKey } from './names.ts';
import type { Place } from './store.ts';

const ALL_DRAFTS: Map<string, unknown>[] = [];

export function unsavedEdits<Draft>(): Map<string, Draft> {
  const drafts = new Map<string, Draft>();
  ALL_DRAFTS.push(drafts);
  addEventListener('beforeunload', (event) => drafts.size > 0 && event.preventDefault());
  return drafts;
}

/** Names a draft of a key. `form` tells several of them apart. */
export const slotOf = ({ db, key }: Place, form = ''): string =>
  `${db} ${canonicalKey(key)} ${form}`;

/** Names the draft of a key that has no name yet. Strings and JSON documents share the type `text`. */
export const newKeySlot = (db: number, type: string): string => `new ${db} ${type}`;

/** Returns the drafts whose slots have this start, each with the map that holds it. */
const draftsFrom = (start: string) =>
  ALL_DRAFTS.flatMap((drafts) =>
    [...drafts.keys()].filter((slot) => slot.startsWith(start)).map((slot) => ({ drafts, slot })),
  );

function forget(start: string): void {
  for (const { drafts, slot } of draftsFrom(start)) drafts.delete(slot);
}

/** Once the new key is saved, what was typed for its other types must not come back in the next one. */
export const forgetNewKey = (db: number): void => forget(newKeySlot(db, ''));

export const forgetEdits = (place: Place): void => forget(slotOf(place));

export const hasEdits = (place: Place): boolean => draftsFrom(slotOf(place)).length > 0;

export function moveEdits(source: Place, target: Place): void {
  const start = slotOf(source);
  for (const { drafts, slot } of draftsFrom(start)) {
    drafts.set(slotOf(target, slot.slice(start.length)), drafts.get(slot));
    drafts.delete(slot);
  }
}
