/** The setting of keyspace notifications, as docs/internals/formats/catalog.md describes it. */
import type { Draft } from '../draft.ts';
import { CATALOG, NEVER } from '../key-space.ts';
import { fail, OK, type Rows } from './row.ts';

const RECORD = 'notify';
const ALL = [...'g$lshzxetd'];

const current = (draft: Draft): string =>
  draft.text(RECORD, CATALOG) ?? draft.settings.named.notifyKeyspaceEvents;

function normalised(text: string): string {
  const stranger = text.length > 64 ? '?' : /[^Ag$lshzxetdnKE]/.exec(text)?.[0];
  if (stranger === 'm') {
    fail("The event class 'm' is not supported, because reads do not reach every node.");
  }
  if (stranger !== undefined) fail("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.");
  const given = (letters: string[]): string[] => letters.filter((it) => text.includes(it));
  const isAll = text.includes('A') || given(ALL).length === ALL.length;
  return [...(isAll ? ['A'] : given(ALL)), ...given([...'nKE'])].join('');
}

export const NOTIFICATION_ROWS: Rows = {
  'NOTIFICATIONS SET': [
    3,
    'free',
    (draft, text) => {
      const classes = normalised(text!);
      if (classes !== current(draft)) draft.put(RECORD, classes, NEVER, CATALOG);
      return OK;
    },
  ],
  'NOTIFICATIONS GET': [2, 'read', current],
};
