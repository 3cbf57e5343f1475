/** Lists what a cluster holds, page by page. */
import { EXIT } from '../../base/exit.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import { STAMPS_MAX } from '../../core/features/follow/etcd.ts';
import { type RespReply, textOf, type Word } from '../../core/protocol/resp/client.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import type { ClusterConnection, Commands } from '../connection.ts';
import { TransferFailure } from '../failure.ts';
import { valuesOf } from '../pages.ts';

const PAGE_KEYS = 1000;
/** Most keys are no leases, so the pages stay small. */
const LEASE_PAGE = ['TYPE', 'lease', 'COUNT', '10000'];

/** The stamps of etcd's keys (FOLLOW ETCDSCAN). Keys have one character for each byte. */
export type Stamps = Map<string, string>;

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
  let cursor = '0';
  do {
    const [page] = await demand(connection, [['SCAN', cursor, ...options]]);
    cursor = textOf(page!.items[0]!)!;
    yield valuesOf(page!.items[1]!);
  } while (cursor !== '0');
}

export const etcdScanOf = (from: Word, count: number): Word[] => [
  ...['FOLLOW', 'ETCDSCAN', `${CATALOG_GROUP}`],
  ...[from, `${count}`],
];

export function stampsIn({ items }: RespReply): Stamps {
  const stamps: Stamps = new Map();
  for (let at = 1; at < items.length; at += 2) {
    stamps.set(latin1(items[at]!.value!), textOf(items[at + 1]!)!);
  }
  return stamps;
}

/** Yields the stamps of etcd's keys that have no lease, in the order of the keys. */
export async function* etcdKeysOf(connection: ClusterConnection): AsyncGenerator<Stamps> {
  for (let from: Word | null = ''; from !== null; ) {
    const [page]: RespReply[] = await demand(connection, [etcdScanOf(from, STAMPS_MAX)]);
    from = page!.items[0]!.value;
    yield stampsIn(page!);
  }
}

/** Returns the stamps of these keys of etcd, and leaves out keys that are missing or have a lease. */
export async function etcdStampsOf(
  connection: ClusterConnection,
  keys: Iterable<string>,
): Promise<Stamps> {
  const names = [...keys];
  const scans = names.map((key) => etcdScanOf(key, 1));
  const stamps: Stamps = new Map();
  for (const [at, reply] of (await demand(connection, scans)).entries()) {
    const stamp = stampsIn(reply).get(names[at]!);
    if (stamp !== undefined) stamps.set(names[at]!, stamp);
  }
  return stamps;
}
