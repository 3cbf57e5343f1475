/** The CERTIFICATE commands, on the record in docs/internals/formats/catalog.md. */

import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import { CATALOG, NEVER } from '../key-space.ts';
import { fail, type Rows, type Run, SYNTAX, upper } from './row.ts';

const linesIn = (draft: Draft): string[] => draft.text('revoked', CATALOG)?.match(/.+\n/g) ?? [];

function placeOf(lines: readonly string[], digest: string): number {
  if (digest.length !== 64 || /[^\da-f]/.test(digest))
    fail('a key digest has 64 hexadecimal digits in lower case');
  return lines.findIndex((line) => line.startsWith(digest));
}

const revoke: Run = (draft, digest, label, ...options) => {
  if (options.length > 0 && upper(options.join(' ')) !== 'FORCE') fail(SYNTAX);
  const lines = linesIn(draft);
  const place = placeOf(lines, digest);
  if (!/^[\x21-\x7e]{1,64}$/.test(label))
    fail('a label has 1 to 64 printable ASCII characters and no space');
  if (place >= 0) return 0;
  if (lines.length === 2048)
    fail('2048 certificates are revoked already; unrevoke some that have expired');
  draft.put('revoked', `${lines.join('')}${digest} ${label}\n`, NEVER, CATALOG);
  return 1;
};

const unrevoke: Run = (draft, digest) => {
  const lines = linesIn(draft);
  const place = placeOf(lines, digest);
  if (place >= 0) draft.put('revoked', lines.toSpliced(place, 1).join(''), NEVER, CATALOG);
  return place >= 0;
};

const list: Run = (draft) => linesIn(draft).map((line) => line.trim().split(' '));

export const CERTIFICATE_ROWS: Rows = {
  'CERTIFICATE REVOKE': [-4, 'free', revoke, SINCE.revocations],
  'CERTIFICATE UNREVOKE': [3, 'free', unrevoke, SINCE.revocations],
  'CERTIFICATE REVOKED': [2, 'read', list, SINCE.revocations],
};
