/** Edits that are not saved yet. They survive a visit to another key or page. */
export function unsavedEdits<Draft>(): Map<string, Draft> {
  const drafts = new Map<string, Draft>();
  addEventListener('beforeunload', (event) => drafts.size > 0 && event.preventDefault());
  return drafts;
}
