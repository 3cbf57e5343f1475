/** Lists what a cluster holds, page by page. */

import { EXIT } from '../../base/exit.ts';
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import type { ClusterConnection, Commands } from '../connection.ts';
import { TransferFailure } from '../failure.ts';
import { scannedKeys } from '../pages.ts';

const PAGE_KEYS = 1000;
/** Most keys are no leases, so the pages stay small. */
const LEASE_PAGE = ['TYPE', 'lease', 'COUNT', '10000'];

export const refusalOf = (command: string, reply: RespReply): TransferFailure =>
  new TransferFailure(EXIT.ERROR, `the cluster refused ${command}: ${textOf(reply)}`);

/** Sends a pipeline and returns its replies. An error reply is thrown. */
export async function demand(
  connection: ClusterConnection,
  commands: Commands,
): Promise<RespReply[]> {
  const replies = await connection.send(commands);
  const at = replies.findIndex(({ kind }) => kind === '-');
  if (at >= 0) throw refusalOf(`${commands[at]![0]}`, replies[at]!);
  return replies;
}

/** Yields the keys of the connection's database. A key may come twice. */
export async function* keysOf(
  connection: ClusterConnection,
  which: 'all' | 'leases',
): AsyncGenerator<Uint8Array[]> {
  const options = which === 'all' ? ['COUNT', `${PAGE_KEYS}`] : LEASE_PAGE;
  yield* scannedKeys((commands) => demand(connection, commands), options);
}
