/** Asks a Sentinel where its master is. */
import { EXIT } from '../../base/exit.ts';
import { encodeUtf8 } from '../../base/text.ts';
import type { Address } from '../../client/address.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { escapeControls } from '../../terminal/quoting.ts';
import { isPassing, TransferFailure, usage } from '../failure.ts';
import type { RedisAccess } from './origin.ts';
import { Source } from './source.ts';
import { fieldOf } from './survey.ts';

/** Returns the master's address, or null if the URL names no Sentinel. */
export async function masterBySentinel(access: RedisAccess): Promise<Address | null> {
  const { url, tls, timeoutMs } = access;
  const server = new Source(url, tls, timeoutMs);
  try {
    await logIn(server, access);
    const [hello] = await server.send([['HELLO', '2']]);
    if (fieldOf(hello!, 'mode') === 'sentinel') return await masterAt(server, url.masterName);
    if (url.masterName === null) return null;
    if (hello!.kind !== '-') throw usage(`${server.name} is no Sentinel. Remove # from the URL.`);
    const cause = `${server.name} refused the login: ${textOf(hello!)!.split(' ')[0]}`;
    const remedy = 'If the Sentinel has a password of its own, put it in APEX_SENTINEL_PASSWORD.';
    throw new TransferFailure(EXIT.NOT_AUTHORISED, `${cause}. ${remedy}`);
  } finally {
    server.close();
  }
}

/** The URL has the master's login. A Sentinel may want the same, another password, or none. */
async function logIn(server: Source, { password, sentinelPassword }: RedisAccess): Promise<void> {
  if (sentinelPassword) return void (await server.send([['AUTH', encodeUtf8(sentinelPassword)]]));
  await server.logIn(password).catch((error) => {
    if (isPassing(error) || !(error instanceof TransferFailure)) throw error;
  });
}

async function masterAt(sentinel: Source, wanted: string | null): Promise<Address> {
  const names = wanted === null ? await namesAt(sentinel) : [wanted];
  if (names.length !== 1) throw choiceAmong(sentinel, names);
  const [reply] = await sentinel.ask([['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', ...names]]);
  const [host, port] = reply!.items.map(textOf);
  if (!host) throw choiceAmong(sentinel, await namesAt(sentinel));
  return { host, port: Number(port) };
}

async function namesAt(sentinel: Source): Promise<string[]> {
  const [reply] = await sentinel.ask([['SENTINEL', 'MASTERS']]);
  return reply!.items.map((master) => fieldOf(master, 'name')!).sort();
}

function choiceAmong({ name }: Source, masters: readonly string[]): TransferFailure {
  if (masters.length === 0) return usage(`${name} is a Sentinel that watches no master.`);
  const choices = escapeControls(masters.map((it) => `#${it}`).join(' or '));
  return usage(`${name} is a Sentinel. Name its master by ending the URL with ${choices}.`);
}
