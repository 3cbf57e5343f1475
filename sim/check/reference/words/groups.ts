/**
 * The GROUPS commands on the record in docs/internals/formats/catalog.md. Leaders write valid
 * records.
 */
import { CATALOG, NEVER } from '../key-space.ts';
import { fail, OK, type Rows, type Run } from './row.ts';

const RECORD = 'placement';

const SETTINGS: ReadonlyMap<string, readonly [RegExp, string]> = new Map([
  ['replicas', [/^[1-7]$/, 'replicas is a number from 1 to 7']],
  ['heal-after', [/^[1-9]\d{3,11}$/, 'heal-after is a number of milliseconds, at least 1000']],
  ['healing', [/^(on|paused)$/, 'healing is on or paused']],
]);

const set: Run = (draft, ...words) => {
  const [name, value] = words.map((word) => word.toLowerCase()) as [string, string];
  const before =
    draft.text(RECORD, CATALOG) ?? fail('the cluster has one group, or is still forming');
  const [form, refusal] =
    SETTINGS.get(name) ?? fail('the settings of groups are replicas, heal-after and healing');
  if (!form.test(value)) fail(refusal);
  const after = before.replace(new RegExp(`^${name} .*$`, 'm'), `${name} ${value}`);
  if (after !== before) draft.put(RECORD, after, NEVER, CATALOG);
  return OK;
};

const place: Run = (draft, before, after) => {
  if ((draft.text(RECORD, CATALOG) ?? '') !== before) fail('the placement has changed');
  draft.put(RECORD, after!, NEVER, CATALOG);
  return OK;
};

export const GROUP_ROWS: Rows = {
  'GROUPS SET': [4, 'write', set],
  'GROUPS PLACE': [4, 'write', place],
};
