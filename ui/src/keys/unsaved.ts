/** Edits that are not saved yet. They survive a visit to another key or page. */

const ALL_DRAFTS: Map<string, unknown>[] = [];

export function unsavedEdits<Draft>(): Map<string, Draft> {
  const drafts = new Map<string, Draft>();
  ALL_DRAFTS.push(drafts);
  addEventListener('beforeunload', (event) => drafts.size > 0 && event.preventDefault());
  return drafts;
}

/** Names the draft of a key that has no name yet. Strings and JSON documents share the type `text`. */
export const newKeySlot = (db: number, type: string): string => `new ${db} ${type}`;

/** Once the new key is saved, what was typed for its other types must not come back in the next one. */
export function forgetNewKey(db: number): void {
  for (const drafts of ALL_DRAFTS) {
    for (const slot of drafts.keys()) if (slot.startsWith(newKeySlot(db, ''))) drafts.delete(slot);
  }
}
