/** A key does not know its lease. So an export first asks every lease that its user may read. */

import { escapePattern } from '../../core/access/rights.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import type { Gap } from '../../core/features/gap.ts';
import type { ReadGrant } from '../../ports/reader.ts';
import { printable } from '../../terminal/quoting.ts';
import { askAboutKeys, type Server, scannedKeys, valuesOf } from '../pages.ts';
import { Scope } from './scopes.ts';

const SCAN_OPTIONS = ['COUNT', '5000', 'TYPE', 'lease'];
/** Each reply has up to 256 KiB. */
const LEASES_AT_ONCE = 100;

export interface Search {
  readonly server: Server;
  readonly readable: readonly ReadGrant[];
  /** The server's selected database, and the keys to export from it. */
  readonly db: number;
  readonly scope: Scope;
}

const NAME_BYTES_SHOWN = 100;

export const nameOf = (key: Uint8Array): string => printable(key.subarray(0, NAME_BYTES_SHOWN));

/** The gap of a key that is attached to a lease. A lease or a lock itself holds no data, so it is only named. */
export function leasedGap(key: Uint8Array, database: number, type: string): Gap {
  const [name, isAccepted] = [`${nameOf(key)} in database ${database}`, type === 'lease'];
  const text = isAccepted
    ? `note: the lock or lease ${name} ends with its holder, and is left out`
    : `skipped the leased key ${name}: an import would keep it for ever`;
  return { part: 'leased keys', text, isAccepted };
}

/** The attached keys that may be in the scope, with one character for each byte. */
export async function attachedKeys(search: Search): Promise<Set<string>> {
  const prefixes = search.scope.prefixes.map(latin1Bytes);
  const names = new Set<string>();
  for await (const leases of leasesIn(search)) {
    while (leases.length > 0) {
      const commands = leases
        .splice(0, LEASES_AT_ONCE)
        .flatMap((lease) => prefixes.map((prefix) => ['LEASE', 'KEYS', lease, prefix]));
      // A key that is no lease any more, or whose name is above the limit, has no items in its reply.
      const replies = await askAboutKeys(search.server, commands);
      for (const name of replies.flatMap(valuesOf)) names.add(latin1(name));
    }
  }
  return names;
}

async function* leasesIn({ server, readable, db }: Search): AsyncGenerator<Uint8Array[]> {
  const all = new Scope(readable, db, latin1Bytes('*'));
  for (const prefix of all.prefixes) {
    const pattern = latin1Bytes(`${escapePattern(prefix)}*`);
    yield* scannedKeys(
      (commands) => askAboutKeys(server, commands),
      ['MATCH', pattern, ...SCAN_OPTIONS],
    );
  }
}
