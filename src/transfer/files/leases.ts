/** A key does not know its lease. So an export first asks every lease that its user may read. */

import { escapePattern } from '../../core/access/rights.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import type { RespReply } from '../../core/protocol/resp/client.ts';
import type { ReadGrant } from '../../ports/reader.ts';
import type { ClusterConnection, Commands } from '../connection.ts';
import { hasChanged, isKeyRefused, scannedKeys, valuesOf } from '../pages.ts';
import { Scope } from './scopes.ts';

const SCAN_OPTIONS = ['COUNT', '5000', 'TYPE', 'lease'];
/** Each reply has up to 256 KiB. */
const LEASES_AT_ONCE = 100;

export interface Search {
  readonly connection: ClusterConnection;
  readonly readable: readonly ReadGrant[];
  /** The keys to export from the connection's database. */
  readonly scope: Scope;
  readonly refusalOf: (command: string, reply: RespReply) => Error;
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
      for (const name of (await ask(search, commands)).flatMap(valuesOf)) names.add(latin1(name));
    }
  }
  return names;
}

async function* leasesIn(search: Search): AsyncGenerator<Uint8Array[]> {
  const all = new Scope(search.readable, search.connection.database, latin1Bytes('*'));
  for (const prefix of all.prefixes) {
    const pattern = latin1Bytes(`${escapePattern(prefix)}*`);
    yield* scannedKeys((commands) => ask(search, commands), ['MATCH', pattern, ...SCAN_OPTIONS]);
  }
}

/** A key that is no lease any more, or whose name is above the limit, has no items in its reply. */
async function ask({ connection, refusalOf }: Search, commands: Commands): Promise<RespReply[]> {
  const replies = commands.length === 0 ? [] : await connection.send(commands);
  const refused = replies.find(
    (reply) => reply.kind === '-' && !hasChanged(reply) && !isKeyRefused(reply),
  );
  if (refused !== undefined) throw refusalOf(`${commands[0]![0]}`, refused);
  return replies;
}
